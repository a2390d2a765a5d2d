package deliverycmd

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

func newDeliveryUpdate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	var to, destination string
	set := client.Bucket{BufferFor: -1} // what is to change
	for _, s := range []config.Setting{
		{Name: "to", Usage: "destination `BUCKET/PREFIX`, with or without s3://", Parse: bucketAndPrefix(&to)},
		{Name: "destination", Usage: "`FILE` with a Firehose UpdateDestination request in JSON, or only its destination update; - is standard input", Parse: cli.AnyText(&destination)},
		{Name: "error-prefix", Usage: "`PREFIX` for failed records (the error output)", Parse: cli.AnyText(&set.ErrorPrefix)},
		{Name: "buffer-size", Usage: "deliver when this many `MIB` are buffered, even before --buffer-for has passed", Parse: cli.OptionalValue(config.Int(&set.BufferMiB, 1, 128))},
		{Name: "buffer-for", Usage: "deliver after buffering for `DURATION`, even if --buffer-size is not reached", Parse: cli.OptionalValue(config.Duration(&set.BufferFor, 0, 15*time.Minute))},
		{Name: "compression", Usage: "compression `FORMAT` of objects: " + strings.Join(formats, ", "), Parse: cli.OptionalValue(compression(&set.Compression))},
		{Name: "extension", Usage: "`TEXT` to append to object names", Parse: cli.AnyText(&set.Extension)},
		{Name: "time-zone", Usage: "time `ZONE` of the timestamps in object names", Parse: cli.AnyText(&set.TimeZone)},
		{Name: "kms-key", Usage: "`ARN` of the KMS key with which the object store encrypts objects", Parse: cli.AnyText(&set.KMSKey)},
	} {
		r.Settings.Add(s)
	}
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Change the destination settings of a delivery stream",
		Long: `Change the given destination settings of a delivery stream and keep the others.

The --destination file holds an UpdateDestination request, as for "aws firehose --cli-input-json", or only its
destination member. If it has a CurrentDeliveryStreamVersionId, the update applies only to that version.`,
		Example: "  runnel delivery update clicks --compression ZSTD --buffer-for 60s", Args: deliveryName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		d, err := c.DescribeDelivery(ctx, args[0])
		if err != nil {
			return err
		}
		next := changed(d.Bucket, to, set)
		switch {
		case (next == d.Bucket) == (destination == ""):
			return cli.Usage(`specify either bucket settings to change or --destination FILE; see "runnel delivery update --help"`)
		case destination == "":
			err = c.UpdateDelivery(ctx, args[0], d.Version, next)
		default:
			err = updateFromFile(ctx, r, c, args[0], d.Version, destination)
		}
		return r.Done(err, "delivery stream %s changed", args[0])
	})
}

// updateFromFile changes a delivery stream as the file of --destination says.
func updateFromFile(ctx context.Context, r *remote.Remote, c *client.Client, name string, current int, file string) error {
	req, err := readRequest(r, file, name)
	if err != nil {
		return err
	}
	destination, version, err := req.update(current)
	if err != nil {
		return err
	}
	return c.UpdateDeliveryTo(ctx, name, version, destination)
}

// changed is a bucket with what was set.
func changed(b client.Bucket, to string, set client.Bucket) client.Bucket {
	if to != "" {
		b.Name, b.Prefix, _ = strings.Cut(to, "/")
	}
	if set.BufferFor >= 0 {
		b.BufferFor = set.BufferFor
	}
	b.BufferMiB = cmp.Or(set.BufferMiB, b.BufferMiB)
	b.ErrorPrefix = cmp.Or(set.ErrorPrefix, b.ErrorPrefix)
	b.Compression = cmp.Or(set.Compression, b.Compression)
	b.Extension = cmp.Or(set.Extension, b.Extension)
	b.TimeZone = cmp.Or(set.TimeZone, b.TimeZone)
	b.KMSKey = cmp.Or(set.KMSKey, b.KMSKey)
	return b
}
