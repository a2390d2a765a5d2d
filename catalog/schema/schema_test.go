package schema

import (
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

func must(t *testing.T, f Format, definition string) Schema {
	t.Helper()
	s, err := Parse(f, definition)
	if err != nil {
		t.Fatalf("%s: %v", definition, err)
	}
	return s
}

// words writes a type as Hive does, as far as it is needed here.
func words(t *hive.Type) string {
	switch t.Kind {
	case hive.Struct:
		var fields []string
		for _, f := range t.Fields {
			fields = append(fields, f.Name+" "+words(f.Type))
		}
		return "(" + strings.Join(fields, ", ") + ")"
	case hive.Array:
		return "[" + words(t.Element) + "]"
	case hive.Map:
		return "{" + words(t.Element) + "}"
	case hive.Decimal:
		return "decimal"
	}
	return map[hive.Kind]string{
		hive.Boolean: "boolean", hive.Int: "int", hive.BigInt: "bigint", hive.Float: "float", hive.Double: "double", hive.String: "string", hive.Binary: "binary",
		hive.Date: "date", hive.Timestamp: "timestamp",
	}[t.Kind]
}

const order = `{"$schema": "http://json-schema.org/draft-07/schema#", "type": "object", "required": ["id"], "properties": {
	"id": {"type": "integer", "minimum": 1}, "at": {"type": "string", "format": "date-time"}, "day": {"type": ["null", "string"], "format": "date"},
	"price": {"anyOf": [{"type": "null"}, {"type": "number"}]}, "by": {"$ref": "#/definitions/person"}, "tags": {"type": "array", "items": {"type": "string"}},
	"counts": {"type": "object", "additionalProperties": {"type": "integer"}}},
	"definitions": {"person": {"type": "object", "properties": {"name": {"type": "string"}, "new": {"type": "boolean"}}}}}`

func TestColumns(t *testing.T) {
	const avroOrder = `{"type": "record", "name": "order", "fields": [{"name": "id", "type": "long"}, {"name": "at", "type": ["null", {"type": "long", "logicalType": "timestamp-millis"}]},
		{"name": "day", "type": {"type": "int", "logicalType": "date"}}, {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
		{"name": "by", "type": {"type": "record", "name": "person", "fields": [{"name": "name", "type": "string"}]}}, {"name": "for", "type": "person"},
		{"name": "tags", "type": {"type": "array", "items": "string"}}, {"name": "counts", "type": {"type": "map", "values": "int"}}, {"name": "raw", "type": "bytes"}]}`
	for _, c := range []struct {
		format           Format
		definition, want string
	}{
		{JSON, order, "(id bigint, at timestamp, day date, price double, by (name string, new boolean), tags [string], counts {bigint})"},
		{Avro, avroOrder, "(id bigint, at timestamp, day date, price decimal, by (name string), for (name string), tags [string], counts {int}, raw binary)"},
	} {
		if got, err := must(t, c.format, c.definition).Columns(); err != nil || words(got) != c.want {
			t.Errorf("%s: %v, want %s", c.format, err, c.want)
		}
	}
	for definition, words := range map[string]string{
		`{"type": "object"}`:                          "properties",
		`{"type": "string"}`:                          "must describe an object",
		`{"type": "object", "properties": {"a": {}}}`: `"a": a column must have exactly one type`,
		`{"type": "object", "properties": {"a": {"type": ["string", "integer"]}}}`:              "one type",
		`{"type": "object", "properties": {"a": {"type": "array"}}}`:                            "items",
		`{"type": "object", "properties": {"a": {"$ref": "#"}}}`:                                "is recursive",
		`{"type": "record", "name": "r", "fields": [{"name": "a", "type": ["null", "r"]}]}`:     "cannot be a column",
		`{"type": "record", "name": "r", "fields": [{"name": "a", "type": ["int", "string"]}]}`: "one type besides null",
		`"string"`: "must be a record",
	} {
		f := JSON
		if strings.Contains(definition, "record") || strings.HasPrefix(definition, `"`) {
			f = Avro
		}
		if _, err := must(t, f, definition).Columns(); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v, want %s", definition, err, words)
		}
	}
}

func TestParseFaults(t *testing.T) {
	for _, c := range []struct {
		format            Format
		definition, words string
	}{
		{JSON, `{`, "not valid JSON"},
		{JSON, `[]`, "not a JSON object"},
		{JSON, `{"type": "text"}`, "type"},
		{JSON, `{"$ref": "file:///etc/passwd"}`, "outside the definition"},
		{JSON, `{"$schema": "http://example.com/mine"}`, "outside the definition"},
		{Avro, `{"type": "record", "name": "r"}`, "fields"},
		{"PROTOBUF", `syntax = "proto3";`, "PROTOBUF is not supported"},
	} {
		if _, err := Parse(c.format, c.definition); err == nil || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: %v, want %s", c.definition, err, c.words)
		}
	}
}

