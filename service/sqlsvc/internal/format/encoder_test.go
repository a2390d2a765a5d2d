package format

import (
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func TestEncoder(t *testing.T) {
	for _, tt := range []struct {
		typ       string
		v         value.Value
		json, csv string
	}{
		{"VARCHAR", value.Value{}, `null`, `null`},
		{"TIMESTAMP", value.Value{}, `null`, `null`},
		{"VARCHAR", value.OfText("<é> \\\x1f"), `"<é> \\\u001F"`, "<é> \\\x1f"},
		{"VARCHAR", value.OfText("a,b"), `"a,b"`, `"a,b"`},
		{"VARCHAR", value.OfText("\"\n"), `"\"\n"`, "\"\"\"\n\""},
		{"TIMESTAMP", value.OfInt(1709633862000), `"2024-03-05 10:17:42.000"`, `2024-03-05 10:17:42.000`},
		{"DATE", value.OfInt(1709596800000), `"2024-03-05"`, `2024-03-05`},
		{"TIME", value.OfInt(37062000), `"10:17:42.000"`, `10:17:42.000`},
		{"BIGINT", value.OfInt(-7), `-7`, `-7`},
		{"DECIMAL(5,3)", value.OfInt(-500), `-0.500`, `-0.500`},
		{"DOUBLE", value.OfFloat(3), `3.0`, `3.0`},
		{"DOUBLE", value.OfFloat(0.001), `0.001`, `0.001`},
		{"DOUBLE", value.OfFloat(0.0001), `1.0E-4`, `1.0E-4`},
		{"DOUBLE", value.OfFloat(1e7), `1.0E7`, `1.0E7`},
		{"REAL", value.OfFloat(float64(float32(0.1))), `0.1`, `0.1`},
		{"DOUBLE", value.OfFloat(float64(float32(0.1))), `0.10000000149011612`, `0.10000000149011612`},
		{"BOOLEAN", value.OfBool(true), `true`, `true`},
		{"VARBINARY(2)", value.OfText("\x0a\x1b"), `"Chs="`, `Chs=`},
	} {
		columns, err := schemaOf(JSON, tt.typ, "INT").Resolve()
		if err != nil {
			t.Fatal(err)
		}
		for kind, want := range map[Kind]string{JSON: `>{"a":` + tt.json + `,"b":1}`, CSV: ">" + tt.csv + ",1\n"} {
			if got := NewEncoder(kind, columns).Append([]byte(">"), []value.Value{tt.v, value.OfInt(1)}); string(got) != want {
				t.Errorf("%s: got %q, want %q", tt.typ, got, want)
			}
		}
	}
}

func TestEncodeRecord(t *testing.T) {
	fields := []value.Column{{Name: "N", Type: value.Type{Kind: value.Integer}}}
	columns := []value.Column{{Name: `r"`, Type: value.Type{Kind: value.Record, Fields: fields}}}
	row := []value.Value{value.OfFields([]value.Value{value.OfInt(5)})}
	for kind, want := range map[Kind]string{JSON: `{"r\"":{"N":5}}`, CSV: `"{""N"":5}"` + "\n"} {
		if got := NewEncoder(kind, columns).Append(nil, row); string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
