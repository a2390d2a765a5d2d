package sqltext

import (
	"encoding/json"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestPrinter(t *testing.T) {
	columns := []*runnelv1.SqlColumn{{Name: `a"`, Type: "VARCHAR(9)"}, {Name: "n", Type: "DECIMAL(4,2)"}}
	rows := []*runnelv1.SqlRow{{Values: []string{"寿司", "1.50"}}, {Values: []string{"\x1b,\n", "-2.00"}}, {Values: []string{"", ""}, Nulls: []uint32{1}}}
	for format, want := range map[string]string{
		"csv":  "\"a\"\"\",n\n寿司,1.50\n\"\x1b,\n\",-2.00\n\"\",\n",
		"json": `{"a\"":"寿司","n":1.50}` + "\n" + `{"a\"":"\u001b,\n","n":-2.00}` + "\n" + `{"a\"":"","n":null}` + "\n",
		"table": `a"               n
寿司          1.50
\x1b,\n      -2.00
              NULL
`,
	} {
		var got strings.Builder
		p := NewPrinter(&got, format, columns, false)
		for i := range rows {
			if err := p.Print(rows[i : i+1]); err != nil {
				t.Fatal(err)
			}
		}
		if got.String() != want {
			t.Errorf("%s:\n%s\nwant\n%s", format, &got, want)
		}
	}
}

func TestExcerpt(t *testing.T) {
	for _, c := range []struct {
		code                        string
		line, from, endLine, column uint32
		want                        string
	}{
		{"a\r\n\t寿 bad c\r\n", 2, 4, 2, 6, "2 |     寿 bad c\n  |        ^^^"},
		{"a (b\nc)", 1, 3, 2, 2, "1 | a (b\n  |   ^^"},
		{"a", 1, 9, 1, 9, "1 | a\n  |  ^"},
		{"a", 0, 0, 0, 0, ""},
		{strings.Repeat("x", 999), 1, 500, 1, 500, "1 | ..." + strings.Repeat("x", 140) + "...\n  | " + strings.Repeat(" ", 73) + "^"},
	} {
		if got := Excerpt(c.code, &runnelv1.SqlDiagnostic{Line: c.line, Column: c.from, EndLine: c.endLine, EndColumn: c.column}); got != c.want {
			t.Errorf("got\n%s\nwant\n%s", got, c.want)
		}
	}
}

func TestSchemaFile(t *testing.T) {
	want := &runnelv1.SqlSchema{Format: runnelv1.SqlFormat_SQL_FORMAT_CSV, RowDelimiter: "\n", ColumnDelimiter: ";", Columns: []*runnelv1.SqlColumn{{Name: "a", Type: "REAL"}}}
	printed, _ := json.Marshal(FileOf(want))
	const fromAWS = `{"RawInputRecords":["1"],"InputSchema":{"RecordEncoding":"UTF-8","RecordColumns":[{"Name":"a","SqlType":"REAL"}],
		"RecordFormat":{"RecordFormatType":"CSV","MappingParameters":{"CSVMappingParameters":{"RecordRowDelimiter":"\n","RecordColumnDelimiter":";"}}}}}`
	for _, text := range []string{string(printed), fromAWS} {
		if got, err := ParseSchema(text); !proto.Equal(got, want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{"[]": "object", "{}": "JSON or CSV", `{"Columns":[]}`: "Columns", `{"RecordColumns":1}`: "RecordColumns", "{\n,": "line 2"} {
		if _, err := ParseSchema(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestParseColumn(t *testing.T) {
	for text, want := range map[string]*runnelv1.SqlColumn{
		"a DOUBLE PRECISION":           {Name: "a", Type: "DOUBLE PRECISION"},
		`"a b" DECIMAL(4, 2) $['a b']`: {Name: "a b", Type: "DECIMAL(4, 2)", Mapping: "$['a b']"},
		"a":                            nil,
		"a $.a":                        nil,
	} {
		if got, err := ParseColumn(text); !proto.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}
