package kinesis

import (
	"cmp"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/stream"
)

const (
	// noCompression is what pack.None is called here.
	noCompression = "NONE"
	defaultClass  = "STANDARD"
)

func channelARNOf(of stream.Realm, name string) string {
	return awsarn.New("kinesis", of, "channel/"+name)
}

// channelNamed is the full name of the delivery stream that a channel of the caller's is.
func (s service) channelNamed(r *awsapi.Request, name string) string {
	return s.home.Full(r.Caller.Realm.Channels(), name)
}

// channel is that of ChannelARN. Others than the caller's account have none for it.
func (s service) channel(r *awsapi.Request) (string, error) {
	text := r.Text("ChannelARN")
	parts := strings.SplitN(text, ":", 6) // arn:aws:kinesis:region:account:channel/name
	if len(parts) != 6 {
		return "", invalidARN("ChannelARN", text)
	}
	name, ok := strings.CutPrefix(parts[5], "channel/")
	if !ok || parts[2] != "kinesis" || stream.CheckName(name) != nil {
		return "", invalidARN("ChannelARN", text)
	}
	if parts[4] != r.Caller.Account {
		return "", stream.Errorf(stream.CodeNotFound, "Channel %s under account %s not found.", name, parts[4])
	}
	return s.channelNamed(r, name), inRegion(r, "ChannelARN", stream.Realm{Region: parts[3], Account: parts[4]})
}

// described is a channel with what it was asked to do.
type describedChannel struct {
	broker.Delivery

	asked  *definition.Definition
	status string
}

func describedAs(d broker.Delivery) (describedChannel, error) {
	asked, err := definition.Decode(d.Definition)
	if err == nil && asked.Channel == nil {
		err = stream.Errorf(stream.CodeInternal, "%s is not a channel", d.Name)
	}
	return describedChannel{d, asked, d.Status.String()}, err
}

// identified writes what lists tell of a channel, too.
func (s service) identified(o shape.Out, r *awsapi.Request, c *describedChannel) {
	name := s.plain(c.Name)
	o.Text("ChannelName", name)
	o.Text("ChannelARN", channelARNOf(r.Caller.Realm, name))
	o.Text("ChannelId", c.asked.Channel.ID)
	o.Text("ChannelStatus", c.status)
	o.Time("ChannelCreationTimestamp", c.CreatedMs)
}

// channelDescription is the answer that has a ChannelDescription.
func (s service) channelDescription(r *awsapi.Request, c describedChannel) shape.Reply {
	return func(o shape.Out) {
		o.Struct("ChannelDescription", func(o shape.Out) {
			to := c.asked.Channel
			s.identified(o, r, &c)
			o.Text("ServiceExecutionRoleARN", to.Role)
			o.List("StreamConfigurationList", func(o shape.Out) {
				o.Item(func(o shape.Out) {
					o.Text("StreamARN", c.asked.Source.StreamARN)
					o.Time("StreamCreationTimestamp", to.StreamCreatedMs)
					o.Struct("RecordConfiguration", func(o shape.Out) {
						o.Text("RecordFormatType", string(to.Format))
						if to.Table != nil {
							o.Text("GSRSchemaARN", to.Table.Schema)
						}
					})
				})
			})
			if to.Table != nil {
				o.Struct("S3TablesDestinationConfiguration", func(o shape.Out) { describeToTable(o, c.asked) })
			} else {
				o.Struct("S3DestinationConfiguration", func(o shape.Out) { describeToS3(o, c.asked) })
			}
			if to.KMSKey != "" {
				o.Struct("EncryptionConfiguration", func(o shape.Out) {
					o.Text("EncryptionType", "KMS")
					o.Text("KeyId", to.KMSKey)
				})
			}
			o.Struct("LoggingConfiguration", func(o shape.Out) {
				o.Struct("CloudWatchLogs", func(o shape.Out) {
					o.Bool("Enabled", to.Logging.Enabled)
					if to.Logging.Enabled {
						o.Text("LogGroupName", to.Logging.Group)
						o.Text("LogStreamName", to.Logging.Stream)
					}
				})
			})
		})
	}
}

// describeLetters writes what both kinds of destinations have.
func describeLetters(o shape.Out, d *definition.Definition) {
	o.Int("DataFreshnessInSeconds", int64(d.Channel.FreshnessSec))
	o.Struct("DeadLetterQueueS3Configuration", func(o shape.Out) {
		o.Text("BucketARN", awsarn.S3+d.Backup.Bucket)
		o.Text("ExpectedBucketOwner", d.Channel.BackupOwner)
		o.Text("ErrorOutputPrefix", d.Backup.ErrorPrefix)
	})
}

func describeToS3(o shape.Out, d *definition.Definition) {
	to := d.Channel
	describeLetters(o, d)
	o.Struct("StorageConfiguration", func(o shape.Out) {
		o.Text("BucketARN", awsarn.S3+to.Bucket)
		o.Text("ExpectedBucketOwner", to.Owner)
		shapes.WriteText(o, "OutputKeyTemplate", to.KeyTemplate)
		class, compression := cmp.Or(to.Class, defaultClass), string(to.Compression)
		if to.Compression == pack.None {
			compression = noCompression
		}
		o.Text("StorageClass", class)
		o.Text("CompressionType", compression)
	})
}

// applyChannelLogging changes to what LoggingConfiguration says, if it is there.
func applyChannelLogging(to *definition.Channel, name string, r *awsapi.Request) {
	if !r.Has("LoggingConfiguration") {
		return
	}
	logs := r.Inner("LoggingConfiguration").Inner("CloudWatchLogs")
	to.Logging.Enabled = logs.Bool("Enabled")
	shapes.ReadText(logs, "LogGroupName", &to.Logging.Group)
	shapes.ReadText(logs, "LogStreamName", &to.Logging.Stream)
	to.Logging.Group = cmp.Or(to.Logging.Group, "/aws/kinesis/"+name+"/"+to.ID)
	to.Logging.Stream = cmp.Or(to.Logging.Stream, "DestinationDelivery")
}
