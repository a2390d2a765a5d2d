package kinesis

import (
	"context"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/api/internal/rights"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/processing"
)

func (s service) createChannel() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateChannel",
		Doc:  "Creates a channel, which delivers an ON_DEMAND stream to object storage or to an Apache Iceberg table.",
		Notes: []string{
			"Tables are created in the nodes' catalog (--iceberg-catalog). Without a catalog, S3TablesDestinationConfiguration is rejected with InvalidArgumentException.",
			"The caller also needs kinesis:GetRecords on the stream and glue:GetSchemaVersion on the schema.",
		},
		Input: shapes.Structure("CreateChannelInput",
			shapes.Required("ChannelName", channelName, "unique in the account and region"),
			shapes.Required("ServiceExecutionRoleARN", roleARN, "in strict mode the channel acts as this role, if it exists"),
			shapes.Required("StreamConfigurationList", shapes.List(channelStream, 1, 1), "the stream"),
			shapes.Optional("S3DestinationConfiguration", toS3, "a bucket"),
			shapes.Optional("S3TablesDestinationConfiguration", toTables, "a table, instead of a bucket"),
			shapes.Optional("EncryptionConfiguration", shapes.Structure("ChannelEncryptionConfiguration",
				shapes.Required("EncryptionType", shapes.Enum("KMS"), "only one value is supported"),
				shapes.Required("KeyId", anyText, "the key"),
			), "encryption of the delivered objects"),
			shapes.Optional("LoggingConfiguration", channelLogging, "where delivery errors are logged"),
			shapes.Optional("Tags", tagMap, "tags"),
		),
		Errors:   settingErrors,
		Resource: s.aboutNewChannel,
		Also: func(r *awsapi.Request) (read []awsapi.Right) { // whoever has a stream delivered to himself reads it
			for _, source := range r.List("StreamConfigurationList") {
				name, _ := s.streamOfARN(r, source.Text("StreamARN")) // what it refuses, Handle refuses
				read = append(read, awsapi.Right{Action: "kinesis:GetRecords", Resource: s.broker.StreamARN(name)})
				if schema := source.Inner("RecordConfiguration").Text("GSRSchemaARN"); schema != "" {
					read = append(read, awsapi.Right{Action: "glue:GetSchemaVersion", Resource: inPartition(schema)})
				}
			}
			return read
		},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			spec, err := s.channelSpec(ctx, r)
			if err == nil {
				err = s.makeChannel(ctx, spec)
			}
			if err != nil {
				return nil, err
			}
			return s.changedChannel(ctx, r, spec.Name, "CREATING")
		},
	}
}

// changedChannel is the answer to a change. It tells the status that the channel had at once: by now
// it may have another.
func (s service) changedChannel(ctx context.Context, r *awsapi.Request, name, status string) (shape.Reply, error) {
	d, err := s.broker.LatestDelivery(ctx, name)
	if err != nil {
		return nil, err
	}
	c, err := describedAs(d)
	if err != nil {
		return nil, err
	}
	c.status = status
	return s.channelDescription(r, c), nil
}

func (s service) channelSpec(ctx context.Context, r *awsapi.Request) (spec broker.DeliverySpec, err error) {
	name := r.Text("ChannelName")
	spec.Name = s.channelNamed(r, name)
	if err := checkDestination(r); err != nil {
		return spec, err
	}
	if r.Has("Tags") {
		if spec.Tags, err = tagsOf(r, "channel "+name); err != nil {
			return spec, err
		}
	}
	d := &definition.Definition{Channel: &definition.Channel{ID: s.channelID(), Role: r.Text("ServiceExecutionRoleARN")}}
	for _, source := range r.List("StreamConfigurationList") { // there is one
		info, err := s.channelSource(ctx, r, source.Text("StreamARN"))
		if err != nil {
			return spec, err
		}
		spec.Source, d.Source.StreamARN, d.Channel.StreamCreatedMs = info.Name, info.ARN, info.CreatedMs
		d.Channel.Format = processing.Format(source.Inner("RecordConfiguration").Text("RecordFormatType"))
	}
	if spec.ToTable = r.Has("S3TablesDestinationConfiguration"); spec.ToTable {
		err = applyToTable(d, name, r)
	} else {
		applyToS3(d, name, r)
	}
	if err != nil {
		return spec, err
	}
	applyChannelLogging(d.Channel, name, r)
	if err := d.Check(name); err != nil {
		return spec, err
	}
	if err := s.authorizeChannel(ctx, r, spec.Name, d); err != nil {
		return spec, err
	}
	if s.fits == nil {
		return spec, awsapi.InvalidArgument("Delivery is not enabled on this server.")
	}
	if err := s.fits(spec.Name, d); err != nil {
		return spec, err
	}
	spec.Definition, err = d.Encode()
	return spec, err
}

