package rpc

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

const defaultPrefix = "SOURCE_SQL_STREAM"

// definitionOf converts a message and fills in its defaults. Manager.Validate checks the result.
func definitionOf(of stream.Realm, m *runnelv1.SqlDefinition) app.Definition {
	d := app.Definition{Description: m.GetDescription(), Code: m.GetCode()}
	if m.GetInput() != nil {
		d.Input = inputOf(of, m.GetInput())
	}
	if r := m.GetReference(); r != nil {
		d.Reference = &app.Reference{Table: r.GetTable(), Object: objectOf(r.GetObject()), Schema: schemaOf(r.GetSchema())}
	}
	for _, o := range m.GetOutputs() {
		d.Outputs = append(d.Outputs, app.Output{Stream: o.GetName(), Destination: resourceOf(of, o.GetDestination()), Format: formatOf(o.GetFormat())})
	}
	return d
}

func inputOf(of stream.Realm, m *runnelv1.SqlInput) *app.Input {
	return &app.Input{
		Prefix: cmp.Or(m.GetNamePrefix(), defaultPrefix), Parallelism: int(cmp.Or(m.GetParallelism(), 1)),
		Source: resourceOf(of, m.GetSource()), Processor: processorOf(of, m.GetPreprocessor()), Schema: schemaOf(m.GetSchema()),
	}
}

func resourceOf(of stream.Realm, m *runnelv1.SqlResource) app.Resource {
	switch kind := m.GetKind().(type) {
	case *runnelv1.SqlResource_Stream:
		return namedResource(app.Stream, of, kind.Stream)
	case *runnelv1.SqlResource_DeliveryStream:
		return namedResource(app.Delivery, of, kind.DeliveryStream)
	case *runnelv1.SqlResource_Function:
		return namedResource(app.Function, of, kind.Function)
	}
	return app.Resource{}
}

func namedResource(kind app.Kind, of stream.Realm, name string) app.Resource {
	if awsarn.Is(name) {
		return app.Resource{Kind: kind, ARN: name}
	}
	of, name = of.Split(name)
	return app.NewResource(kind, of, name)
}

func processorOf(of stream.Realm, name string) *app.Resource {
	if name == "" {
		return nil
	}
	return new(namedResource(app.Function, of, name))
}

func objectOf(m *runnelv1.SqlObject) app.Object {
	return app.Object{BucketARN: awsarn.S3 + m.GetBucket(), Key: m.GetKey()}
}

func formatOf(f runnelv1.SqlFormat) format.Kind {
	return format.Kind(strings.TrimPrefix(cmp.Or(f, runnelv1.SqlFormat_SQL_FORMAT_JSON).String(), "SQL_FORMAT_"))
}

func schemaOf(m *runnelv1.SqlSchema) format.Schema {
	s := format.Schema{Format: formatOf(m.GetFormat()), RowPath: m.GetRowPath(), RowDelimiter: m.GetRowDelimiter(), ColumnDelimiter: m.GetColumnDelimiter()}
	s.Columns, s.Optional = lists.Map(m.GetColumns(), schemaColumnOf), lists.Map(m.GetOptionalColumns(), schemaColumnOf)
	for i, c := range s.Columns { // a client that does not know optional columns sets the type of one by adding it
		if c.Mapping == "" {
			s.Columns[i].Mapping = s.TakeOptional(c.Name).Mapping
		}
	}
	s.Header, s.MinFields, s.MaxFields = m.GetHeader(), int(min(m.GetMinFields(), format.MaxColumns)), int(min(m.GetMaxFields(), format.MaxColumns))
	return s
}

func schemaColumnOf(c *runnelv1.SqlColumn) format.Column {
	return format.Column{Name: c.GetName(), Type: c.GetType(), Mapping: c.GetMapping(), Inferred: c.GetInferred()}
}

func fromOf(m *runnelv1.SqlPosition, byDefault app.Position) (control.From, error) {
	switch m.GetKind() {
	case runnelv1.SqlPosition_KIND_UNSPECIFIED:
		return control.From{Position: byDefault}, nil
	case runnelv1.SqlPosition_KIND_NOW:
		return control.From{Position: app.Now}, nil
	case runnelv1.SqlPosition_KIND_TRIM_HORIZON:
		return control.From{Position: app.TrimHorizon}, nil
	case runnelv1.SqlPosition_KIND_AT_TIMESTAMP:
		return control.From{Position: app.AtTimestamp, TimestampMs: max(m.GetTimestampMs(), 0)}, nil
	case runnelv1.SqlPosition_KIND_LAST_STOPPED_POINT:
		if byDefault == app.LastStoppedPoint {
			return control.From{Position: byDefault}, nil
		}
		return control.From{}, invalid("only an application can start where it last stopped")
	}
	return control.From{}, invalid("unknown starting position %v", m.GetKind())
}

func checkRowtime(m *runnelv1.SqlDefinition) error {
	if _, known := runnelv1.SqlRowtime_name[int32(m.GetRowtime())]; !known {
		return invalid("unknown ROWTIME mode %v", m.GetRowtime())
	}
	return nil
}

