package format

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// schemaOf takes columns as "TYPE" or "TYPE mapping", and names them a, b, c and so on.
func schemaOf(kind Kind, columns ...string) Schema {
	s := Schema{Format: kind}
	for i, c := range columns {
		typ, mapping, _ := strings.Cut(c, " ")
		s.Columns = append(s.Columns, Column{Name: string(rune('a' + i)), Type: typ, Mapping: mapping})
	}
	return s
}

func newDecoder(t testing.TB, s Schema, used ...bool) *Decoder {
	t.Helper()
	d, err := NewDecoder(s, used)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *Decoder) show(values []value.Value) (rows []string) {
	for row := range slices.Chunk(values, d.Width()) {
		var texts []string
		for i, c := range d.columns {
			if texts = append(texts, Text(row[i], c.typ)); row[i].IsNull() {
				texts[i] = "NULL"
			}
		}
		rows = append(rows, strings.Join(texts, "|"))
	}
	return rows
}

// summary returns the rows of record, then the names of its errors.
func (d *Decoder) summary(record string) string {
	values, errs := d.Decode(nil, []byte(record))
	parts := d.show(values)
	for _, err := range errs {
		parts = append(parts, string(err.Name))
	}
	return strings.Join(parts, "; ")
}

// checkRecords takes pairs of a record and its summary. The second round meets a trained scanner.
func checkRecords(t *testing.T, s Schema, pairs ...string) {
	t.Helper()
	d := newDecoder(t, s)
	for pair := range slices.Chunk(pairs, 2) {
		for range 2 {
			if got := d.summary(pair[0]); got != pair[1] {
				t.Errorf("%.80q: got %.200q, want %q", pair[0], got, pair[1])
				break
			}
		}
	}
}

func TestJSONPaths(t *testing.T) {
	checkRecords(t, schemaOf(JSON, "INT $.a.b.c", "INT $['a b']", "INT $.l[2]", `INT $.["it's"].x-y`, "VARCHAR $.a.b", "INT"),
		`{"a":{"b":{"c": 1}},"a b":2,"l":[0,[],3],"it's":{"x-y":4},"f":5}`, `1|2|3|4|{"c": 1}|5`,
		`{"A":{"b":{"c":1}},"l":[1],"F":5}`, "NULL|NULL|NULL|NULL|NULL|NULL",
		`{"a":{"b":7},"l":{"2":1},"\u0066":5}`, "NULL|NULL|NULL|NULL|7|5",
		`{"f":"x","f":6}`, "NULL|NULL|NULL|NULL|NULL|6")
	checkRecords(t, schemaOf(JSON, "INT $[1]", "VARCHAR $[0:]"), `[1,2][3]`, "2|[1,2]; NULL|[3]")
	checkRecords(t, schemaOf(JSON, "VARCHAR $"), `{"a":1} 2 ["x"]`, `{"a":1}; 2; x`)
	nested := schemaOf(JSON, "INT $.data.x", "INT")
	nested.RowPath = "$.data"
	checkRecords(t, nested, `{"data":{"x":1,"b":2},"b":3}`, "1|2")
}

func TestArrayExpansion(t *testing.T) {
	const order = `{"o":7,"it":[{"s":"a"},{"q":2}]}`
	checkRecords(t, schemaOf(JSON, "INT $.o", "VARCHAR $.it[0:]"), order, `7|[{"s":"a"},{"q":2}]`)
	checkRecords(t, schemaOf(JSON, "INT $.o", "VARCHAR $.it[0:].s"),
		order, "7|a; 7|NULL",
		`{"o":8}`, "8|NULL",
		`{"o":7,"it":[ ]}`, "7|NULL",
		`{"o":7,"it":{"s":"a"}}`, "7|NULL",
		`{"it":[{"s":"a"}, 3, {"s":"b"}],"o":7}`, "7|a; 7|NULL; 7|b",
		`{"it":[{},{}],"o":"x"}`, "Coercion error",
		`{"o":7,"it":[{"s":"a"},`, "Parse error")
	checkRecords(t, schemaOf(JSON, "INT $.it[*].n", "INT $.it[1].n", "VARCHAR $.it[0:].l[0:]"),
		`{"it":[{"n":"x"},{"n":2,"l":[1]},{"n":3}]}`, "2|2|[1]; 3|2|NULL; Coercion error")
	checkRecords(t, schemaOf(JSON, "INT $[0:].n"), `[{"n":1},{"n":2}]`, "1; 2")
}

