package mapping

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

const (
	reportFailures = "ReportBatchItemFailures"
	eventCount     = "EventCount"
)

func list(element *shape.Shape) *shape.Shape { return &shape.Shape{Kind: shape.List, Element: element} }

func unsupported(name string, s *shape.Shape) shape.Member {
	return shape.Member{Name: name, Shape: s, Missing: true, Doc: "not supported: rejected unless it is empty"}
}

var (
	boolean  = &shape.Shape{Kind: shape.Boolean}
	document = &shape.Shape{Kind: shape.Document}
	anyText  = shapes.Text(0, 10_000)
	idMember = shape.Member{Name: "UUID", Shape: shapes.Text(36, 36), Required: true}

	settingsMembers = []shape.Member{
		{Name: "Enabled", Shape: boolean, Doc: "true by default"},
		{Name: "BatchSize", Shape: shapes.Integer(0, 10_000), Doc: "100 by default, or if it is 0"},
		{Name: "MaximumBatchingWindowInSeconds", Shape: shapes.Integer(0, 300)},
		{Name: "ParallelizationFactor", Shape: shapes.Integer(1, maxLanes)},
		{Name: "MaximumRetryAttempts", Shape: shapes.Integer(Unlimited, 10_000), Doc: "-1, the default, sets no limit"},
		{Name: "MaximumRecordAgeInSeconds", Shape: shapes.Integer(Unlimited, 604_800), Doc: "at least 60; -1, the default, sets no limit"},
		{Name: "BisectBatchOnFunctionError", Shape: boolean},
		{Name: "FunctionResponseTypes", Shape: list(shapes.Enum(reportFailures))},
		{Name: "FilterCriteria", Shape: shapes.Structure("FilterCriteria",
			shape.Member{Name: "Filters", Shape: list(shapes.Structure("Filter", shape.Member{Name: "Pattern", Shape: shapes.Text(0, filter.MaxPatternLength)}))})},
		{Name: "DestinationConfig", Shape: shapes.Structure("DestinationConfig",
			shape.Member{Name: "OnFailure", Shape: shapes.Structure("OnFailure", shape.Member{Name: "Destination", Shape: shapes.Text(0, 350), Doc: "the ARN of a bucket, an SQS queue or an SNS topic"})},
			unsupported("OnSuccess", document))},
		{Name: "TumblingWindowInSeconds", Shape: shapes.Integer(0, 900), Doc: "0, the default, means no windows"},
		{Name: "KMSKeyArn", Shape: anyText, Doc: "only stored, and only with the operator's consent: filters are not encrypted"},
		{Name: "MetricsConfig", Doc: "only stored", Shape: shapes.Structure("EventSourceMappingMetricsConfig",
			shape.Member{Name: "Metrics", Shape: list(shapes.Enum(eventCount))})},
		unsupported("LoggingConfig", document),
		unsupported("ScalingConfig", document),
		unsupported("SourceAccessConfigurations", list(document)),
		unsupported("AmazonManagedKafkaEventSourceConfig", document),
		unsupported("SelfManagedKafkaEventSourceConfig", document),
		unsupported("DocumentDBEventSourceConfig", document),
		unsupported("ProvisionedPollerConfig", document),
	}

	createInput = shapes.Structure("CreateEventSourceMappingRequest", slices.Concat([]shape.Member{
		{Name: "FunctionName", Shape: shapes.Text(1, 256), Required: true},
		{Name: "EventSourceArn", Shape: anyText, Doc: "the ARN of a stream or of a registered consumer"},
		{Name: "StartingPosition", Shape: shapes.Enum(TrimHorizon, Latest, AtTimestamp)},
		{Name: "StartingPositionTimestamp", Shape: &shape.Shape{Kind: shape.Timestamp}},
		{Name: "Tags", Shape: &shape.Shape{Kind: shape.Map, Key: shapes.Text(1, 128), Element: shapes.Text(0, 256)}},
	}, settingsMembers, []shape.Member{
		unsupported("Topics", list(anyText)), unsupported("Queues", list(anyText)), unsupported("SelfManagedEventSource", document),
	})...)

	updateInput = shapes.Structure("UpdateEventSourceMappingRequest", append([]shape.Member{idMember, {Name: "FunctionName", Shape: shapes.Text(1, 256)}}, settingsMembers...)...)

	listInput = shapes.Structure("ListEventSourceMappingsRequest",
		shape.Member{Name: "EventSourceArn", Shape: anyText},
		shape.Member{Name: "FunctionName", Shape: shapes.Text(1, 256)},
		shape.Member{Name: "Marker", Shape: anyText},
		shape.Member{Name: "MaxItems", Shape: shapes.Integer(1, 10_000), Doc: "a page has at most 100"})
)