func (s *Server) summaryMessage(a app.Summary) *runnelv1.Application {
	return &runnelv1.Application{Name: s.Manager.Home.Full(a.Realm, a.Name), Arn: a.ARN(), Status: string(a.Status), Version: a.Version}
}

func (s *Server) applicationMessage(a *app.Application) *runnelv1.Application {
	d := &runnelv1.SqlDefinition{Code: a.Code, Description: a.Description, Rowtime: runnelv1.SqlRowtime_SQL_ROWTIME_PROCESSING}
	if a.Tags[app.RowtimeTag] == app.RowtimeArrival {
		d.Rowtime = runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL
	}
	if a.Input != nil {
		d.Input = s.inputMessage(a.Realm, a.Input)
	}
	if r := a.Reference; r != nil {
		d.Reference = &runnelv1.SqlReference{Table: r.Table, Object: &runnelv1.SqlObject{Bucket: r.Object.Bucket(), Key: r.Object.Key}, Schema: schemaMessage(r.Schema)}
	}
	for _, o := range a.Outputs {
		d.Outputs = append(d.Outputs, &runnelv1.SqlOutput{Name: o.Stream, Destination: s.resourceMessage(a.Realm, o.Destination), Format: formatMessage(o.Format)})
	}
	m := s.summaryMessage(a.Summary)
	m.CreatedMs, m.UpdatedMs, m.StopReason, m.Definition = a.CreatedMs, a.UpdatedMs, validText(a.StopReason), d
	return m
}

func (s *Server) inputMessage(of stream.Realm, in *app.Input) *runnelv1.SqlInput {
	m := &runnelv1.SqlInput{Source: s.resourceMessage(of, in.Source), Schema: schemaMessage(in.Schema), NamePrefix: in.Prefix, Parallelism: uint32(in.Parallelism)}
	if in.Processor != nil {
		m.Preprocessor = s.resourceMessage(of, *in.Processor).GetFunction()
	}
	return m
}

func (s *Server) resourceMessage(of stream.Realm, r app.Resource) *runnelv1.SqlResource {
	switch r.Kind {
	case app.Stream:
		return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Stream{Stream: r.FullName(s.Manager.Home)}}
	case app.Delivery:
		return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_DeliveryStream{DeliveryStream: r.FullName(s.Manager.Home)}}
	}
	realm, name := r.Split()
	if realm != of {
		name = r.ARN
	}
	return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Function{Function: name}}
}

func formatMessage(k format.Kind) runnelv1.SqlFormat {
	return runnelv1.SqlFormat(runnelv1.SqlFormat_value["SQL_FORMAT_"+string(k)])
}

func schemaMessage(s format.Schema) *runnelv1.SqlSchema {
	m := &runnelv1.SqlSchema{Format: formatMessage(s.Format), RowPath: s.RowPath, RowDelimiter: s.RowDelimiter, ColumnDelimiter: s.ColumnDelimiter}
	m.Columns, m.OptionalColumns = lists.Map(s.Columns, schemaColumnMessage), lists.Map(s.Optional, schemaColumnMessage)
	m.Header, m.MinFields, m.MaxFields = s.Header, uint32(s.MinFields), uint32(s.MaxFields)
	return m
}

func schemaColumnMessage(c format.Column) *runnelv1.SqlColumn {
	return &runnelv1.SqlColumn{Name: c.Name, Type: c.Type, Mapping: c.Mapping, Inferred: c.Inferred}
}

// withLosses adds losses to a message and returns it.
func withLosses(m *runnelv1.SqlProgress, l value.Losses) *runnelv1.SqlProgress {
	for _, place := range slices.Sorted(maps.Keys(l.Cuts)) {
		m.Cuts = append(m.Cuts, &runnelv1.SqlCut{Place: validText(place), Values: uint64(l.Cuts[place])})
	}
	m.IgnoredMembers = lists.Map(l.Ignored, validText)
	return m
}

func columnMessage(c value.Column) *runnelv1.SqlColumn {
	return &runnelv1.SqlColumn{Name: c.Name, Type: c.Type.String()}
}

func streamMessages(streams []engine.Stream, inputs []string) (all []*runnelv1.SqlStream) {
	for _, s := range streams {
		kind := runnelv1.SqlStream_KIND_RESULT
		if s.Name == engine.ErrorStream {
			kind = runnelv1.SqlStream_KIND_ERRORS
		} else if slices.Contains(inputs, s.Name) {
			kind = runnelv1.SqlStream_KIND_INPUT
		}
		all = append(all, &runnelv1.SqlStream{Name: s.Name, Kind: kind, Columns: lists.Map(s.Columns, columnMessage)})
	}
	return all
}

// diagnosticOf returns nil unless err is an error in code.
func diagnosticOf(err error) *runnelv1.SqlDiagnostic {
	e, ok := errors.AsType[*syntax.Error](err)
	if !ok {
		return nil
	}
	return &runnelv1.SqlDiagnostic{
		Message: validText(e.Message), Line: uint32(e.From.Line), Column: uint32(e.From.Column), EndLine: uint32(e.To.Line), EndColumn: uint32(e.To.Column),
	}
}
