package convert

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/stream"
)

// tables has one table, which tests change.
type tables struct {
	columns []Column
	version int
	landed  []string
}

func (s *tables) Landed(_ context.Context, database, table, bucket, name string) bool {
	s.landed = append(s.landed, database+"."+table+" "+bucket+" "+path.Dir(name))
	return !strings.HasSuffix(name, "unknown")
}

func (s *tables) Columns(_ context.Context, database, table, version string) ([]Column, string, error) {
	if database != "db" || table != "events" || version != "" {
		return nil, "", stream.Errorf(stream.CodeNotFound, "there is no such table")
	}
	return s.columns, fmt.Sprint(s.version), nil
}

// shelf keeps objects.
type shelf map[string]*bytes.Buffer

func (s shelf) Put(_ context.Context, o destination.Object) error {
	b := new(bytes.Buffer)
	if err := o.Write(b); err != nil {
		return err
	}
	s[o.Name] = b
	return nil
}

// deliver has records become an object, and tells what it has and what failed.
func deliver(t *testing.T, c *Converter, records ...string) (content []string, failed []destination.Failure) {
	t.Helper()
	names, err := objectname.New(objectname.Config{Stream: "s", Version: 1, Extension: c.cfg.Extension()})
	if err != nil {
		t.Fatal(err)
	}
	s := shelf{}
	b := deliverytest.Batch(records)
	b.Records = c.Stage(t.Context(), b.Records, func(f destination.Failure) { failed = append(failed, f) })
	if _, err := objects.New(s, names, c.Content).Deliver(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	for name, b := range s {
		if !strings.HasSuffix(name, ".parquet") {
			t.Errorf("the object is called %s", name)
		}
		rows, err := parquet.Read[any](bytes.NewReader(b.Bytes()), int64(b.Len()))
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range rows {
			content = append(content, fmt.Sprint(r))
		}
	}
	return content, failed
}

func TestConvert(t *testing.T) {
	s := &tables{columns: []Column{{"n", "int"}, {"text", "string"}}, version: 1}
	c := New(Config{Database: "db", Table: "events", Version: "LATEST", Output: Output{Format: Parquet, Compression: "SNAPPY", PageBytes: 1 << 20, BlockBytes: 64 << 20}}, s)
	if err := c.cfg.Check(); err != nil {
		t.Fatal(err)
	}
	got, failed := deliver(t, c, `{"n":1,"text":"a"}`, `{"n":"many"}`, `{"n":2}{"n":3}`, `no JSON`)
	if !slices.Equal(got, []string{"map[n:1 text:a]", "map[n:2 text:<nil>]", "map[n:3 text:<nil>]"}) {
		t.Errorf("the object has %q", got)
	}
	if len(failed) != 2 || failed[0].Kind != destination.KindConversion || failed[0].Again || !strings.Contains(failed[0].Message, "many") || failed[1].Details["dataCatalogTable"] == nil {
		t.Fatalf("failed: %+v", failed)
	}
	if fmt.Sprintf("%p", failed[0].Details) != fmt.Sprintf("%p", failed[1].Details) {
		t.Error("each failure has its own Details, which take far more memory than a small record")
	}
	for record, want := range map[string]string{
		`{"n":"many"}`: "MalformedData", `[1]`: "MalformedData", ` `: "MalformedData", `no JSON`: "ParseError", `{"n":1`: "ParseError", "\xff": "ParseError",
	} {
		if _, failed := deliver(t, c, record); len(failed) != 1 || failed[0].Code != "DataFormatConversion."+want {
			t.Errorf("%q failed with %+v, want %s", record, failed, want)
		}
	}
	if got, failed := deliver(t, c, `nothing`); len(got) != 0 || len(failed) != 1 {
		t.Errorf("a batch without a row is %q, %d failed", got, len(failed))
	}
	s.columns, s.version = append(s.columns, Column{"new", "array<int>"}), 2
	if got, _ := deliver(t, c, `{"n":1,"new":[5]}`); !slices.Equal(got, []string{"map[n:1 new:[5] text:<nil>]"}) {
		t.Errorf("after the table has changed the object has %q", got)
	}
}

// A table that is deleted and created again starts at the same version.
func TestRecreatedTable(t *testing.T) {
	s := &tables{}
	c := New(Config{Database: "db", Table: "events", Output: Output{Format: Parquet, Compression: "SNAPPY", PageBytes: 1 << 20, BlockBytes: 64 << 20}}, s)
	for _, name := range []string{"a", "b"} {
		s.columns = []Column{{name, "int"}}
		if got, _ := deliver(t, c, `{"a":1,"b":1}`); !slices.Equal(got, []string{"map[" + name + ":1]"}) {
			t.Errorf("with the column %s the object has %q", name, got)
		}
	}
}

// Only OpenXJsonSerDe coerces.
func TestDeserializers(t *testing.T) {
	for hive, want := range map[bool][]string{false: {"map[tags:[sale]]"}, true: nil} {
		s := &tables{columns: []Column{{"tags", "array<string>"}}}
		c := New(Config{Database: "db", Table: "events", Input: Input{Hive: hive}, Output: Output{Format: Parquet, Compression: "SNAPPY", PageBytes: 1 << 20, BlockBytes: 64 << 20}}, s)
		if got, _ := deliver(t, c, `{"tags":"sale"}`); !slices.Equal(got, want) {
			t.Errorf("with Hive %v the object has %q", hive, got)
		}
	}
}

// Dynamic partitioning relies on Bytes to bound the rows that it holds.
func TestBytesCountNestedValues(t *testing.T) {
	s := &tables{columns: []Column{{"a", "array<struct<x:int,y:int,z:int>>"}}}
	c := New(Config{Database: "db", Table: "events", Output: Output{Format: Parquet, Compression: "SNAPPY"}}, s)
	b := deliverytest.Batch([]string{`{"a":[` + strings.Repeat("{},", 999) + `{}]}`})
	bytes := 0
	for r, err := range c.Stage(t.Context(), b.Records, func(f destination.Failure) { t.Errorf("%+v", f) }) {
		if err != nil {
			t.Fatal(err)
		}
		bytes += r.Row.(interface{ Bytes() int }).Bytes()
	}
	if least := 1000 * (3*16 + 24); bytes < least {
		t.Errorf("1,000 structs of 3 fields count as %d bytes, and take at least %d", bytes, least)
	}
}

// The tables hear of each file that appears, and of no other.
func TestLanded(t *testing.T) {
	s := &tables{}
	to := New(Config{Database: "db", Table: "events"}, s).Store("lake", shelf{})
	put := func(name string, err error) {
		t.Helper()
		if got := to.Put(t.Context(), destination.Object{Name: name, Write: func(io.Writer) error { return err }}); got != err {
			t.Errorf("%s: %v", name, got)
		}
	}
	put("day=1/a", errors.New("cut short"))
	put("day=1/b", nil)
	put("day=1/c", nil)
	put("day=2/unknown", nil)
	put("day=2/e", nil)
	if !slices.Equal(s.landed, []string{"db.events lake day=1", "db.events lake day=1", "db.events lake day=2", "db.events lake day=2"}) {
		t.Errorf("landed: %q", s.landed)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := to.Put(ctx, destination.Object{Name: "unknown", Write: func(io.Writer) error { return nil }}); !errors.Is(err, context.Canceled) {
		t.Errorf("a put whose registration was interrupted returned %v", err)
	}
}

// A table that is not there, or is none, fails nothing for good: somebody may correct it.
func TestNoTable(t *testing.T) {
	for _, s := range []*tables{{}, {columns: []Column{{"n", "integers"}}, version: 1}} {
		c := New(Config{Database: "db", Table: "events", Output: Output{Format: Parquet, Compression: "SNAPPY"}}, s)
		b := deliverytest.Batch([]string{"{}"})
		var last error
		for _, err := range c.Stage(t.Context(), b.Records, func(f destination.Failure) { t.Errorf("%+v", f) }) {
			last = err
		}
		if last == nil {
			t.Errorf("%+v is a schema", s)
		}
	}
}

func TestCheck(t *testing.T) {
	for name, c := range map[string]Config{
		"no table":    {Database: "db", Output: Output{Compression: "SNAPPY"}},
		"compression": {Database: "db", Table: "t", Output: Output{Compression: "LZMA"}},
		"times":       {Database: "db", Table: "t", Output: Output{Compression: "SNAPPY"}, Input: Input{Hive: true, TimeFormats: []string{"QQ"}}},
	} {
		if err := c.Check(); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("%s: %v", name, err)
		}
	}
}