func TestRows(t *testing.T) {
	s := must(t, JSON, order)
	if got, err := s.Row([]byte(`{"id": 9007199254740993}`)); err != nil || string(got) != `{"id": 9007199254740993}` {
		t.Errorf("%s, %v", got, err)
	}
	for record, words := range map[string]string{`{"id": 0}`: "/id", `{}`: "id", `{"id": "1"}`: "integer", `{"id": 1`: "not valid JSON", `{"id": 1e999999}`: "not valid JSON", `{"id": 1, "price": "x"}`: "want number"} {
		if _, err := s.Row([]byte(record)); err == nil || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v, want %s", record, err, words)
		}
	}

	const definition = `{"type": "record", "name": "r", "fields": [{"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}}, {"name": "raw", "type": ["null", "bytes"]},
		{"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}, {"name": "day", "type": {"type": "int", "logicalType": "date"}},
		{"name": "all", "type": {"type": "array", "items": {"type": "map", "values": "long"}}}]}`
	at := time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC)
	record, err := avro.MustParse(definition).Encode(map[string]any{
		"at": at, "raw": []byte{0, 255}, "price": json.Number("12.5"), "day": at.Truncate(24 * time.Hour), "all": []any{map[string]any{"a": int64(1)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s = must(t, Avro, definition)
	const want = `{"all":[{"a":1}],"at":"2026-01-02T03:04:05.678Z","day":"2026-01-02","price":12.50,"raw":"AP8="}`
	if got, err := s.Row(record); err != nil || string(got) != want {
		t.Errorf("%s, %v, want %s", got, err, want)
	}
	for _, wrong := range [][]byte{nil, record[:len(record)-1], append(record, 0)} {
		if _, err := s.Row(wrong); err == nil {
			t.Errorf("%x is taken", wrong)
		}
	}
}

// A schema that doubles its work with each level must not keep anybody busy for long, nor may a list
// of things that take no bytes.
func TestBombs(t *testing.T) {
	s := must(t, JSON, `{"type": "object", "properties": {"a": {"allOf": [{"$ref": "#"}, {"$ref": "#"}]}}}`)
	deep := strings.Repeat(`{"a":`, 60) + "{}" + strings.Repeat("}", 60)
	if _, err := s.Row([]byte(deep)); err == nil || !strings.Contains(err.Error(), "too many steps") {
		t.Error(err)
	}
	if _, err := s.Row([]byte(`{"a":{"a":{}}}`)); err != nil {
		t.Error(err)
	}
	s, err := Parse(Avro, `{"type": "record", "name": "r", "fields": [{"name": "a", "type": {"type": "array", "items": {"type": "fixed", "name": "f", "size": 0}}}]}`)
	if err != nil {
		return // no type takes no bytes, then
	}
	if _, err := s.Row(append(binary.AppendVarint(nil, 1<<40), 0)); err == nil {
		t.Error("a list has 2^40 elements")
	}
}

func TestReads(t *testing.T) {
	object := func(rest string) string { return `{"type": "object", ` + rest + `}` }
	for _, c := range []struct{ older, newer, words string }{
		{order, order, ""},
		{object(`"properties": {"a": {"type": "integer"}}`), object(`"properties": {"a": {"type": "number"}, "b": {"type": "string"}}`), ""},
		{object(`"properties": {"a": {"type": "number"}}`), object(`"properties": {"a": {"type": "integer"}}`), "property a: type number"},
		{object(`"properties": {"a": {"type": "string"}}`), object(`"properties": {"a": {"type": "string"}}, "required": ["a"]`), "a has become required"},
		{object(`"required": ["a"]`), object(`"required": []`), ""},
		{object(`"properties": {"a": {"type": "string"}}`), object(`"properties": {}`), ""},
		{object(`"properties": {"a": {}}, "additionalProperties": false`), object(`"additionalProperties": false`), "removed property a"},
		{object(`"properties": {"a": {}}`), object(`"properties": {"a": {}}, "additionalProperties": false`), "additionalProperties"},
		{`{"enum": [1, 2]}`, `{"enum": [1, 2, 3]}`, ""},
		{`{"enum": [1, 2]}`, `{"const": 1}`, "value 2"},
		{`{"maximum": 5}`, `{"maximum": 6}`, ""},
		{`{"maximum": 5}`, `{"maximum": 4}`, "maximum accepts fewer values"},
		{`{}`, `{"minLength": 4}`, "minLength accepts fewer values"},
		{`{"items": {"type": "string"}}`, `{"items": {"type": "boolean"}}`, "items: type string"},
		{`{"pattern": "a"}`, `{"pattern": "b"}`, "pattern has changed"},
		{`{"pattern": "a"}`, `{}`, ""},
		{`{"$ref": "#/definitions/a", "definitions": {"a": {"type": "string"}}}`, `{"$ref": "#/definitions/a", "definitions": {"a": {"type": "integer"}}}`, "type string"},
		{`{"not": {"$ref": "#/definitions/a"}, "definitions": {"a": {"type": "string"}}}`, `{"not": {"$ref": "#/definitions/a"}, "definitions": {"a": {"type": "integer"}}}`, "not refers"},
	} {
		err := must(t, JSON, c.newer).Reads(must(t, JSON, c.older))
		if (err == nil) != (c.words == "") || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s after %s: %v, want %q", c.newer, c.older, err, c.words)
		}
	}
	older, newer := `{"type": "record", "name": "r", "fields": [{"name": "a", "type": "int"}]}`, `{"type": "record", "name": "r", "fields": [{"name": "a", "type": "int"}, {"name": "b", "type": "int"}]}`
	if err := must(t, Avro, newer).Reads(must(t, Avro, older)); err == nil {
		t.Error("a field without a default is compatible")
	}
	if err := must(t, Avro, older).Reads(must(t, Avro, newer)); err != nil {
		t.Error(err)
	}
}