func TestJSONFraming(t *testing.T) {
	checkRecords(t, schemaOf(JSON, "INT"),
		"", "", " \n", "", "[]", "",
		`{"a":1}{"a":2}`, "1; 2",
		"\ufeff{\r\n\t\"a\" :  1\r\n},\n\ufeff{}\n", "1; NULL",
		`[{"a":1}, {"a":"x"}, {"a":3}]`, "1; 3; Coercion error",
		`[{"a":1}, null, {"a":3}]`, "1; 3; Parse error",
		"{\"a\":1}\n{\"a\":2\n{\"a\":3}\n{\"b\n{\"a\":4}", "1; 3; 4; Parse error; Parse error",
		"{\"a\":\n{\"a\":2}\n{\"a\":3}", "2; 3; Parse error",
		"{\"l\":[\n{\"a\":1},\n{bad},\n{\"a\":2},\n{\"a\":3}\n]}", "Parse error",
		`{"a":1} x`, "1; Parse error")
	for _, bad := range []string{
		`1,2`, `"a"`, `{'a':1}`, `{"a":1,}`, `{,"a":1}`, `{"a" 1}`, `{"a":01}`, `{"a":1.}`, `{"a":-}`, `{"a":1e}`,
		`{"a":NaN}`, `{"z":tru}`, `{"z":"\x"}`, `{"z":"\u12"}`, `{"z":[1,]}`, `{"z":[1}`, "{\"z\":\"\t\"}", `{"z":"`,
	} {
		checkRecords(t, schemaOf(JSON, "INT"), bad, "Parse error")
	}
}

func TestCoercion(t *testing.T) {
	const bad, instant = "Coercion error", "2024-03-05 10:17:42"
	for typ, cases := range map[string]map[string]string{
		"TINYINT":      {"-128": "-128", "128": bad},
		"SMALLINT":     {"true": "1", "false": "0", "2.5": bad, "40000": bad, "3.0": "3", "1e3": "1000", `" 7"`: "7", `"x7"`: bad, `""`: bad, `"2.5"`: bad, "[1]": bad, "{}": bad},
		"BIGINT":       {"-9223372036854775808": "-9223372036854775808", "9223372036854775808": bad, "1e999999999999": bad},
		"DECIMAL(1,1)": {"99.95": "100.0", "-0.25": "-0.3", "3": "3.0", "true": "1.0", "999999999999999999": bad},
		"REAL":         {"0.1": "0.1", "16777217": "1.6777216E7", "1e39": bad},
		"DOUBLE":       {"-0.0": "0.0", `"1e-4"`: "1.0E-4", "true": "1.0", `"NaN"`: bad, "1e309": bad},
		"BOOLEAN":      {"true": "true", "false": "false", "0": "false", "-0.0e5": "false", "0.01": "true", `"TrUe"`: "true", `"1"`: "false", "[]": bad},
		"VARCHAR(4)": {
			"true": "true", "false": "fals", "1.50": "1.50", `"abcdef"`: "abcd", `"äöüßé"`: "äöüß", `""`: "", "[ 1]": "[ 1]", `{"k":1}`: `{"k"`,
			`"\n\"\/\u00e9"`: "\n\"/é", `"\ud83d\ude00\ud83dx"`: "😀\ufffdx", "\"\xe9\"": bad,
		},
		"CHAR(3)": {`"é"`: "é  "},
		"TIMESTAMP": {
			`"2024-03-05"`: "2024-03-05 00:00:00.000", `"2024-03-05 10:17:42.5"`: instant + ".500", `"2024-03-05T10:17:42"`: instant + ".000",
			`"2024-03-05T10:17:42.123999Z"`: instant + ".123", `"2024-03-05T12:17:42+02:00"`: instant + ".000",
			`"2023-02-29"`: bad, "1709633862000": bad, "true": bad, "{}": bad,
		},
		"DATE":         {`"2024-03-05"`: "2024-03-05", `"03/05/2024"`: bad},
		"TIME":         {`"10:17:42"`: "10:17:42.000", "5": bad},
		"VARBINARY(4)": {`"X'0A1B'"`: "Chs=", "true": "AQ==", "false": "AA==", `"0A1B"`: bad, `"X'0'"`: bad, `"X'"`: bad, "1": bad, "[]": bad},
		"BINARY(2)":    {"true": "AAE=", `"x'0a'"`: "CgA="},
	} {
		t.Run(typ, func(t *testing.T) {
			cases["null"] = "NULL"
			for source, want := range cases {
				record := `{"a":` + source + `}`
				checkRecords(t, schemaOf(JSON, typ), record, want)
				if want != bad {
					want = "NULL"
				}
				if got := newDecoder(t, schemaOf(JSON, typ), false).summary(record); got != want {
					t.Errorf("%s in an unused column: got %s, want %s", source, got, want)
				}
			}
		})
	}
}