// rejectUnsupported accepts empty values, which Terraform sends for arguments that are not set.
func rejectUnsupported(in shape.Struct) error {
	for i, m := range in.Shape.Members {
		if m.Missing && hasContent(in.At(i)) {
			return invalid("%s is not supported in Runnel's event source mappings.", m.Name)
		}
	}
	return nil
}

func hasContent(v shape.Value) bool {
	return v.Num != 0 || len(bytes.Trim(v.Bytes, "{} \t\r\n")) > 0 || slices.ContainsFunc(v.Items, hasContent)
}

// readSettings copies the members that a request has into s.
func readSettings(in *awsapi.Request, s *Settings) (err error) {
	for name, field := range map[string]*int{
		"BatchSize": &s.BatchSize, "MaximumBatchingWindowInSeconds": &s.WindowSeconds, "ParallelizationFactor": &s.Parallelization,
		"MaximumRetryAttempts": &s.MaxRetries, "MaximumRecordAgeInSeconds": &s.MaxAgeSeconds, "TumblingWindowInSeconds": &s.TumblingSeconds,
	} {
		*field = int(in.Int(name, int64(*field)))
	}
	s.BatchSize = cmp.Or(s.BatchSize, defaultBatchSize) // Terraform sends 0 when batch_size is removed
	shapes.ReadBool(in.Struct, "Enabled", &s.Enabled)
	shapes.ReadBool(in.Struct, "BisectBatchOnFunctionError", &s.Bisect)
	if in.Has("FunctionResponseTypes") {
		s.ReportFailures = in.Len("FunctionResponseTypes") > 0
	}
	shapes.ReadText(in.Struct, "KMSKeyArn", &s.KMSKeyARN)
	if in.Has("MetricsConfig") {
		s.EventCount = in.Inner("MetricsConfig").Len("Metrics") > 0
	}
	if in.Has("FilterCriteria") {
		s.Filters = nil
		for _, f := range in.Inner("FilterCriteria").List("Filters") {
			s.Filters = append(s.Filters, f.Text("Pattern"))
		}
	}
	destinations := in.Inner("DestinationConfig")
	if in.Has("DestinationConfig") {
		s.OnFailure = destinations.Inner("OnFailure").Text("Destination")
	}
	if in.Has("FunctionName") {
		s.Function, err = store.ParseRef(in.Caller.Realm, in.Text("FunctionName"))
	}
	return cmp.Or(err, rejectUnsupported(in.Struct), rejectUnsupported(destinations))
}

// configuration writes an EventSourceMappingConfiguration.
func configuration(m *Mapping, p Progress) shape.Reply {
	return func(o shape.Out) {
		o.Text("UUID", m.UUID)
		o.Text("EventSourceMappingArn", m.ARN())
		o.Text("EventSourceArn", m.StreamARN)
		o.Text("FunctionArn", m.Function.ARN())
		o.Text("State", cmp.Or(p.Transition, m.State()))
		o.Text("StateTransitionReason", "User action")
		o.Time("LastModified", m.ModifiedMs)
		shapes.WriteText(o, "LastProcessingResult", p.LastResult)
		o.Text("StartingPosition", m.Start)
		if m.Start == AtTimestamp {
			o.Time("StartingPositionTimestamp", m.StartMs)
		}
		writeSettings(o, &m.Settings)
	}
}

func writeSettings(o shape.Out, s *Settings) {
	o.Int("BatchSize", int64(s.BatchSize))
	o.Int("MaximumBatchingWindowInSeconds", int64(s.WindowSeconds))
	o.Int("ParallelizationFactor", int64(s.Parallelization))
	o.Int("MaximumRetryAttempts", int64(s.MaxRetries))
	o.Int("MaximumRecordAgeInSeconds", int64(s.MaxAgeSeconds))
	o.Int("TumblingWindowInSeconds", int64(s.TumblingSeconds))
	shapes.WriteText(o, "KMSKeyArn", s.KMSKeyARN)
	if s.EventCount {
		o.Struct("MetricsConfig", func(o shape.Out) { o.Texts("Metrics", eventCount) })
	}
	o.Bool("BisectBatchOnFunctionError", s.Bisect)
	if s.ReportFailures {
		o.Texts("FunctionResponseTypes", reportFailures)
	} else {
		o.Texts("FunctionResponseTypes")
	}
	o.Struct("DestinationConfig", func(o shape.Out) {
		o.Struct("OnFailure", func(o shape.Out) {
			shapes.WriteText(o, "Destination", s.OnFailure)
		})
	})
	if len(s.Filters) > 0 {
		o.Struct("FilterCriteria", func(o shape.Out) {
			shapes.WriteList(o, "Filters", s.Filters, func(o shape.Out, pattern string) { o.Text("Pattern", pattern) })
		})
	}
}
