package streamtable

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"testing"
	"unicode/utf8"

	"github.com/runnel-io/runnel/catalog/infer"
	"github.com/runnel-io/runnel/service/internal/shardscan"
	"github.com/runnel-io/runnel/stream"
)

func TestSchemaIsBounded(t *testing.T) {
	e := newEncoder(io.Discard, nil)
	for i := range 400 {
		record := fmt.Appendf(nil, `{"a%d":{"%010000d":1}}`, i/100, i)
		if err := e.split(&shardscan.Record{}, record); stream.CodeOf(err) == stream.CodeInvalidArgument {
			return
		}
	}
	t.Error("4 MB of distinct keys were accepted")
}

func TestValuesAreKept(t *testing.T) {
	var out bytes.Buffer
	e := newEncoder(&out, nil)
	record := ` {"x": NaN, "s": "NaN", "id": 18446744073709551615} {"x": -Infinity, "p": 0.12345678901234567891, "k": 1, "K": 2}`
	if err := e.split(&shardscan.Record{}, []byte(record)); err != nil {
		t.Fatal(err)
	}
	const want = `{"r":{"x":NaN,"s":"NaN","id":18446744073709551615}}
{"r":{"x":-Infinity,"p":"0.12345678901234567891","k":1,"k":2}}
`
	if out.String() != want {
		t.Errorf("got %s", &out)
	}
	var columns string
	for _, c := range e.schema.Columns() {
		columns += c.Name + " " + c.Type + "; "
	}
	if columns != "x double; s string; id decimal(38,0); p string; k bigint; " || e.twinNames()["K"] != "k_2" {
		t.Errorf("got the columns %s and the twins %v", columns, e.twinNames())
	}
}

func TestLastOfRepeatedKeysWins(t *testing.T) {
	var out bytes.Buffer
	e := newEncoder(&out, nil)
	record := `{"a":{"x":1,"x":2},"b":[{"y":1,"y":2,"y":3},{"y":4}],"a":5}`
	if err := e.split(&shardscan.Record{}, []byte(record+record)); err != nil {
		t.Fatal(err)
	}
	const want = `{"r":{"b":[{"y":3},{"y":4}],"a":5}}` + "\n"
	if out.String() != want+want {
		t.Errorf("got %s", &out)
	}
}

// FuzzNormalize checks that a record, its normal form and its shape all have the same columns.
func FuzzNormalize(f *testing.F) {
	f.Add([]byte("{ \"A\" :\n[1, -2e3, null], \"\\u00c9\": {\"B\\\"\": \"x\\\\\", \"c\": 99999999999999999999}, \"d\": true, \"e\": \"\\ud800\"} "))
	f.Fuzz(func(t *testing.T, record []byte) {
		var want infer.Schema
		if _, err := want.Read(bytes.NewReader(record)); err != nil || !json.Valid(record) || !utf8.Valid(record) {
			return
		}
		line, shape := normalize(nil, nil, record)
		for _, text := range [][]byte{line, shape} {
			var got infer.Schema
			if _, err := got.Read(bytes.NewReader(text)); err != nil || bytes.Contains(text, []byte("\n")) || !slices.Equal(got.Columns(), want.Columns()) {
				t.Errorf("%s has %v, %v; want %v", text, got.Columns(), err, want.Columns())
			}
		}
	})
}
