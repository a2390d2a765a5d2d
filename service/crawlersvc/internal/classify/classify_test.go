package classify

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/hive"
)

func classify(content string) (*Schema, error) {
	return File(io.NewSectionReader(strings.NewReader(content), 0, int64(len(content))), "name")
}

// describe returns the table for some files, or the first error.
func describe(files ...string) string {
	var all *Schema
	for _, content := range files {
		s, err := classify(content)
		if err == nil && s != nil {
			all, err = all.Merge(s)
		}
		if err != nil {
			return err.Error()
		}
	}
	table := all.Table(nil)
	text := all.Format + table.Parameters["delimiter"] + table.Parameters[SkipHeader]
	if all.csv.quoted {
		text += `"`
	}
	for _, c := range table.Columns() {
		text += " " + c.Name + "=" + c.Type
	}
	return text
}

func parquetFile[T any](tb testing.TB) string {
	var b bytes.Buffer
	if err := parquet.Write(&b, make([]T, 1)); err != nil {
		tb.Fatal(err)
	}
	return b.String()
}

type order struct {
	ID    int32
	Big   uint64
	At    time.Time
	Price int64    `parquet:"price,decimal(2:10)"`
	Tags  []string `parquet:"tags,list"`
	Old   []float32
	Props map[string]bool
	Who   struct{ Photo []byte }
}

func TestFiles(t *testing.T) {
	orders := parquetFile[order](t)
	later := parquetFile[struct {
		ID  int64
		Who struct{ Age int8 }
	}](t)
	long := `{"a":"` + strings.Repeat("x", 999) + `"}`
	for _, c := range [][]string{
		{"json a=double b=bigint c=string", `{"A":1,"b":null}{"c":null}`, " \n", "\ufeff{\"a\":1.5,\n\"B\":2}"},
		{"json a=struct<x:array<bigint>,`y-z`:boolean> b=string", `{"a":{},"b":1}`, `{"a":{"x":[]},"b":{"c":1}}`, `{"a":{"x":[1],"y-z":true}}`},
		{"json m=map<string,double>", `{"m":{"a":1.5}}`, `{"m":{"a b":1}}`},
		{"json a=bigint b=boolean", `[ {"a":1} , {"a":2} ][{"b":true}]`, `[]`},
		{"json a=string", strings.Repeat(long, 1100), "[" + strings.Repeat(long+" , ", 1100) + long + "]"},
		{"json a=string b=bigint", `{"a":"` + strings.Repeat("x", SampleBytes) + `","b":1}`},
		{"invalid JSON: record 2: unexpected EOF", `{"a":1}{"a":`},
		{`the column "a\n" has an empty, repeated, overlong or unprintable name`, `{"a\n":1}`},
		{"csv,1 id=bigint zip code=string price=double ok=boolean", "ID,Zip  Code,price\r\n1,01234,\r\n2,99999,3\r\n", "id,zip code,price,ok\n3,1,2.5,TRUE"},
		{`csv;1" name=string price=string`, "name;price\n\"a;\nb\";1,5\nc;2,25\n"},
		{"csv\t col0=string col1=bigint", "a,b\t1\nc\t2\n"},
		{"csv,1 col0=bigint a=string a_2=bigint", ",a,A\n0,2026-01-01,2\n"},
		{"csv,3 a=bigint b=string", "Report\n\na,b\n1,x\n2,y\n"},
		{"csv, col0=string col1=string", "ann,paris\nbob,rome\n"},
		{"csv, col0=string col1=bigint", "ann,\n", "1,2\n"},
		{"csv,1 name=string city=string", "name,city\nann,paris\n", "name,city\nbob,rome\n"},
		{"csv, col0=string col1=string", "click,home\n", "click,home\n", "view,cart\n"},
		{"csv; col0=string col1=string", "1,5;2,5\n3,5;4,5\n"},
		{"csv, col0=bigint col1=string col2=bigint", "1,a;b,2\n3,c;d,4\n"},
		{"csv,1 a=bigint b=double", "a, b\n1, 2\n3, NaN\n"},
		{"csv,1 a=bigint b=bigint", "a,b\n", "a,b\n1,2\n"},
		{"the header differs from that of the other files", "a,b\n1,2\n", "b,a\n1,2\n"},
		{"1 of its rows do not have 2 fields", "a,b\n1,2\n1,2,3\n"},
		{"the format is json, but that of the other files is csv", "1,2", `{"a":1}`},
		{"it is binary, or text in another encoding than UTF-8 or UTF-16", "caf\xe9,1\n"},
		{
			"parquet id=bigint big=decimal(20,0) at=timestamp price=decimal(10,2) tags=array<string> old=array<float> props=map<string,boolean> who=struct<photo:binary,age:tinyint>",
			orders, later,
		},
		{errFooter.Error(), orders[:len(orders)-1]},
		{errFooter.Error(), orders[:len(orders)-8] + "\xff\xff\xff\xffPAR1"},
	} {
		if got := describe(c[1:]...); got != c[0] {
			t.Errorf("%.60q:\n got %s\nwant %s", c[1:], got, c[0])
		}
	}
}

func TestCompressionsOfDelivery(t *testing.T) {
	for _, format := range append(pack.Formats(), pack.SnappyJava) {
		var b strings.Builder
		w, err := pack.NewWriter(&b, format, "name")
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(w, `{"a":1}{"b":true}`)
		w.Close()
		if got := describe(b.String()); got != "json a=bigint b=boolean" {
			t.Errorf("%s: %s", format, got)
		}
	}
}

func FuzzFile(f *testing.F) {
	for _, seed := range []string{parquetFile[order](f), `[{"a":{"b":[1,{}]}}]`, "t\na;b\n\"1\";2\n3;4"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content string) {
		s, _ := classify(content)
		if s == nil {
			return
		}
		if _, err := s.Merge(s); err != nil {
			t.Errorf("a file does not fit itself: %v", err)
		}
		for _, c := range s.columns(nil) {
			if _, err := hive.Parse(c.Type); err != nil {
				t.Errorf("%s: %v", c.Type, err)
			}
		}
	})
}
