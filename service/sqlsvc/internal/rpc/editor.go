package rpc

import (
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/check"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/preview"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// How much of a sample a response shows.
const sampleRecords, sampleRecordBytes = 20, 4 << 10

func (s *Server) DiscoverInputSchema(ctx context.Context, req *runnelv1.DiscoverInputSchemaRequest) (*runnelv1.DiscoverInputSchemaResponse, error) {
	realm, err := s.realm(ctx, req)
	if err != nil {
		return nil, wire.Status(err)
	}
	sample := control.Sample{Processor: processorOf(realm, req.GetPreprocessor())}
	if sample.From, err = fromOf(req.GetFrom(), app.Now); err != nil {
		return nil, wire.Status(err)
	}
	if req.GetWideTypes() {
		sample.Style = format.Plain
	}
	if req.GetSource() != nil {
		sample.Source = new(resourceOf(realm, req.GetSource()))
	}
	if req.GetObject() != nil {
		sample.Object = new(objectOf(req.GetObject()))
	}
	found, err := s.Manager.Discover(ctx, readRights(ctx), realm, sample)
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.DiscoverInputSchemaResponse{Problem: validText(found.Problem), RawRecords: excerpts(found.Raw), ProcessedRecords: excerpts(found.Processed)}
	if found.Discovery == nil {
		return resp, nil
	}
	resp.Schema = schemaMessage(found.Schema)
	resp.Schema.Warnings = found.Warnings
	for _, texts := range found.Rows[:min(len(found.Rows), sampleRecords)] {
		row := &runnelv1.SqlRow{Values: make([]string, len(texts))}
		for i, text := range texts {
			if text == nil {
				row.Nulls = append(row.Nulls, uint32(i))
			} else {
				row.Values[i] = validText(*text)
			}
		}
		resp.Rows = append(resp.Rows, row)
	}
	return resp, nil
}

func excerpts(records [][]byte) [][]byte {
	return lists.Map(records[:min(len(records), sampleRecords)], func(r []byte) []byte { return r[:min(len(r), sampleRecordBytes)] })
}

func (s *Server) ValidateSql(ctx context.Context, req *runnelv1.ValidateSqlRequest) (*runnelv1.ValidateSqlResponse, error) {
	realm, err := s.realm(ctx, req)
	if err != nil {
		return nil, wire.Status(err)
	}
	d := definitionOf(realm, req.GetDefinition())
	d.Outputs = slices.DeleteFunc(d.Outputs, func(o app.Output) bool { return o.Stream == "" })
	if err := s.Manager.Validate(realm, &d); err != nil {
		return nil, wire.Status(err)
	}
	s.Previews.DropUnneededArrays(ctx, &d, preview.CompileAsApplication)
	resp, err := s.check(ctx, &d, preview.CompileAsApplication)
	if err != nil {
		return nil, wire.Status(err)
	}
	resp.Notes = append(resp.Notes, s.Manager.SchemaNotes(&d)...)
	return resp, nil
}

// check compiles a valid definition, and reports errors in its code as a result.
func (s *Server) check(ctx context.Context, d *app.Definition, how preview.Compiler) (*runnelv1.ValidateSqlResponse, error) {
	code, err := s.Previews.Compile(ctx, d, how)
	if diagnostic := diagnosticOf(err); diagnostic != nil {
		catalog, err := d.Catalog()
		inputs := lists.Map(catalog.Inputs, func(name string) engine.Stream { return engine.Stream{Name: name, Columns: catalog.Columns} })
		return &runnelv1.ValidateSqlResponse{Errors: []*runnelv1.SqlDiagnostic{diagnostic}, Streams: streamMessages(inputs, catalog.Inputs)}, err
	}
	if err != nil {
		return nil, err
	}
	defer code.Release()
	return &runnelv1.ValidateSqlResponse{
		Streams: streamMessages(code.Streams(), code.Inputs), MainStream: code.Main, ApplicationCode: code.Rewritten, Warnings: warnings(d, code), Notes: code.Notes,
	}, nil
}

// warnings returns the mistakes with which an application starts, as on AWS, but moves no data.
func warnings(d *app.Definition, code *preview.Code) (all []string) {
	for _, o := range d.Outputs {
		if found, err := code.Find(o.Stream); err != nil {
			all = append(all, fmt.Sprintf("output %s receives nothing, because the code creates no stream of that name", o.Stream))
		} else if found[0].Name != o.Stream {
			all = append(all, fmt.Sprintf("output %s receives nothing, because names are case-sensitive and the stream is called %s", o.Stream, found[0].Name))
		}
	}
	if d.Input != nil {
		if _, err := format.NewDecoder(d.Input.Schema, nil); err != nil {
			all = append(all, validText("no record can be read: "+err.Error()))
		}
	}
	return all
}

func (*Server) GetSqlVocabulary(context.Context, *runnelv1.GetSqlVocabularyRequest) (*runnelv1.GetSqlVocabularyResponse, error) {
	rowtime := value.Column{Name: "ROWTIME", Type: value.Type{Kind: value.Timestamp}}
	resp := &runnelv1.GetSqlVocabularyResponse{
		Keywords: syntax.Keywords(), Functions: check.Functions(), HiddenColumns: lists.Map(append([]value.Column{rowtime}, value.SourceColumns...), columnMessage),
	}
	for kind := value.Boolean; kind <= value.Timestamp; kind++ {
		resp.Types = append(resp.Types, kind.String())
	}
	return resp, nil
}
