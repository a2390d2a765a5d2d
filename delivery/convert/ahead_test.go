package convert

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/lib/ordered"
	"github.com/runnel-io/runnel/internal/recordgen"
)

func eventConverter() *Converter {
	output := Output{Format: Parquet, Compression: "SNAPPY", PageBytes: 1 << 20, BlockBytes: 64 << 20}
	return New(Config{Database: "db", Table: "events", Output: output}, &tables{columns: []Column{
		{"id", "string"},
		{"time", "timestamp"},
		{"sequence", "bigint"},
		{"user", "struct<id:string,plan:string,session:string>"},
		{"context", "struct<ip:string,country:string,locale:string,timezone:string,device:string,user_agent:string>"},
		{"type", "string"},
		{"properties", "struct<url:string,referrer:string,load_ms:int,query:string,results:int,page:int,sku:string,name:string," +
			"quantity:int,price:double,order_id:string,payment:string,total:double," +
			"items:array<struct<sku:string,quantity:int,price:double>>,stars:int,text:string>"},
	}})
}

func events(count int) (all []string) {
	template, state := recordgen.Events(), recordgen.NewState(1)
	for ; len(all) < count; state.Number++ {
		all = append(all, string(template.Append(nil, state)))
	}
	return all
}

func eventWithItems(count int) string {
	return `{"properties":{"items":[` + strings.Repeat("{},", count) + `{}]}}`
}

func fileOf(t testing.TB, c *Converter, in destination.Records) []byte {
	t.Helper()
	var file bytes.Buffer
	w := &content{w: &file}
	for r, err := range c.Stage(t.Context(), in, func(f destination.Failure) { t.Error(f.Message) }) {
		if err := errors.Join(err, w.Write(&r)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestFileDoesNotDependOnTheCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	in := deliverytest.Batch(events(3000)).Records
	want := fileOf(t, eventConverter(), in)
	runtime.GOMAXPROCS(8)
	if !bytes.Equal(fileOf(t, eventConverter(), in), want) {
		t.Error("the files differ")
	}
}

func TestConvertingAheadKeepsRowsAndFailuresInOrder(t *testing.T) {
	records, random := events(4000), rand.New(rand.NewPCG(1, 2))
	large := fmt.Sprintf(`{"id":"%0*d"}`, aheadBytes, 1)
	for _, odd := range slices.Repeat([]string{`{"id":`, `{"sequence":"x"}`, `{}{"id":1}`, large, eventWithItems(aheadValues / 2)}, 3) {
		records[random.IntN(len(records))] = odd
	}
	c := eventConverter()
	var got []any
	fail := func(f destination.Failure) { got = append(got, f.Message) }
	for r, err := range c.Stage(t.Context(), deliverytest.Batch(records).Records, fail) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, r.Row.(*rows).all)
	}
	table, err := hive.NewTable(c.last.columns, c.cfg.reading())
	if err != nil || len(got) != len(records) {
		t.Fatalf("%d results for %d records: %v", len(got), len(records), err)
	}
	for i, record := range records {
		var want any
		if want, err = table.Rows([]byte(record)); err != nil {
			want = err.Error()
		}
		if !reflect.DeepEqual(got[i], want) {
			t.Fatalf("record %d, %.100s, has another result", i, record)
		}
	}
}

func TestConvertingAheadIsBounded(t *testing.T) {
	c := eventConverter()
	f, err := c.form(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const count = 200
	data, read := []byte(eventWithItems(aheadValues/6)), 0 // over half of a group's values
	in := func(yield func(destination.Record, error) bool) {
		for ; read < count; read++ {
			if !yield(destination.Record{Data: data}, nil) {
				return
			}
		}
		yield(destination.Record{}, io.ErrUnexpectedEOF)
	}
	perGroup, seen, converted := aheadBytes/len(data)+1, 0, 0
	var r destination.Record
	for r, err = range f.convertAhead(in, c.cfg.reading()) {
		if seen++; read-seen > ordered.Window*perGroup {
			t.Fatalf("%d records are held", read-seen)
		}
		if r.Row != nil {
			converted++
		}
	}
	if seen != count+1 || converted != count/perGroup || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%d of %d records were converted ahead, and the last error is %v", converted, seen-1, err)
	}
	for range f.convertAhead(deliverytest.Batch(events(2000)).Records, c.cfg.reading()) {
		break // the runtime panics if the iterator continues
	}
}

func BenchmarkEventsToParquet(b *testing.B) {
	const count = 40_000
	c, in, size := eventConverter(), deliverytest.Batch(events(count)).Records, 0
	for b.Loop() {
		size = len(fileOf(b, c, in))
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/record")
	b.ReportMetric(float64(size)/count, "B/record")
}
