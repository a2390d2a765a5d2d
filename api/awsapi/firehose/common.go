package firehose

import (
	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/processing"
)

// What destinations have in common: the buffer, the time to retry, processors, and the
// bucket for what they do not take.

const roleDoc = "enforced in strict mode, if the role exists"

var (
	retryOptions = shapes.Structure("RetryOptions", shapes.Optional("DurationInSeconds", shapes.Integer(0, 7200), "retry duration"))
	processors   = shapes.Structure("ProcessingConfiguration",
		shapes.Optional("Enabled", boolean, "whether the processors run"),
		shapes.Optional("Processors", &shape.Shape{Kind: shape.List, Name: "ProcessorList", Element: processor}, "processors run in Firehose's fixed order; a repeated type runs once"),
	)
	processor = shapes.Structure("Processor",
		shapes.Required("Type", shapes.Enum(processorTypes...), "the processor type"),
		shapes.Optional("Parameters", &shape.Shape{Kind: shape.List, Name: "ProcessorParameterList", Element: shapes.Structure("ProcessorParameter",
			shapes.Required("ParameterName", shapes.Text(1, 100), "its name"),
			shapes.Required("ParameterValue", shapes.Text(1, 5120), "its value"),
		)}, "the processor's parameters"),
	)
	processorTypes = []string{
		"RecordDeAggregation", "Decompression", "CloudWatchLogProcessing", "Lambda", "MetadataExtraction", "AppendDelimiterToRecord",
	}
)

// commonMembers are those of all destinations but buckets. most are the largest buffer and
// the longest wait; modes are those of the backup, the default first.
func commonMembers(update bool, mostMiB, mostSec int64, modes ...string) []shape.Member {
	bucket, configuration := "S3Configuration", shapes.Structure("S3DestinationConfiguration", s3Members(false)...)
	if update {
		bucket, configuration = "S3Update", shapes.Structure("S3DestinationUpdate", s3Members(true)...)
	}
	return []shape.Member{
		shapes.Optional("RoleARN", roleARN, roleDoc),
		shapes.Optional("BufferingHints", shapes.Structure("BufferingHints",
			shapes.Optional("SizeInMBs", shapes.Integer(1, mostMiB), "buffer size that triggers delivery"),
			shapes.Optional("IntervalInSeconds", shapes.Integer(0, mostSec), "buffer age that triggers delivery")), "when buffered records are delivered"),
		shapes.Optional("RetryOptions", retryOptions, "how long a batch is retried before it is dead-lettered"),
		shapes.Optional("ProcessingConfiguration", processors, "processors"),
		shapes.Optional("S3BackupMode", shapes.Enum(modes...), modes[0]+" by default; "+modes[1]+" also backs up every source record"),
		demand(update)(bucket, configuration, "the bucket for the backup, and for dead-lettered records unless the cluster keeps them"),
		shapes.Optional("CloudWatchLoggingOptions", logging, "where errors are logged"),
	}
}

// applyCommon changes to what the common members say. all is the backup mode for all records.
func applyCommon(d *definition.Definition, to *definition.Common, r shape.Struct, all string) error {
	shapes.ReadText(r, "RoleARN", &to.Role)
	applyHints(&to.BufferMiB, &to.BufferSec, r)
	to.RetrySec = int(r.Inner("RetryOptions").Int("DurationInSeconds", int64(to.RetrySec)))
	applyLogging(&to.Logging, r)
	applyProcessing(d, r)
	if r.Has("S3BackupMode") {
		if d.BackupAll && r.Text("S3BackupMode") != all {
			return awsapi.InvalidArgument("S3BackupMode cannot be changed back from " + all + ".")
		}
		d.BackupAll = r.Text("S3BackupMode") == all
	}
	useNamedBucket(d, r)
	return applyBackup(d, r, "S3Configuration", "S3Update")
}

// useNamedBucket sends later dead letters to the bucket that an update names. The server decides
// otherwise if it still has no bucket storage.
func useNamedBucket(d *definition.Definition, r shape.Struct) {
	if r.Shape.Index([]byte("S3Update")) >= 0 && r.Inner("S3Update").Has("BucketARN") {
		d.DeadLettersInCluster = false
	}
}

