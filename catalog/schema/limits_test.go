package schema

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/valyala/fastjson"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// refused tells whether an error has the words, and whether it took less memory than most to find out.
func refused(t *testing.T, most uint64, words string, do func() error) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := do()
	runtime.ReadMemStats(&after)
	if err == nil || !strings.Contains(err.Error(), words) || len(err.Error()) > 2500 {
		t.Errorf("%.500v, want %s", err, words)
	}
	if took := after.TotalAlloc - before.TotalAlloc; took > most {
		t.Errorf("%s: it takes %d MiB, want %d", words, took>>20, most>>20)
	}
}

// doubling has definitions each of which has the one before it twice.
func doubling(levels int) string {
	all := []string{`"d0": {"type": "string"}`}
	for i := range levels {
		all = append(all, fmt.Sprintf(`"d%d": {"type": "object", "properties": {"l": {"$ref": "#/definitions/d%d"}, "r": {"$ref": "#/definitions/d%[2]d"}}}`, i+1, i))
	}
	return fmt.Sprintf(`{"$ref": "#/definitions/d%d", "definitions": {%s}}`, levels, strings.Join(all, ", "))
}

func TestColumnsAreBounded(t *testing.T) {
	for definition, words := range map[string]string{
		`{"type": "object", "properties": {"l": {"$ref": "#"}, "r": {"$ref": "#"}}}`: "is recursive",
		doubling(30): "more than 10000 columns",
	} {
		c := &columns{root: fastjson.MustParse(definition)}
		if _, err := c.row(); err == nil || !strings.Contains(err.Error(), words) || c.types > maxTypes+1 {
			t.Errorf("%d types, %v, want %s", c.types, err, words)
		}
	}
	records := []string{`{"name": "f0", "type": {"type": "record", "name": "r0", "fields": [{"name": "a", "type": "int"}]}}`}
	for i := range 13 {
		records = append(records, fmt.Sprintf(`{"name": "f%d", "type": {"type": "record", "name": "r%[1]d", "fields": [{"name": "a", "type": "r%d"}, {"name": "b", "type": "r%[2]d"}]}}`, i+1, i))
	}
	if _, err := must(t, Avro, `{"type": "record", "name": "r", "fields": [`+strings.Join(records, ", ")+`]}`).Columns(); err == nil || !strings.Contains(err.Error(), "more than 10000 columns") {
		t.Error(err)
	}
}

func TestRecordsAreBounded(t *testing.T) {
	testenv.IntegrationOnly(t)
	const list = `{"type": "object", "properties": {"tags": {"type": "array", "items": {"type": "string"}}}}`
	zeros := func(n int) []byte { return []byte(`{"tags":[` + strings.Repeat("0,", n-1) + `0]}`) }
	for _, c := range []struct {
		definition string
		record     []byte
		mib        uint64
		words      string
	}{
		{list, zeros(8 << 20), 1, "more than 100000 values"},
		{list, zeros(90_000), 100, "the record does not match the schema"}, // nobody collects 90,000 reasons
		{list, zeros(100), 1, "at '/tags/0': got number, want string"},
		{`{}`, []byte(strings.Repeat("[", 9000) + strings.Repeat("]", 9000)), 1, "more than 64 levels deep"},
		{`{"items": {"anyOf": [` + strings.Repeat(`{"type": "string"}, `, 2000) + `false]}}`, zeros(90_000)[8 : 8+2*90_000+1], 1000, "too many steps"},
		{`{"pattern": "^(a|b|ab){500}$"}`, []byte(`"` + strings.Repeat("ab", 1<<20) + `"`), 20, "too many steps"},
		{`{"uniqueItems": true, "allOf": [` + strings.Repeat(`{"uniqueItems": true}, `, 1000) + `true]}`, zeros(50_000)[8 : 8+2*50_000+1], 100, "does not match the schema"},
	} {
		s := must(t, JSON, c.definition)
		refused(t, c.mib<<20, c.words, func() error { _, err := s.Row(c.record); return err })
	}
	s := must(t, Avro, `{"type": "record", "name": "r", "fields": [{"name": "a", "type": {"type": "array", "items": {"type": "record", "name": "s", "fields": [{"name": "b", "type": "boolean"}]}}}]}`)
	many := append(append(binary.AppendVarint(nil, 1<<20), make([]byte, 1<<20)...), 0)
	refused(t, 1<<20, "more than 100000 values", func() error { _, err := s.Row(many); return err })
}

func TestDefinitionsAreBounded(t *testing.T) {
	var patterns, chain []string
	for i := range 50 {
		patterns = append(patterns, fmt.Sprintf(`"p%d": {"pattern": "(%s){1000}"}`, i, strings.Repeat("a", 3000+i)))
	}
	for i := range 2000 {
		chain = append(chain, fmt.Sprintf(`"d%d": {"allOf": [{"$ref": "#/definitions/d%d"}]}`, i, i+1))
	}
	for _, c := range []struct{ definition, words string }{
		{`{"properties": {` + strings.Join(patterns, ", ") + `}}`, "definition's patterns are too large"},
		{`{"pattern": "` + strings.Repeat(`\\pL`, 20_000) + `"}`, "longer than 4000 bytes"},
		{`{"$ref": "#/definitions/d0", "definitions": {` + strings.Join(chain, ", ") + `, "d2000": {"properties": {"a": {"$ref": "#"}}}}}`, "more than 50 references"},
		{`{"allOf": [{"anyOf": [{"$ref": "#"}]}]}`, "reference cycle"},
		{strings.Repeat(`{"not": `, 9000) + `{}` + strings.Repeat("}", 9000), "levels deep"},
		{`{"enum": [0` + strings.Repeat(",0", 50_000) + `]}`, "more than 10000 values"},
		{`{"$schema": "https://json-schema.org/draft/2020-12/schema", "$dynamicRef": "#"}`, "not supported"},
	} {
		refused(t, 100<<20, c.words, func() error { _, err := Parse(JSON, c.definition); return err })
	}
}

