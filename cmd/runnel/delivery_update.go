package main

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/domain/config"
)

func newDeliveryUpdate(std stdio) *cobra.Command {
	r := newRemote(std)
	var to, destination string
	set := client.Bucket{BufferFor: -1} // what is to change
	formats := []string{}
	for _, f := range pack.Formats() {
		formats = append(formats, string(f))
	}
	for _, s := range []config.Setting{
		{Name: "to", Usage: "destination `BUCKET/PREFIX`, with or without s3://", Parse: bucketAndPrefix(&to)},
		{Name: "destination", Usage: "`FILE` with a Firehose UpdateDestination request in JSON, or only its destination update; - is standard input", Parse: optional(&destination)},
		{Name: "error-prefix", Usage: "`PREFIX` for failed records (the error output)", Parse: optional(&set.ErrorPrefix)},
		{Name: "buffer-size", Usage: "deliver when this many `MIB` are buffered, even before --buffer-for has passed", Parse: optionalValue(config.Int(&set.BufferMiB, 1, 128))},
		{Name: "buffer-for", Usage: "deliver after buffering for `DURATION`, even if --buffer-size is not reached", Parse: optionalValue(config.Duration(&set.BufferFor, 0, 15*time.Minute))},
		{Name: "compression", Usage: "compression `FORMAT` of objects: " + strings.Join(formats, ", "), Parse: optionalValue(compression(&set.Compression, formats))},
		{Name: "extension", Usage: "`TEXT` to append to object names", Parse: optional(&set.Extension)},
		{Name: "time-zone", Usage: "time `ZONE` of the timestamps in object names", Parse: optional(&set.TimeZone)},
		{Name: "kms-key", Usage: "`ARN` of the KMS key with which the object store encrypts objects", Parse: optional(&set.KMSKey)},
	} {
		r.settings.Add(s)
	}
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Change the destination settings of a delivery stream",
		Long: `Change the given destination settings of a delivery stream and keep the others.

The --destination file holds an UpdateDestination request, as for "aws firehose --cli-input-json", or only its
destination member. If it has a CurrentDeliveryStreamVersionId, the update applies only to that version.`,
		Example: "  runnel delivery update clicks --compression ZSTD --buffer-for 60s", Args: deliveryName,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		d, err := c.DescribeDelivery(ctx, args[0])
		if err != nil {
			return err
		}
		next := changed(d.Bucket, to, set)
		switch {
		case (next == d.Bucket) == (destination == ""):
			return usage(`specify either bucket settings to change or --destination FILE; see "runnel delivery update --help"`)
		case destination == "":
			err = c.UpdateDelivery(ctx, args[0], d.Version, next)
		default:
			err = r.updateFromFile(ctx, c, args[0], d.Version, destination)
		}
		if err != nil {
			return err
		}
		r.say("delivery stream %s changed", args[0])
		return nil
	})
}

// updateFromFile changes a delivery stream as the file of --destination says.
func (r *remote) updateFromFile(ctx context.Context, c *client.Client, name string, current int, file string) error {
	req, err := r.readRequest(file, name)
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