// applyBackup changes the bucket of the backup. Its member has one name in a configuration and
// another in an update.
func applyBackup(d *definition.Definition, r shape.Struct, members ...string) error {
	for _, name := range members {
		if r.Shape.Index([]byte(name)) < 0 || !r.Has(name) {
			continue
		}
		if d.Backup == nil {
			d.Backup = newS3()
		}
		if err := applyBucket(d.Backup, r.Inner(name)); err != nil {
			return err
		}
	}
	return nil
}

// applyHints leaves an omitted member at its default or previous value.
func applyHints(mib, sec *int, r shape.Struct) {
	hints := r.Inner("BufferingHints")
	*mib, *sec = int(hints.Int("SizeInMBs", int64(*mib))), int(hints.Int("IntervalInSeconds", int64(*sec)))
}

func applyLogging(to *definition.Logging, r shape.Struct) {
	if l := r.Inner("CloudWatchLoggingOptions"); r.Has("CloudWatchLoggingOptions") {
		*to = definition.Logging{Enabled: l.Bool("Enabled"), Group: l.Text("LogGroupName"), Stream: l.Text("LogStreamName")}
	}
}

func applyProcessing(d *definition.Definition, r shape.Struct) {
	if !r.Has("ProcessingConfiguration") {
		return
	}
	said := r.Inner("ProcessingConfiguration")
	d.Processing = definition.Processing{Enabled: said.Bool("Enabled"), Given: true}
	for _, p := range said.List("Processors") {
		c := processing.Config{Type: p.Text("Type")}
		for _, one := range p.List("Parameters") {
			c.Parameters = append(c.Parameters, processing.Parameter{Name: one.Text("ParameterName"), Value: one.Text("ParameterValue")})
		}
		d.Processing.Processors = append(d.Processing.Processors, c)
	}
}

// describeCommon writes the common members. modes are those of the backup: for what fails, and
// for all.
func describeCommon(o shape.Out, d *definition.Definition, c *definition.Common, modes ...string) {
	shapes.WriteText(o, "RoleARN", c.Role)
	describeHints(o, c.BufferMiB, c.BufferSec)
	o.Struct("RetryOptions", func(o shape.Out) { o.Int("DurationInSeconds", int64(c.RetrySec)) })
	describeProcessing(o, d)
	mode := modes[0]
	if d.BackupAll {
		mode = modes[1]
	}
	o.Text("S3BackupMode", mode)
	if d.Backup != nil {
		o.Struct("S3DestinationDescription", func(o shape.Out) { describeBucket(o, d.Backup) })
	}
	describeLogging(o, &c.Logging)
}

func describeHints(o shape.Out, mib, sec int) {
	o.Struct("BufferingHints", func(o shape.Out) {
		o.Int("SizeInMBs", int64(mib))
		o.Int("IntervalInSeconds", int64(sec))
	})
}

func describeLogging(o shape.Out, l *definition.Logging) {
	o.Struct("CloudWatchLoggingOptions", func(o shape.Out) {
		o.Bool("Enabled", l.Enabled)
		shapes.WriteText(o, "LogGroupName", l.Group)
		shapes.WriteText(o, "LogStreamName", l.Stream)
	})
}

func describeProcessing(o shape.Out, d *definition.Definition) {
	if !d.Processing.Given && !d.Processing.Enabled && len(d.Processing.Processors) == 0 {
		return
	}
	o.Struct("ProcessingConfiguration", func(o shape.Out) {
		o.Bool("Enabled", d.Processing.Enabled)
		shapes.WriteList(o, "Processors", d.Processing.Processors, func(o shape.Out, p processing.Config) {
			o.Text("Type", p.Type)
			shapes.WriteList(o, "Parameters", p.Parameters, func(o shape.Out, one processing.Parameter) {
				o.Text("ParameterName", one.Name)
				o.Text("ParameterValue", one.Value)
			})
		})
	})
}