func TestCSV(t *testing.T) {
	s := schemaOf(CSV, "VARCHAR ignored", "INT", "VARCHAR")
	checkRecords(t, s,
		"a,1,x,surplus,\"more\nlines\"\nb\n", "a|1|x; b|NULL|NULL",
		"name,count,note\na,1,x", "a|1|x; Coercion error",
		",,\nnull,null, x ", "|NULL|; null|NULL| x ",
		"\ufeffa, 1 ,x\r\n\r\nb,2,y\r", "a|1|x; b|2|y",
		"\"a,\"\"b\"\"\nc\",\"1\", \"x,y\" \n", "a,\"b\"\nc|1|x,y",
		"a,1,x\r  \rb,2,y", "a|1|x; b|2|y",
		`"GET /" 200,1,5" disk`, `"GET /" 200|1|5" disk`,
		"\"open,1,x\nb,2,y", `"open|1|x; b|2|y`,
		"\xff\xfea\x00", "Parse error")
	for _, tt := range [][3]string{
		{"|", ",", "a,1,x|b,2,y|"},
		{"<EOR>", "<>", "a<>1<>x<EOR>b<>2<>y"},
		{"||", "|", "a|1|x||b|2|y"},
		{"|", "||", "a||1||x|b||2||y"},
		{`\n`, `\t`, "a\t1\tx\nb\t2\ty"},
		{"\r\n", " ", "a 1 \"x\"\r\nb 2 y\n"},
	} {
		s.RowDelimiter, s.ColumnDelimiter = tt[0], tt[1]
		checkRecords(t, s, tt[2], "a|1|x; b|2|y")
	}
}

func TestErrorMessages(t *testing.T) {
	d := newDecoder(t, schemaOf(JSON, "INT", "TIMESTAMP"))
	for record, want := range map[string]string{
		"{}\n" + `{"a":"x7"}`: `line 2: column "a": cannot convert "x7" to INTEGER`,
		`{"b":17}`:            "declare the column as BIGINT and use TO_TIMESTAMP",
		`{"a":1 "b":2}`:       `invalid JSON at byte 8: expected ',' or '}', found "\"b\":2}"`,
		"\x1f\x8b\x08":        "compressed with gzip",
		`{"a":"` + strings.Repeat("x", 9999) + `"}`: `xx"... to INTEGER`,
		strings.Repeat(`{"a":[]}`, MaxErrors+5):     "(and 5 more rejected rows)",
		strings.Repeat(`{"z":`, 100_000):            "at most 128 levels of nesting",
	} {
		if _, errs := d.Decode(nil, []byte(record)); len(errs) == 0 || len(errs) > MaxErrors || !strings.Contains(errs[len(errs)-1].Message, want) {
			t.Errorf("%.40q: got %v, want %q", record, errs, want)
		}
	}
}