// Schemas that contain themselves are compared, each pair once.
func TestComparisonIsBounded(t *testing.T) {
	recursive := func(words string) string {
		var all []string
		for i := range 10 {
			all = append(all, fmt.Sprintf(`"p%d": {"$ref": "#"}`, i))
		}
		return `{` + words + `, "properties": {` + strings.Join(all, ", ") + `}}`
	}
	for _, c := range []struct{ older, newer, words string }{
		{recursive(`"description": "a"`), recursive(`"description": "b"`), ""},
		{recursive(`"minProperties": 1`), recursive(`"minProperties": 2`), "minProperties"},
		{doubling(40), strings.Replace(doubling(40), `"string"`, `["string", "null"]`, 1), ""},
		{doubling(40), strings.Replace(doubling(40), `"string"`, `"integer"`, 1), "type string"},
	} {
		older, newer := must(t, JSON, c.older).(*jsonSchema), must(t, JSON, c.newer).(*jsonSchema)
		compared := comparing(older, newer)
		err := compared.reads(older.document, newer.document, 0)
		if (err == nil) != (c.words == "") || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%.200s after %.200s: %v, want %q", c.newer, c.older, err, c.words)
		}
		if steps := maxComparison - compared.work.left; steps > 3000 {
			t.Errorf("%.200s: %d steps", c.newer, steps)
		}
	}
	older, newer := must(t, JSON, `{"items": {"items": {}}}`).(*jsonSchema), must(t, JSON, `{"items": {"items": {"type": "string"}}}`).(*jsonSchema)
	compared := comparing(older, newer)
	compared.work.left = 4
	if err := compared.reads(older.document, newer.document, 0); !errors.Is(err, errIncomparable) {
		t.Errorf("without steps: %v", err)
	}
}

// What is not known to be compatible is not.
func TestReferencesAreCompared(t *testing.T) {
	const at2020 = `"$schema": "https://json-schema.org/draft/2020-12/schema", `
	to := func(ref, kind string) string {
		return `{"properties": {"a": {"$ref": "` + ref + `"}}, "definitions": {"d": {"$id": "#foo", "type": "` + kind + `"}}}`
	}
	for _, c := range []struct{ older, newer, words string }{
		{to("#foo", "string"), to("#foo", "integer"), "cannot be compared"},
		{to("definition#/definitions/d", "string"), to("definition#/definitions/d", "integer"), "cannot be compared"},
		{to("#foo", "string"), to("#foo", "string"), ""},
		{`{` + at2020 + `"properties": {"a": {"$ref": "#/$defs/d"}}, "$defs": {"d": {}}}`, `{` + at2020 + `"properties": {"a": {"$ref": "#/$defs/d", "type": "string"}}, "$defs": {"d": {}}}`, "next to a $ref"},
		{`{"not": {"$ref": "#/properties/a"}, "properties": {"a": {"type": "string"}}}`, `{"not": {"$ref": "#/properties/a"}, "properties": {"a": {}}}`, "not refers"},
		{`{"items": [{}], "pattern": "a"}`, `{"items": [{}], "pattern": "b"}`, "pattern"},
		{`{"items": [{}]}`, `{` + at2020 + `"items": {}}`, "$schema"},
		{`{"patternProperties": {"^x": {}}, "additionalProperties": false}`, `{"additionalProperties": {"type": "string"}}`, "patternProperties has changed"},
		{`{"patternProperties": {"^x": {}}, "additionalProperties": false}`, `{"patternProperties": {"^x": {}}, "additionalProperties": false, "properties": {"x1": {"type": "string"}}}`, "property x1"},
		{`{` + at2020 + `"properties": {"a": {}, "b": {}}, "unevaluatedProperties": false}`, `{` + at2020 + `"properties": {"a": {}}, "unevaluatedProperties": false}`, "unevaluatedProperties"},
		{`{"type": "object"}`, `{"$schema": "http://json-schema.org/draft-07/schema#", "type": "object"}`, ""},
	} {
		err := must(t, JSON, c.newer).Reads(must(t, JSON, c.older))
		if (err == nil) != (c.words == "") || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s after %s: %v, want %q", c.newer, c.older, err, c.words)
		}
	}
}

func TestNumbersThatJSONLacks(t *testing.T) {
	const definition = `{"type": "record", "name": "r", "fields": [{"name": "a", "type": "double"}, {"name": "b", "type": "float"}, {"name": "c", "type": "float"}]}`
	record, err := avro.MustParse(definition).Encode(map[string]any{"a": math.NaN(), "b": float32(math.Inf(-1)), "c": float32(0.1)})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := must(t, Avro, definition).Row(record); err != nil || string(got) != `{"a":"NaN","b":"-Inf","c":0.1}` {
		t.Errorf("%s, %v", got, err)
	}
}
