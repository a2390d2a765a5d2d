package iceberg

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/hive"
)

func newTable() *NewTable {
	return &NewTable{
		Warehouse: "main", At: destination.Table{Database: "db", Name: "new"}, Compression: "ZSTD",
		Columns: &hive.Type{Kind: hive.Struct, Fields: []hive.Field{{Name: "n", Type: &hive.Type{Kind: hive.BigInt}}, {Name: "text", Type: &hive.Type{Kind: hive.String}}}},
	}
}

// A table that was made can be written, and is there once.
func TestCreate(t *testing.T) {
	f, c := newFake(t)
	table := newTable()
	table.Properties = map[string]string{"of": "me"}
	if err := c.Create(t.Context(), table); err != nil {
		t.Fatal(err)
	}
	if had, err := c.Empty(t.Context(), "main", table.At); err != nil || had["of"] != "me" {
		t.Errorf("the new table has the properties %v, %v", had, err)
	}
	if err := c.Create(t.Context(), newTable()); !errors.Is(err, ErrExists) {
		t.Errorf("again: %v", err)
	}
	d := New(&definition.Iceberg{Warehouse: "main"}, "arn", c)
	if failed, err := d.Deliver(t.Context(), routed(`db new |{"n":1}`)); err != nil || len(failed) > 0 {
		t.Fatal(failed, err)
	}
	if all := f.rows(t, "db new"); !slices.Equal(all, []string{`{"n":1,"text":null}`}) {
		t.Errorf("the table has %q", all)
	}
	if had, err := c.Empty(t.Context(), "main", table.At); err != nil || had != nil {
		t.Errorf("a table with rows is empty: %v, %v", had, err)
	}
	for range 2 { // an answer may have been lost
		if err := c.Drop(t.Context(), "main", newTable().At); err != nil {
			t.Error(err)
		}
	}
	if f.tables["db new"] != nil {
		t.Error("the table is still there")
	}
}

// Every type has the same columns when it is read again.
func TestTypesOfNewTables(t *testing.T) {
	table := newTable()
	for _, known := range []hive.Type{
		{Kind: hive.Boolean},
		{Kind: hive.Int},
		{Kind: hive.Float},
		{Kind: hive.Double},
		{Kind: hive.Date},
		{Kind: hive.Binary},
		{Kind: hive.Timestamp},
		{Kind: hive.Timestamp, Zoneless: true},
	} {
		table.Columns.Fields = append(table.Columns.Fields, hive.Field{Name: "c", Type: &known})
	}
	inner := &hive.Type{Kind: hive.Struct, Fields: []hive.Field{{Name: "d", Type: &hive.Type{Kind: hive.Decimal, Precision: 9, Scale: 2}}}}
	table.Columns.Fields = append(table.Columns.Fields,
		hive.Field{Name: "list", Type: &hive.Type{Kind: hive.Array, Element: inner}},
		hive.Field{Name: "map", Type: &hive.Type{Kind: hive.Map, Key: &hive.Type{Kind: hive.String}, Element: inner}})
	schema, _, err := table.describe()
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(schema)
	if err != nil {
		t.Fatal(err)
	}
	again, err := open(&metadata{Format: 2, Schemas: []json.RawMessage{text}})
	if err != nil {
		t.Fatal(err)
	}
	if len(again.columns.Fields) != len(table.Columns.Fields) || strings.Count(string(text), `"id":`) != len(table.Columns.Fields)+2 {
		t.Errorf("%s", text)
	}
	for i, f := range again.columns.Fields {
		if f.ID != i+1 || f.Type.Kind != table.Columns.Fields[i].Type.Kind || f.Type.Zoneless != table.Columns.Fields[i].Type.Zoneless {
			t.Errorf("column %d is %+v", i, f)
		}
	}
}

func TestHours(t *testing.T) {
	table := newTable()
	table.Columns.Fields = append(table.Columns.Fields, hive.Field{Name: "at", Type: &hive.Type{Kind: hive.Timestamp}})
	table.Hours = []string{"at"}
	_, partitions, err := table.describe()
	if err != nil || len(partitions) != 1 || partitions[0]["source-id"] != 3 || partitions[0]["transform"] != "hour" {
		t.Errorf("%v, %v", partitions, err)
	}
	table.Hours = []string{"n"}
	if _, _, err := table.describe(); err == nil {
		t.Error("a number has hours")
	}
}

func TestPartitionedTable(t *testing.T) {
	_, c := newFake(t)
	table := newTable()
	table.Columns.Fields = append(table.Columns.Fields, hive.Field{Name: "at", Type: &hive.Type{Kind: hive.Timestamp}})
	table.Hours = []string{"at"}
	if err := c.Create(t.Context(), table); err != nil {
		t.Fatal(err)
	}
	d := New(&definition.Iceberg{Warehouse: "main"}, "arn", c)
	if failed, err := d.Deliver(t.Context(), routed(`db new |{"n":1,"at":"2026-01-02T03:04:05Z"}`)); err != nil || len(failed) > 0 {
		t.Error(failed, err)
	}
}