func TestInvalidSchemas(t *testing.T) {
	for want, s := range map[string]Schema{
		"use JSON or CSV":   schemaOf("XML", "INT"),
		"use UTF-8":         {Format: CSV, Encoding: "latin1"},
		"has 0 columns":     schemaOf(CSV),
		"has 1001 columns":  schemaOf(CSV, slices.Repeat([]string{"INT"}, MaxColumns+1)...),
		"has no name":       {Format: CSV, Columns: []Column{{Type: "INT"}}},
		"two columns named": {Format: CSV, Columns: slices.Repeat([]Column{{Name: "a", Type: "INT"}}, 2)},
		`type "BLOB"`:       schemaOf(CSV, "BLOB"),
		`type "INTERVAL`:    {Format: CSV, Columns: []Column{{Name: "a", Type: "INTERVAL DAY"}}},
		"steps in total":    schemaOf(JSON, slices.Repeat([]string{"INT $" + strings.Repeat(".a", 101)}, 100)...),
		"only one array":    schemaOf(JSON, "INT $.a[0:].x", "INT $.b[0:].x"),
	} {
		if _, err := NewDecoder(s, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, path := range []string{"MAPPING-2", "$a", "$.", "$..a", "$.*", "$[", "$[1", "$[-1]", "$[1:]", "$['a'", "$['a'b]", "$.a[0:].b[0:].c", "$" + strings.Repeat(".a", MaxDepth+1)} {
		s := schemaOf(JSON, "INT "+path)
		if _, err := s.Resolve(); err != nil {
			t.Errorf("%s cannot be stored: %v", path, err)
		}
		if _, err := NewDecoder(s, nil); err == nil {
			t.Errorf("%s was accepted", path)
		}
	}
}

func TestLimits(t *testing.T) {
	const tooLarge = "Row too large"
	nested := func(depth int) string {
		return `{"z":` + strings.Repeat("[", depth-1) + strings.Repeat("]", depth-1) + "}"
	}
	repeated := func(column string, n int) Schema { return schemaOf(JSON, slices.Repeat([]string{column}, n)...) }
	long := strings.Repeat("x", value.MaxLength)
	checkRecords(t, schemaOf(JSON, "INT"), nested(MaxDepth), "NULL", nested(MaxDepth+1), "Parse error", strings.Repeat("{}", MaxRows+1), tooLarge, `{"a":1}`, "1")
	checkRecords(t, schemaOf(CSV, "CHAR(65534)"), strings.Repeat("x\n", 600), tooLarge)
	checkRecords(t, schemaOf(JSON, "VARCHAR", "INT $.l[0:].x"), `{"a":"`+long+`","l":[`+strings.Repeat("0,", 600)+`0]}`, tooLarge)
	checkRecords(t, repeated("VARCHAR $.a", 9), `{"a":"`+long+`"}{"a":1}`, "1|1|1|1|1|1|1|1|1; "+tooLarge)
	checkRecords(t, repeated("VARCHAR(1) $", MaxColumns), `{"a":"`+long+`"}`, tooLarge)
	if values, errs := newDecoder(t, schemaOf(CSV, "INT")).Decode(nil, bytes.Repeat([]byte("1\n"), MaxRows)); len(values) != MaxRows {
		t.Errorf("got %d rows and %v at the limit", len(values), errs)
	}
}

func TestDecodeReusesItsBuffer(t *testing.T) {
	d := newDecoder(t, schemaOf(JSON, "DOUBLE", "VARCHAR", "TIMESTAMP"), true, false, true, true)
	record := []byte(`{"a":1.5,"b":"x","c":"2024-03-05 10:17:42","z":[{"y":1}]}`)
	values := slices.Repeat([]value.Value{value.OfInt(9)}, 5)
	if n := testing.AllocsPerRun(100, func() { values, _ = d.Decode(values[:1], record) }); n > 0 {
		t.Errorf("%v allocations for a record", n)
	}
	if len(values) != 5 || values[0].Int() != 9 || values[1].Float() != 1.5 || !values[2].IsNull() || !values[4].IsNull() {
		t.Errorf("got %v", values)
	}
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	fmt.Fprint(w, text)
	w.Close()
	return b.String()
}

func TestDecodeTable(t *testing.T) {
	const text = "k,n\na,1\nb,2\n"
	s := schemaOf(CSV, "VARCHAR", "INT")
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, object := range []string{text, gzipped(text), utf16, strings.ReplaceAll(text, "\n", "\r")} {
		var rejected string
		b := []byte(object)
		rows, err := DecodeTable(s, b, 1000, func(_ *value.RowError, source []byte) { rejected += string(source) }, &value.Losses{})
		clear(b)
		if got := fmt.Sprint(newDecoder(t, s).show(slices.Concat(rows...))); got != "[a|1 b|2]" || rejected != "k,n\n" || err != nil {
			t.Errorf("%q: got %s, rejected %q, error %v", object, got, rejected, err)
		}
	}
	for _, object := range []string{strings.Repeat("a,1\n", 100), gzipped(strings.Repeat("\n", 9999)), gzipped(text)[:20]} {
		if rows, err := DecodeTable(s, []byte(object), 1000, nil, &value.Losses{}); err == nil {
			t.Errorf("%.20q gave %d rows, want an error", object, len(rows))
		}
	}
	if rows, err := DecodeTable(s, bytes.Repeat([]byte("a\n"), MaxRows+1), 1<<30, nil, &value.Losses{}); len(rows) != MaxRows+1 {
		t.Errorf("a table is not limited like a record, but got %d rows and %v", len(rows), err)
	}
}