// authorizeChannel checks what a new version of a channel writes, and binds its role.
func (s service) authorizeChannel(ctx context.Context, r *awsapi.Request, name string, d *definition.Definition) error {
	r.Caller = rights.AsWriter(r.Caller, d)
	if err := (rights.Caller{Home: s.home, Authorize: r.Authorize}).Write(name, d); err != nil || s.prepare == nil {
		return err
	}
	return s.prepare(ctx, &r.Caller, name, d)
}

// applyToS3 writes down what S3DestinationConfiguration says.
func applyToS3(d *definition.Definition, name string, r *awsapi.Request) {
	to, asked := d.Channel, r.Inner("S3DestinationConfiguration")
	storage, letters := asked.Inner("StorageConfiguration"), asked.Inner("DeadLetterQueueS3Configuration")
	to.Bucket, to.Owner, to.KeyTemplate = bucketOf(storage), storage.Text("ExpectedBucketOwner"), storage.Text("OutputKeyTemplate")
	to.Compression = pack.Format(storage.Text("CompressionType"))
	if to.Compression == noCompression {
		to.Compression = pack.None
	}
	if to.Class = storage.Text("StorageClass"); to.Class == defaultClass {
		to.Class = ""
	}
	to.FreshnessSec = int(asked.Int("DataFreshnessInSeconds", definition.DefaultBufferSec))
	to.KMSKey = r.Inner("EncryptionConfiguration").Text("KeyId")
	applyLetters(d, name, letters)
	if !asked.Has("DeadLetterQueueS3Configuration") {
		d.Backup.Bucket, to.BackupOwner = to.Bucket, to.Owner
	}
}

// applyLetters writes down where dead letters go.
func applyLetters(d *definition.Definition, name string, letters shape.Struct) {
	to := d.Channel
	d.Backup = &definition.S3{
		Bucket: bucketOf(letters), ErrorPrefix: "kinesis-channel-errors/" + name + "/" + to.ID + "/", KMSKey: to.KMSKey,
		BufferMiB: definition.DefaultBufferMiB, BufferSec: definition.DefaultBufferSec, Compression: pack.None,
	}
	to.BackupOwner = letters.Text("ExpectedBucketOwner")
	shapes.ReadText(letters, "ErrorOutputPrefix", &d.Backup.ErrorPrefix)
}

func bucketOf(r shape.Struct) string {
	_, name, _ := strings.Cut(r.Text("BucketARN"), ":::")
	return name
}

// channelSource finds the stream that a channel is to deliver.
func (s service) channelSource(ctx context.Context, r *awsapi.Request, arn string) (broker.StreamInfo, error) {
	name, err := s.streamOfARN(r, arn)
	if err != nil {
		return broker.StreamInfo{}, err
	}
	if s.account(name) != r.Caller.Account {
		return broker.StreamInfo{}, awsapi.InvalidArgument(fmt.Sprintf("StreamARN %s belongs to another account.", arn))
	}
	info, err := s.broker.Latest(ctx, name)
	if err == nil && info.Mode != broker.ModeOnDemand {
		err = onDemandOnly("CreateChannel", s.plain(name))
	}
	return info, err
}

// checkDestination checks what the members of a destination demand of each other.
func checkDestination(r *awsapi.Request) error {
	bucket, tables := r.Has("S3DestinationConfiguration"), r.Has("S3TablesDestinationConfiguration")
	if bucket == tables {
		return awsapi.InvalidArgument("Exactly one of S3DestinationConfiguration and S3TablesDestinationConfiguration must be provided.")
	}
	for _, source := range r.List("StreamConfigurationList") {
		records := source.Inner("RecordConfiguration")
		format := records.Text("RecordFormatType")
		switch {
		case bucket && format == "GSR_JSON", tables && (format == "STRING" || format == "BYTE_ARRAY"):
			return awsapi.InvalidArgument(fmt.Sprintf("RecordFormatType %s is not supported for this destination.", format))
		case tables && !records.Has("GSRSchemaARN"):
			return awsapi.InvalidArgument("GSRSchemaARN must be provided for S3TablesDestinationConfiguration.")
		}
	}
	return nil
}
