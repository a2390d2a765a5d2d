package deliverycmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

func newDeliveryCreate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Resource{Regional: true}, "table", "json")
	var from, to, destination string
	var b client.Bucket
	for _, s := range []config.Setting{
		{Name: "from", Usage: "source `STREAM` whose new records are delivered (default: accept direct puts)", Parse: cli.AnyText(&from)},
		{Name: "to", Usage: "destination `BUCKET/PREFIX`, with or without s3://; the prefix may contain expressions such as !{timestamp:yyyy/MM/}, and yyyy/MM/dd/HH/ is appended if it has no timestamp", Parse: bucketAndPrefix(&to)},
		{Name: "destination", Usage: "`FILE` with a Firehose CreateDeliveryStream request in JSON, or only its destination; - is standard input", Parse: cli.AnyText(&destination)},
		{Name: "error-prefix", Usage: "`PREFIX` for failed records (the error output); required if the --to prefix contains expressions", Parse: cli.AnyText(&b.ErrorPrefix)},
		{Name: "buffer-size", Usage: "deliver when this many `MIB` are buffered, even before --buffer-for has passed", Default: "5", Parse: config.Int(&b.BufferMiB, 1, 128)},
		{Name: "buffer-for", Usage: "deliver after buffering for `DURATION`, even if --buffer-size is not reached", Default: "5m", Parse: config.Duration(&b.BufferFor, 0, 15*time.Minute)},
		{Name: "compression", Usage: "compression `FORMAT` of objects: " + strings.Join(formats, ", "), Default: string(pack.None), Parse: compression(&b.Compression)},
		{Name: "extension", Usage: "`TEXT` to append to object names instead of the compression format's extension", Parse: cli.AnyText(&b.Extension)},
		{Name: "time-zone", Usage: "time `ZONE` of the timestamps in object names, e.g. Europe/Berlin", Parse: cli.AnyText(&b.TimeZone)},
		{Name: "kms-key", Usage: "`ARN` of the KMS key with which the object store encrypts objects", Parse: cli.AnyText(&b.KMSKey)},
	} {
		r.Settings.Add(s)
	}
	r.AddWait("the delivery stream is ACTIVE")
	cmd := &cobra.Command{
		Use:   "create NAME --to BUCKET/PREFIX | --destination FILE",
		Short: "Create a delivery stream",
		Long: `Create a delivery stream that writes to a bucket (--to) or to any Firehose destination (--destination).

By default, objects are files under delivery/BUCKET in the node's data directory; the node's --delivery-to changes
that. They appear after --buffer-for or --buffer-size is reached. As in Firehose, records are written without
separators. To get one line per record from a source stream, use the AppendDelimiterToRecord processor in a
--destination file.

The --destination file holds a CreateDeliveryStream request, as for "aws firehose --cli-input-json", or only its
destination member. The request's source stream, tags and encryption apply; the source's RoleARN and
ThroughputHintInMBs are ignored. NAME and --from override the file. Unknown members are errors.

HTTP, Splunk, OpenSearch, Kafka, PostgreSQL and stream destinations need no bucket. Without an S3Configuration, or on
a cluster without --delivery-to, the cluster keeps their dead letters; see "runnel delivery dead-letters".`,
		Example: `  runnel delivery create clicks --to lake/clicks/ --compression GZIP
  runnel delivery create archive --from orders --to 'archive/!{timestamp:yyyy-MM}/' --error-prefix 'failed/!{firehose:error-output-type}/'
  runnel delivery create events --destination endpoint.json`,
		Args: deliveryName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if (to == "") == (destination == "") {
			return cli.Usage("specify either --to BUCKET/PREFIX or --destination FILE")
		}
		source, err := r.FullName(ctx, c, from)
		if err == nil && to != "" {
			b.Name, b.Prefix, _ = strings.Cut(to, "/")
			err = remote.ExplainStream(ctx, c, source, c.CreateDelivery(ctx, args[0], source, b))
		} else if err == nil {
			err = createFromFile(ctx, r, c, args[0], source, destination)
		}
		if err != nil {
			return err
		}
		d, err := runs(ctx, r, c, args[0])
		if err != nil {
			return err
		}
		note := ""
		if d.Bucket.Name == "" {
			if letters, _ := clusterLetters(ctx, c, args[0]); letters != nil { // the status command reports an error
				note = fmt.Sprintf("\nthe cluster keeps its dead letters, up to %s", cli.Size(letters.CapBytes))
			}
		}
		return r.Result(viewOfDelivery(d.Delivery), "delivery stream %s created: %s%s", args[0], d.Status, note)
	})
}

// createFromFile creates a delivery stream from the file of --destination. source overrides the
// source stream in the file.
func createFromFile(ctx context.Context, r *remote.Remote, c *client.Client, name, source, file string) error {
	req, err := readRequest(r, file, name)
	if err != nil {
		return err
	}
	spec, sourceARN, err := req.create()
	if spec.Source = source; err == nil && source == "" && sourceARN != "" {
		spec.Source, err = streamOfARN(ctx, c, sourceARN)
	}
	if err != nil {
		return err
	}
	return remote.ExplainStream(ctx, c, spec.Source, c.CreateDeliveryWith(ctx, name, spec))
}

// runs describes a delivery stream, if that is wanted when it is ACTIVE.
func runs(ctx context.Context, r *remote.Remote, c *client.Client, name string) (client.DeliveryInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for {
		d, err := c.DescribeDelivery(ctx, name)
		if err == nil && r.Wait && d.Status == client.StatusCreating || stream.CodeOf(err) == stream.CodeLimitExceeded {
			if err = retry.Wait(ctx, 300*time.Millisecond); err == nil {
				continue
			}
		}
		return d, r.TimedOut(ctx, err, "delivery", name)
	}
}

// streamOfARN returns the full name of a stream.
func streamOfARN(ctx context.Context, c *client.Client, arn string) (string, error) {
	parts := strings.SplitN(arn, ":", 6)
	if len(parts) != 6 || parts[2] != "kinesis" || !strings.HasPrefix(parts[5], "stream/") {
		return "", cli.Usage("%q is not the ARN of a stream, like arn:aws:kinesis:us-east-1:000000000000:stream/orders", arn)
	}
	regions, err := c.Regions(ctx, "", false)
	return regions.Home.Full(stream.Realm{Account: parts[4], Region: parts[3]}, strings.TrimPrefix(parts[5], "stream/")), err
}
