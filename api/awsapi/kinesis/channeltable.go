package kinesis

import (
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

// inPartition is an ARN as policies name it: in which partition it is makes no difference.
func inPartition(arn string) string {
	_, rest, _ := strings.Cut(strings.TrimPrefix(arn, "arn:"), ":")
	return "arn:aws:" + rest
}

// applyToTable writes down what S3TablesDestinationConfiguration says.
func applyToTable(d *definition.Definition, name string, r *awsapi.Request) error {
	if r.Has("EncryptionConfiguration") {
		return awsapi.InvalidArgument("EncryptionConfiguration is not available for S3TablesDestinationConfiguration. Configure encryption of table files in the object store.")
	}
	to, asked := d.Channel, r.Inner("S3TablesDestinationConfiguration")
	to.FreshnessSec = int(asked.Int("DataFreshnessInSeconds", definition.DefaultBufferSec))
	for _, t := range asked.List("S3TablesConfigurationList") { // there is one
		to.Table = &definition.ChannelTable{
			BucketARN: t.Text("TableBucketARN"), Namespace: t.Text("Namespace"), Name: t.Text("TableName"), Compression: t.Text("CompressionType"),
		}
		for _, field := range t.Inner("PartitionSpec").List("PartitionFields") {
			to.Table.Hours = append(to.Table.Hours, field.Text("SourceName"))
		}
	}
	for _, source := range r.List("StreamConfigurationList") {
		to.Table.Schema = inPartition(source.Inner("RecordConfiguration").Text("GSRSchemaARN"))
	}
	applyLetters(d, name, asked.Inner("DeadLetterQueueS3Configuration"))
	return nil
}

// makeChannel makes a channel, and before that the table that it delivers to.
func (s service) makeChannel(ctx context.Context, spec broker.DeliverySpec) error {
	if !spec.ToTable {
		return s.broker.CreateDelivery(ctx, spec)
	}
	d, err := definition.Decode(spec.Definition)
	if err != nil {
		return err
	}
	if err := s.makeTable(ctx, spec.Name, d.Channel); err != nil {
		return err
	}
	err = s.broker.CreateDelivery(ctx, spec)
	switch stream.CodeOf(err) {
	case stream.CodeInUse, stream.CodeLimitExceeded, stream.CodeNotFound, stream.CodeInvalidArgument, stream.CodeValidation: // there is surely no channel
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_ = s.dropTable(ctx, d.Channel) // the caller is told of the first error; who makes the table next takes what is left
	}
	return err
}

func describeToTable(o shape.Out, d *definition.Definition) {
	describeLetters(o, d)
	o.List("S3TablesConfigurationList", func(o shape.Out) {
		o.Item(func(o shape.Out) {
			t := d.Channel.Table
			o.Text("TableBucketARN", t.BucketARN)
			o.Text("Namespace", t.Namespace)
			o.Text("TableName", t.Name)
			o.Text("CompressionType", t.Compression)
			if len(t.Hours) == 0 {
				return
			}
			o.Struct("PartitionSpec", func(o shape.Out) {
				shapes.WriteList(o, "PartitionFields", t.Hours, func(o shape.Out, column string) {
					o.Text("SourceName", column)
					o.Text("Transform", "TIME_HOUR")
				})
			})
		})
	})
}
