package hive

import (
	"fmt"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for _, text := range []string{
		"int", "decimal(38,10)", "DECIMAL( 5 )", "varchar(10)", "array<string>", "map<string,array<int>>", "struct<a:int,b:struct<c:decimal(4,2),d:char(1)>>",
	} {
		if _, err := Parse(text); err != nil {
			t.Error(err)
		}
	}
	for _, text := range []string{
		"", "integers", "decimal(39)", "decimal(5,6)", "varchar", "char(0)", "array", "array<>", "array<int", "array<int>>", "map<int>", "map<array<int>,int>", "struct<>",
		"struct<a>", "struct<a:int,>", "int)", strings.Repeat("array<", 100) + "int" + strings.Repeat(">", 100),
	} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}

func tableOf(t *testing.T, kind string, how Reading) *Table {
	t.Helper()
	column, err := Parse(kind)
	if err != nil {
		t.Fatal(err)
	}
	table, err := NewTable(&Type{Kind: Struct, Fields: []Field{{Name: "c", Type: column}, {Name: "other", Type: column}}}, how)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestValues(t *testing.T) {
	for _, c := range []struct{ kind, json, want string }{
		{"int", `7`, "7"},
		{"int", `"7"`, "7"},
		{"int", `7.0`, "7"},
		{"int", `1e3`, "1000"},
		{"int", `7.5`, "error"},
		{"int", `2147483648`, "error"},
		{"int", `true`, "error"},
		{"int", `null`, "<nil>"},
		{"tinyint", `128`, "error"},
		{"bigint", `9223372036854775807`, "9223372036854775807"},
		{"bigint", `9223372036854775808`, "error"},
		{"bigint", `1e400`, "error"},
		{"bigint", `9007199254740993.0`, "9007199254740993"},
		{"int", `-2147483648.0`, "-2147483648"},
		{"decimal(5,2)", `"0x1p-9999999"`, "error"},
		{"double", `1.5`, "1.5"},
		{"double", `"x"`, "error"},
		{"double", `true`, "error"},
		{"float", `1e300`, "error"},
		{"boolean", `true`, "true"},
		{"boolean", `"FALSE"`, "false"},
		{"boolean", `1`, "error"},
		{"decimal(5,2)", `123.455`, "error"},
		{"decimal(5,2)", `123.4500`, "12345"},
		{"decimal(5,2)", `0.30000000000000004`, "30"},
		{"decimal(10,2)", `19.9`, "1990"},
		{"decimal(10,2)", `1e2`, "10000"},
		{"decimal(10,2)", `0.010000000000001563`, "1"},  // 20 - 19.99
		{"decimal(10,2)", `99.9999999999986`, "10000"},  // 0.1 added a thousand times
		{"decimal(10,2)", `5.551115123125783e-17`, "0"}, // 0.1 + 0.2 - 0.3
		{"decimal(10,2)", `19.89999999999999857891452847979962825775146484375`, "1990"}, // Python's Decimal(19.9)
		{"decimal(20,2)", `123456789012.30002`, "12345678901230"},
		{"decimal(20,2)", `12345678901234.567`, "error"},
		{"decimal(20,0)", `1234567890123456.7`, "error"},
		{"decimal(10,2)", `0.3333333333333333`, "error"},
		{"decimal(10,2)", `1.000000001`, "error"},
		{"decimal(5,2)", `1e-20`, "error"},
		{"decimal(38,2)", `1234567890123456.789`, "error"},
		{"decimal", `0.99`, "error"},
		{"decimal(5,2)", `-19.989999999999998`, "-1999"},
		{"decimal(5,2)", `1000`, "error"},
		{"decimal(5,2)", `1e999999999`, "error"},
		{"decimal(5,2)", `"1/3"`, "error"},
		{"decimal(38,0)", `99999999999999999999999999999999999999`, "99999999999999999999999999999999999999"},
		{"string", `"é\n"`, "é\n"},
		{"string", `5`, "5"},
		{"string", `{"a":1}`, "error"},
		{"varchar(2)", `"漢字かな"`, "error"},
		{"varchar(2)", `"漢字"`, "漢字"},
		{"char(3)", `"漢字    "`, "漢字 "},
		{"date", `"2026-01-02"`, "20455"},
		{"date", `"1969-12-31"`, "-1"},
		{"date", `"soon"`, "error"},
		{"timestamp", `"2026-01-02T03:04:05.678Z"`, "1767323045678000"},
		{"timestamp", `"2026-1-2 03:04:05"`, "1767323045000000"},
		{"timestamp", `1767323045`, "1767323045000000"},
		{"timestamp", `1767323045678`, "1767323045678000"},
		{"timestamp", `1767323045.5`, "1767323045500000"},
		{"timestamp", `1767323045678901`, "1767323045678901"},
		{"timestamp", `"then"`, "error"},
		{"timestamp", `1e300`, "error"},
		{"array<int>", `[1,null,3]`, "[1 <nil> 3]"},
		{"array<int>", `1`, "error"},
		{"array<int>", `["x"]`, "error"},
		{"map<int,string>", `{"1":"a"}`, "[1 a]"},
		{"map<int,string>", `{"x":"a"}`, "error"},
		{"struct<a:int,b:string>", `{"B":"x","z":[]}`, "[<nil> x]"},
		{"struct<a:int>", `[]`, "error"},
	} {
		rows, err := tableOf(t, c.kind, Reading{}).Rows([]byte(`{"C":` + c.json + `}`))
		got := "error"
		if err == nil {
			got = fmt.Sprint(rows[0][0])
		}
		if got != c.want {
			t.Errorf("%s %s: %s, %v, want %s", c.kind, c.json, got, err, c.want)
		}
	}
}

func TestTimesThatORCCannotRepresent(t *testing.T) {
	for second, fits := range map[string]bool{"58.999": true, "59": true, "59.0009": true, "59.001": false, "59.999999": false} {
		if _, err := tableOf(t, "timestamp", Reading{ORC: true}).Rows([]byte(`{"c":"1969-12-31T23:59:` + second + `Z"}`)); (err == nil) != fits {
			t.Errorf("second %s: %v", second, err)
		}
	}
}

func TestRows(t *testing.T) {
	rows, err := tableOf(t, "int", Reading{}).Rows([]byte(`{"c":1}{"other":2}` + "\n" + `{}`))
	if err != nil || fmt.Sprint(rows) != "[[1 <nil>] [<nil> 2] [<nil> <nil>]]" {
		t.Errorf("%v, %v", rows, err)
	}
	if _, err := tableOf(t, "int", Reading{}).Rows([]byte("\uFEFF{}")); err != nil {
		t.Errorf("after a byte-order mark: %v", err)
	}
	for _, bad := range []string{"", " ", "[]", `{"c":1}x`, `{"c":1`, "\xff", `"text"`} {
		if rows, err := tableOf(t, "int", Reading{}).Rows([]byte(bad)); err == nil {
			t.Errorf("%q is %v", bad, rows)
		}
	}
}

func TestReading(t *testing.T) {
	for _, c := range []struct {
		how        Reading
		json, want string
	}{
		{Reading{CaseSensitive: true}, `{"C":"1","c":"2"}`, "[2 <nil>]"},
		{Reading{Keys: map[string]string{"c": "ts"}}, `{"ts":"1","c":"2"}`, "[1 <nil>]"},
		{Reading{LooseStringify: true}, `{"c":{"a":[1,2]}}`, `[{"a":[1,2]} <nil>]`},
	} {
		rows, err := tableOf(t, "string", c.how).Rows([]byte(c.json))
		if err != nil || fmt.Sprint(rows[0]) != c.want {
			t.Errorf("%s: %v, %v, want %s", c.json, rows, err, c.want)
		}
	}
	for format, text := range map[string]string{"yyyy/MM/dd'T'HH:mm:ss.SSS": `"2026/01/02T03:04:05.678"`, "millis": "1767323045678", "dd MMM yyyy, HH:mm": `"02 Jan 2026, 03:04"`} {
		rows, err := tableOf(t, "timestamp", Reading{TimeFormats: []string{format}}).Rows([]byte(`{"c":` + text + `}`))
		if err != nil || !strings.HasPrefix(fmt.Sprint(rows[0][0]), "17673230") && !strings.HasPrefix(fmt.Sprint(rows[0][0]), "17673229") {
			t.Errorf("%s as %s: %v, %v", text, format, rows, err)
		}
	}
	for _, bad := range []string{"yyyy QQ", "yyyy zzzz"} {
		if _, err := NewTable(&Type{Kind: Struct}, Reading{TimeFormats: []string{bad}}); err == nil {
			t.Errorf("the format %q is taken", bad)
		}
	}
}

func FuzzRows(f *testing.F) {
	f.Add([]byte(`{"c":{"a":[1.5e3],"m":{"2026-01-02":"x"}}}`))
	column, err := Parse("struct<a:array<decimal(9,3)>,m:map<date,timestamp>,s:string>")
	if err != nil {
		f.Fatal(err)
	}
	table, err := NewTable(&Type{Kind: Struct, Fields: []Field{{Name: "c", Type: column}}}, Reading{LooseStringify: true, OpenX: true, TimeFormats: []string{"yyyyMMddZZZ", "millis"}})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		rows, err := table.Rows(data)
		for _, row := range rows {
			if err == nil && len(row) != 1 {
				t.Errorf("%q has %d columns", data, len(row))
			}
		}
	})
}

// Other formats of tables know values that must be there, and binary ones in base64.
func TestRequired(t *testing.T) {
	list := &Type{Kind: Array, Element: &Type{Kind: Int}, ElementRequired: true}
	columns := &Type{Kind: Struct, Fields: []Field{{Name: "id", Type: &Type{Kind: Int}, Required: true}, {Name: "b", Type: &Type{Kind: Binary}}, {Name: "l", Type: list}}}
	table, err := NewTable(columns, Reading{Base64: true})
	if err != nil {
		t.Fatal(err)
	}
	for text, good := range map[string]bool{
		`{"id":1,"b":"AAH/","l":[1]}`: true, `{}`: false, `{"id":null}`: false, `{"id":1,"l":[null]}`: false, `{"id":1,"b":"no base64"}`: false, `{"id":1,"b":7}`: false,
	} {
		rows, err := table.Rows([]byte(text))
		if (err == nil) != good || good && rows[0][1] != "\x00\x01\xff" {
			t.Errorf("%s: %q, %v", text, rows, err)
		}
	}
}
