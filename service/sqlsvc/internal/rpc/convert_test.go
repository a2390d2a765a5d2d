package rpc

import (
	"reflect"
	"testing"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

// An update over gRPC must not make Terraform plan changes to anything else.
func TestUpdateKeepsAWSSettings(t *testing.T) {
	home, realm := stream.Realm{Account: "000000000000", Region: "us-east-1"}, stream.Realm{Account: "222222222222", Region: "eu-west-1"}
	resource := func(kind app.Kind, of stream.Realm, name string) app.Resource {
		r := app.NewResource(kind, of, name)
		r.Role = "role of " + name
		return r
	}
	schema := format.Schema{Format: format.CSV, Encoding: "UTF-8", RowDelimiter: "|", ColumnDelimiter: ";", Columns: []format.Column{{Name: "a", Type: "int"}}}
	a := &app.Application{Summary: app.Summary{Key: app.Key{Realm: realm, Name: "a"}}, Definition: app.Definition{
		Description: "d", Code: "c", Role: "r", Logging: &app.Logging{ID: "1.1"}, VPC: &app.VPC{ID: "1.1"},
		Input: &app.Input{
			ID: "1.1", Prefix: "P", Parallelism: 2, Schema: schema,
			Source: resource(app.Delivery, realm, "in"), Processor: new(resource(app.Function, home, "f:$LATEST")),
		},
		Reference: &app.Reference{ID: "2.1", Table: "t", Schema: schema, Object: app.Object{BucketARN: "arn:aws:s3:::b", Key: "k/l", Role: "r"}},
		Outputs: []app.Output{
			{ID: "1.1", Stream: "S", Destination: resource(app.Stream, realm, "out"), Format: format.CSV},
			{ID: "1.2", Stream: "S", Destination: resource(app.Stream, realm, "out"), Format: format.JSON},
			{ID: "3.1", Stream: "T", Destination: resource(app.Function, realm, "g"), Format: format.JSON},
		},
	}}
	s := &Server{Manager: &control.Manager{Env: source.Env{Home: home}}}
	got := definitionOf(realm, s.applicationMessage(a).GetDefinition())
	keepAWSSettings(&got, a.Definition)
	if !reflect.DeepEqual(got, a.Definition) {
		t.Errorf("got %+v with input %+v\nwant %+v with input %+v", got, got.Input, a.Definition, a.Input)
	}
}

// A released client edits a discovered schema without knowing the fields inferred and optional_columns.
func TestSchemaEditedByReleasedClient(t *testing.T) {
	record := []byte(`{"due":"2025-01-02","lines":[{"qty":2}]}`)
	found, err := format.Discover([][]byte{record}, format.Plain)
	if err != nil {
		t.Fatal(err)
	}
	m := schemaMessage(found.Schema)
	m.Columns[0].Type = "DATE"
	m.Columns = append(m.Columns, &runnelv1.SqlColumn{Name: "qty", Type: "INTEGER"})
	d, err := format.NewDecoder(schemaOf(m), nil)
	if err != nil {
		t.Fatal(err)
	}
	if row, errs := d.Decode(nil, record); len(row) != 3 || row[0].IsNull() || row[2].IsNull() || row[2].Int() != 2 {
		t.Errorf("got %v and the errors %v", row, errs)
	}
}
