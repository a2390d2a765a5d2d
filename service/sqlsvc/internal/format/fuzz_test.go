package format

import (
	"encoding/csv"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var seedRecords = []string{
	`{"a":"plain text of some length","b":-12.50,"c":true}`,
	`{"b": 1e3, "a": "é\u00e9\ud83d\ude00\n", "l": [{"x": 1}, {"x": "2024-03-05 10:17:42"}]}`,
	"[{\"a\":{\"b\":null}},{}]\n{\"a\":\n{}",
	"k,n\r\n\"a,\"\"b\",1.5\r\n",
}

// FuzzJSON compares the decoder with encoding/json, and a trained scanner with a new one.
func FuzzJSON(f *testing.F) {
	for i, record := range seedRecords {
		f.Add(seedRecords[i/2], record)
	}
	f.Fuzz(func(t *testing.T, previous, record string) {
		s := scanner{text: record}
		end := s.value(0, nil, 0)
		if s.expected == shallowerNesting || len(record) > 4096 { // a longer record can reach the limits
			return
		}
		if valid := end != failed && s.skipSpace(end) == len(record); valid != json.Valid([]byte(record)) {
			t.Fatalf("valid = %v, unlike encoding/json", valid)
		}
		schema := schemaOf(JSON, "VARCHAR", "VARCHAR", "VARCHAR $.l[0:].x", "VARCHAR $.a.b")
		d := newDecoder(t, schema)
		d.summary(previous)
		if got, want := d.summary(record), newDecoder(t, schema).summary(record); got != want {
			t.Fatalf("got %q after another record, but %q alone", got, want)
		}
		var members map[string]json.RawMessage
		if json.Unmarshal([]byte(record), &members) != nil || members == nil || !utf8.ValidString(record) {
			return
		}
		values, errs := d.Decode(nil, []byte(record))
		if len(errs) > 0 {
			t.Fatal(errs)
		}
		for i, key := range []string{"a", "b"} {
			var want string
			if json.Unmarshal(members[key], &want) != nil {
				want = string(members[key])
			}
			if got := values[i].Text(); got != want {
				t.Fatalf("%s is %q, want %q", key, got, want)
			}
		}
	})
}

// FuzzText checks that text survives both output formats, and that valid CSV is split as by encoding/csv.
func FuzzText(f *testing.F) {
	for _, text := range append([]string{"", " ", "\ufeffx", "\x00\r"}, seedRecords...) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) || len(text) > value.MaxLength {
			return
		}
		for _, kind := range []Kind{JSON, CSV} {
			s := schemaOf(kind, "VARCHAR")
			columns, _ := s.Resolve()
			record := NewEncoder(kind, columns).Append(nil, []value.Value{value.OfText(text)})
			if values, errs := newDecoder(t, s).Decode(nil, record); len(values) != 1 || values[0].Text() != text {
				t.Fatalf("%q does not decode to %q: %v", record, text, errs)
			}
		}
		text = strings.TrimLeft(strings.NewReplacer("\r", "", byteOrderMark, "").Replace(text), "\n ")
		if want, err := csv.NewReader(strings.NewReader(text)).Read(); err == nil {
			if got, _ := newCSVReader("", "").row(text, len(text)+1); !slices.Equal(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	})
}

// FuzzSchemas decodes with arbitrary and with discovered schemas. Every row must encode to valid JSON.
func FuzzSchemas(f *testing.F) {
	types := []string{"VARCHAR(3)", "TIMESTAMP", "CHAR(2)", "INT", "DECIMAL(19,19)", "REAL", "BOOLEAN", "TIME", "BINARY(2)"}
	for i, record := range seedRecords {
		f.Add([]byte(record), "$['l'][0:].x", "\r\n", ",", uint8(i))
	}
	f.Fuzz(func(t *testing.T, record []byte, path, rowDelimiter, columnDelimiter string, n uint8) {
		typ := types[int(n)%len(types)]
		schemas := []Schema{schemaOf(CSV, "VARCHAR", typ), schemaOf(JSON, typ+" "+path, "VARCHAR")}
		schemas[0].RowDelimiter, schemas[0].ColumnDelimiter = rowDelimiter, columnDelimiter
		for _, style := range []Style{AWS, Plain} {
			if d, err := discover([][]byte{record}, n%2 == 0, style); err == nil {
				schemas = append(schemas, d.Schema)
			} else if strings.HasPrefix(err.Error(), "column") || strings.HasPrefix(err.Error(), "the schema") {
				t.Fatalf("discovered an invalid schema: %v", err)
			}
		}
		for _, s := range schemas {
			d, err := NewDecoder(s, nil)
			if err != nil {
				continue
			}
			columns, _ := s.Resolve()
			values, _ := d.Decode(nil, record)
			for row := range slices.Chunk(values, d.Width()) {
				if b := NewEncoder(JSON, columns).Append(nil, row); !json.Valid(b) || !utf8.Valid(b) {
					t.Fatalf("invalid output %q", b)
				}
			}
		}
	})
}

// Numbers take a shortcut that strings do not.
func TestNumbersConvertLikeStrings(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, typ := range []string{"INT", "BIGINT", "REAL", "DOUBLE", "DECIMAL(18,6)", "DECIMAL(19,19)"} {
		d := newDecoder(t, schemaOf(JSON, typ))
		for range 3000 {
			number := string(decimal.Append(nil, int64(r.Uint64())>>r.IntN(64), r.IntN(2)*r.IntN(19)))
			if got, want := d.summary(`{"a":`+number+`}`), d.summary(`{"a":`+strconv.Quote(number)+`}`); got != want {
				t.Fatalf("%s as %s: got %s, want %s", number, typ, got, want)
			}
		}
	}
}

func FuzzDayCache(f *testing.F) {
	for _, text := range []string{"2024-03-05T23:59:59.123456Z", "2024-03-06 00:00:00.5", "2024-03-05 24:00:00", "2024-03-05 10:17:42.", strings.Repeat("\x00", 10) + " 10:17:42"} {
		f.Add("2024-03-05 10:17:42", text)
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, previous, text string) {
		var day dayCache
		day.parse(previous)
		want, valid := cast.ParseTimestamp(text)
		if got, ok := day.parse(text); ok && (!valid || got.Int() != want) {
			t.Fatalf("got %d, want %d, %v", got.Int(), want, valid)
		}
	})
}
