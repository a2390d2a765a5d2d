package orc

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

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const columns = "struct<z:int,tiny:tinyint,name:string,price:decimal(9,2),big:decimal(38,10),day:date,at:timestamp,ok:boolean,f:float,d:double," +
	"tags:array<string>,deep:array<array<int>>,m:map<string,struct<x:bigint,y:array<int>>>,inner:struct<a:int,b:struct<c:string>>,series:bigint,code:varchar(3)>"

// objects are rows that have every kind of run, and times before and after all that is special.
func objects() (all []string) {
	for i := range 3000 {
		switch {
		case i%7 == 3:
			all = append(all, `{}`)
		case i%7 == 5:
			all = append(all, `{"z":-2,"price":-0.01,"tags":[],"deep":[],"m":{},"inner":{"b":{}},"at":"1969-12-31T23:59:58.5Z"}`)
		default:
			all = append(all, fmt.Sprintf(`{"z":%d,"tiny":%d,"name":"é %d","price":12.34,"big":"-%d1234567890123456789.0000000001","day":"%d-01-02","at":"2026-01-02T03:04:%02d.%d","ok":%v,
				"f":1.5,"d":2.25,"tags":["a",null,"b"],"deep":[[1,2],[],null,[%d]],"m":{"k":{"x":%d,"y":[1]},"l":null},"inner":{"a":1,"b":{"c":"x"}},"series":%d,"code":"abc"}`,
				i*i%1000-500, i%200-100, i, i+1, 1900+i%200, i%60, i%1000+1, i%3 == 0, i, int64(i)<<40, i/40*1000+i%40*5))
		}
	}
	return all
}

// old is the compression of files that say that they are of version 0.11.
const old = "ZLIB"

func written(t *testing.T, compression string) (file []byte, records []string) {
	t.Helper()
	kind, err := hive.Parse(columns)
	if err != nil {
		t.Fatal(err)
	}
	f, err := New(Config{Columns: kind, Compression: compression, StripeBytes: 300 << 10, Old: compression == old})
	if err != nil {
		t.Fatal(err)
	}
	table, err := hive.NewTable(kind, hive.Reading{})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	w := f.Open(&b)
	records = objects()
	for _, o := range records {
		rows, err := table.Rows([]byte(o))
		if err != nil {
			t.Fatalf("%s: %v", o, err)
		}
		if err := w.Write(rows[0], len(o)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), records
}

// What an independent reader finds is what was in the JSON.
func TestReadByPyarrow(t *testing.T) {
	testenv.IntegrationOnly(t)
	python := os.Getenv("RUNNEL_PYARROW")
	if python == "" {
		python = "python3"
	}
	if err := exec.Command(python, "-c", "import pyarrow.orc").Run(); err != nil {
		testenv.Missing(t, "pyarrow", "set RUNNEL_PYARROW to a Python that has it")
	}
	for compression := range compressions {
		dir := t.TempDir()
		file, records := written(t, compression)
		if err := os.WriteFile(filepath.Join(dir, "f.orc"), file, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "f.json"), []byte(strings.ReplaceAll(strings.Join(records, "\x00"), "\n", "")), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(python, "-c", `
import datetime, decimal, json, sys, pyarrow.orc as orc
f = orc.ORCFile(sys.argv[1] + "/f.orc")
got = f.read().to_pylist()
want = [json.loads(r, parse_float=decimal.Decimal) for r in open(sys.argv[1] + "/f.json").read().split("\x00")]
assert f.nstripes > 1 and f.nrows == len(want) == len(got), (f.nstripes, f.nrows, len(want))
def plain(v):
    if isinstance(v, list): return [plain(x) for x in v]
    if isinstance(v, dict): return {k: plain(x) for k, x in v.items()}
    return v
def time(text): return datetime.datetime.fromisoformat(text.replace("Z", "")) if text else None
for i, (g, w) in enumerate(zip(got, want)):
    for name, value in g.items():
        e = w.get(name)
        if name == "m" and e is not None: e = list(e.items())
        if name in ("price", "big") and e is not None: e = decimal.Decimal(e)
        if name == "day" and e is not None: e = datetime.date.fromisoformat(e)
        if name == "at": e = time(e)
        if name == "inner" and e is not None: e = {"a": e.get("a"), "b": {"c": e["b"].get("c")}}
        if name in ("f", "d") and e is not None: e = float(e)
        assert plain(value) == plain(e), (i, name, value, e)
print(json.dumps([f.compression, len(got), f.file_version]))`, dir)
		var problem bytes.Buffer
		cmd.Stderr = &problem
		out, err := cmd.Output()
		if err != nil {
			t.Errorf("%s: %v\n%s", compression, err, problem.String())
			continue
		}
		var got []any
		want := map[string]string{"NONE": "UNCOMPRESSED"}[compression]
		if want == "" {
			want = compression
		}
		version := "0.12"
		if compression == old {
			version = "0.11"
		}
		if err := json.Unmarshal(out, &got); err != nil || !reflect.DeepEqual(got, []any{want, float64(len(records)), version}) {
			t.Errorf("%s: %v, %v", compression, got, err)
		}
	}
}

// The examples of the format's specification.
func TestRuns(t *testing.T) {
	for _, c := range []struct {
		want   []byte
		signed bool
		values func(add func(int64))
	}{
		{[]byte{0x61, 0x00, 0x07}, false, func(add func(int64)) {
			for range 100 {
				add(7)
			}
		}},
		{[]byte{0x61, 0xff, 0x64}, false, func(add func(int64)) {
			for i := range 100 {
				add(int64(100 - i))
			}
		}},
		{[]byte{0xfb, 0x02, 0x03, 0x06, 0x07, 0x0b}, false, func(add func(int64)) {
			for _, v := range []int64{2, 3, 6, 7, 11} {
				add(v)
			}
		}},
	} {
		e := ints{signed: c.signed}
		c.values(e.add)
		if got := e.finish(); !bytes.Equal(got, c.want) {
			t.Errorf("% x, want % x", got, c.want)
		}
	}
	var e bytesRun
	for range 100 {
		e.add(0)
	}
	if got := e.finish(); !bytes.Equal(got, []byte{0x61, 0x00}) {
		t.Errorf("a run of bytes is % x", got)
	}
	e.add(0x44)
	e.add(0x45)
	if got := e.finish(); !bytes.Equal(got, []byte{0xfe, 0x44, 0x45}) {
		t.Errorf("literal bytes are % x", got)
	}
	b := bits{}
	for i := range 8 {
		b.add(i == 0)
	}
	if got := b.finish(); !bytes.Equal(got, []byte{0xff, 0x80}) {
		t.Errorf("booleans are % x", got)
	}
}
