package parquet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const columns = "struct<z:int,name:string,price:decimal(9,2),big:decimal(38,10),day:date,at:timestamp,ok:boolean,f:float,d:double," +
	"tags:array<string>,deep:array<array<int>>,m:map<string,struct<x:bigint,y:array<int>>>,inner:struct<a:int,b:struct<c:string>>>"

var objects = []string{
	`{"z":1,"name":"é","price":12.34,"big":"-1.0000000001","day":"2026-01-02","at":"2026-01-02T03:04:05.678Z","ok":true,"f":1.5,"d":2.25,
		"tags":["a",null,"b"],"deep":[[1,2],[],null,[3]],"m":{"k":{"x":7,"y":[1]},"l":null},"inner":{"a":1,"b":{"c":"x"}}}`,
	`{}`,
	`{"z":-2,"price":-0.01,"tags":[],"deep":[],"m":{},"inner":{"b":{}}}`,
	`{"z":3,"tags":["c"],"deep":[[4]],"inner":{"a":2}}`,
}

// written is a file with the objects, many times over.
func written(t testing.TB, cfg Config, times int) []byte {
	t.Helper()
	var err error
	if cfg.Columns, err = hive.Parse(columns); err != nil {
		t.Fatal(err)
	}
	f, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	table, err := hive.NewTable(cfg.Columns, hive.Reading{})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	w := f.Open(&b)
	for range times {
		for _, o := range objects {
			rows, err := table.Rows([]byte(o))
			if err != nil {
				t.Fatal(err)
			}
			if err := w.Write(rows[0], len(o)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

var small = Config{Compression: "SNAPPY", PageBytes: 1 << 10, GroupBytes: 64 << 10}

func TestColumnsKeepTheirOrder(t *testing.T) {
	f, err := parquet.OpenFile(bytes.NewReader(written(t, small, 1)), int64(len(written(t, small, 1))))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, c := range f.Schema().Fields() {
		names = append(names, c.Name())
	}
	if want := []string{"z", "name", "price", "big", "day", "at", "ok", "f", "d", "tags", "deep", "m", "inner"}; !reflect.DeepEqual(names, want) {
		t.Errorf("columns %q", names)
	}
}

// Values are PLAIN and levels RLE, at every depth: some readers support little else. Pages of
// version 2 appear only on request.
func TestPortableEncodings(t *testing.T) {
	for v2, page := range map[bool]format.PageType{false: format.DataPage, true: format.DataPageV2} {
		cfg := small
		cfg.V2 = v2
		file := written(t, cfg, 1)
		f, err := parquet.OpenFile(bytes.NewReader(file), int64(len(file)))
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range f.Metadata().RowGroups[0].Columns {
			for _, e := range c.MetaData.Encoding {
				if e != format.Plain && e != format.RLE {
					t.Errorf("column %v uses %v", c.MetaData.PathInSchema, e)
				}
			}
			if s := c.MetaData.EncodingStats; len(s) != 1 || s[0].PageType != page || s[0].Encoding != format.Plain {
				t.Errorf("column %v has the pages %v", c.MetaData.PathInSchema, s)
			}
		}
	}
}

// What an independent reader finds is what was in the JSON.
func TestReadByPyarrow(t *testing.T) {
	testenv.IntegrationOnly(t)
	python := os.Getenv("RUNNEL_PYARROW")
	if python == "" {
		python = "python3"
	}
	if err := exec.Command(python, "-c", "import pyarrow.parquet").Run(); err != nil {
		testenv.Missing(t, "pyarrow", "set RUNNEL_PYARROW to a Python that has it")
	}
	for _, compression := range []string{"UNCOMPRESSED", "GZIP", "SNAPPY", "ZSTD"} {
		for _, v2 := range []bool{false, true} {
			cfg := small
			cfg.Compression, cfg.V2 = compression, v2
			file := filepath.Join(t.TempDir(), "f.parquet")
			const times = 500 // more than one row group
			if err := os.WriteFile(file, written(t, cfg, times), 0o600); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(python, "-c", `
import json, sys, pyarrow.parquet as pq
f = pq.ParquetFile(sys.argv[1])
rows = f.read().to_pylist()
print(json.dumps([f.num_row_groups > 1, len(rows), rows[:4] == rows[-4:], rows[:4]], default=str))`, file)
			cmd.Stderr = os.Stderr
			out, err := cmd.Output()
			if err != nil {
				t.Fatal(err)
			}
			var got, want any
			if err := json.Unmarshal(out, &got); err != nil {
				t.Fatal(err)
			}
			none := `"z":null,"name":null,"price":null,"big":null,"day":null,"at":null,"ok":null,"f":null,"d":null,"tags":null,"deep":null,"m":null,"inner":null`
			if err := json.Unmarshal(fmt.Appendf(nil, `[true,%d,true,[
				{"z":1,"name":"é","price":"12.34","big":"-1.0000000001","day":"2026-01-02","at":"2026-01-02 03:04:05.678000+00:00","ok":true,"f":1.5,"d":2.25,
				"tags":["a",null,"b"],"deep":[[1,2],[],null,[3]],"m":[["k",{"x":7,"y":[1]}],["l",null]],"inner":{"a":1,"b":{"c":"x"}}},
				{%s},
				{"z":-2,"name":null,"price":"-0.01","big":null,"day":null,"at":null,"ok":null,"f":null,"d":null,"tags":[],"deep":[],"m":[],"inner":{"a":null,"b":{"c":null}}},
				{"z":3,"name":null,"price":null,"big":null,"day":null,"at":null,"ok":null,"f":null,"d":null,"tags":["c"],"deep":[[4]],"m":null,"inner":{"a":2,"b":null}}]]`,
				times*len(objects), none), &want); err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s, version 2 %v:\n got %v\nwant %v", compression, v2, got, want)
			}
		}
	}
}

// A second reader, which shares no code with the first.
func TestReadByDuckDB(t *testing.T) {
	testenv.IntegrationOnly(t)
	python := os.Getenv("RUNNEL_PYARROW")
	if python == "" {
		python = "python3"
	}
	if err := exec.Command(python, "-c", "import duckdb").Run(); err != nil {
		testenv.Missing(t, "duckdb", "set RUNNEL_PYARROW to a Python that has it")
	}
	file := filepath.Join(t.TempDir(), "f.parquet")
	if err := os.WriteFile(file, written(t, small, 500), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(python, "-c", `
import duckdb, sys
print(duckdb.sql(f"""select count(*), sum(z), sum(price), max(big), max(day), max("at"), sum(len(tags)), sum(m['k'].x), sum("inner".a), count("inner".b.c)
  from '{sys.argv[1]}'""").fetchall())`, file).CombinedOutput()
	const want = "[(2000, 1000, Decimal('6165.00'), Decimal('-1.0000000001'), datetime.date(2026, 1, 2), datetime.datetime(2026, 1, 2, 3, 4, 5, 678000, "
	if err != nil || !strings.HasPrefix(string(out), want) || !strings.HasSuffix(string(out), "2000, 3500, 1500, 500)]\n") {
		t.Errorf("%v: %s", err, out)
	}
}

// Statistics do not have long values over and over.
func TestLongValues(t *testing.T) {
	kind, err := hive.Parse("struct<text:string>")
	if err != nil {
		t.Fatal(err)
	}
	f, err := New(Config{Columns: kind, Compression: "UNCOMPRESSED", PageBytes: 1 << 10, GroupBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	w := f.Open(&file)
	const rows, length = 50, 10 << 10
	for range rows {
		if err := w.Write([]any{strings.Repeat("x", length)}, length); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil || file.Len() > rows*length*5/4 {
		t.Errorf("%d bytes became %d, %v", rows*length, file.Len(), err)
	}
}

func TestRefused(t *testing.T) {
	one, err := hive.Parse("struct<a:int,a:string>")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(Config{Columns: one, Compression: "SNAPPY"}); err == nil {
		t.Error("two columns of one name are taken")
	}
	if _, err := New(Config{Columns: &hive.Type{Kind: hive.Struct}, Compression: "LZMA"}); err == nil {
		t.Error("an unknown compression is taken")
	}
}

func BenchmarkWrite(b *testing.B) {
	kind, err := hive.Parse("struct<id:bigint,user:string,at:timestamp,amount:double,text:string>")
	if err != nil {
		b.Fatal(err)
	}
	f, err := New(Config{Columns: kind, Compression: "SNAPPY", PageBytes: 1 << 20, GroupBytes: 32 << 20})
	if err != nil {
		b.Fatal(err)
	}
	table, err := hive.NewTable(kind, hive.Reading{})
	if err != nil {
		b.Fatal(err)
	}
	record := fmt.Appendf(nil, `{"id":123456,"user":"u-77","at":"2026-01-02T03:04:05Z","amount":12.5,"text":"%s"}`, bytes.Repeat([]byte("lorem ip"), 115))
	b.SetBytes(int64(len(record)))
	w := f.Open(new(bytes.Buffer))
	for b.Loop() {
		rows, err := table.Rows(record)
		if err != nil {
			b.Fatal(err)
		}
		if err := w.Write(rows[0], len(record)); err != nil {
			b.Fatal(err)
		}
	}
}
