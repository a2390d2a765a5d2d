package icebergmeta

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

const maxSchemaBytes = 1 << 20

// Schema returns the current schema as JSON and as a struct type.
func (m *Metadata) Schema() (json.RawMessage, *hive.Type, error) {
	for _, text := range m.Schemas {
		if len(text) > maxSchemaBytes {
			return nil, nil, fmt.Errorf("a schema of the table is larger than %d MiB", maxSchemaBytes>>20)
		}
		var schema struct {
			ID *int `json:"schema-id"`
			structType
		}
		if err := json.Unmarshal(text, &schema); err != nil {
			return nil, nil, fmt.Errorf("read the table's schema: %w", err)
		}
		if schema.ID != nil && *schema.ID == m.SchemaID {
			columns, err := schema.hive(0)
			return text, columns, err
		}
	}
	return nil, nil, fmt.Errorf("the table has no schema %d", m.SchemaID)
}

// structType is a struct in a schema, as it is in JSON.
type structType struct {
	Fields []struct {
		ID       int             `json:"id"`
		Name     string          `json:"name"`
		Required bool            `json:"required"`
		Type     json.RawMessage `json:"type"`
	} `json:"fields"`
}

const maxDepth = 32

func (s *structType) hive(depth int) (*hive.Type, error) {
	if len(s.Fields) == 0 {
		return nil, errors.New("the table or struct has no columns")
	}
	t := &hive.Type{Kind: hive.Struct}
	for _, f := range s.Fields {
		inner, err := typeOf(f.Type, depth+1)
		if err != nil {
			return nil, fmt.Errorf("column %.100q: %w", f.Name, err)
		}
		t.Fields = append(t.Fields, hive.Field{Name: f.Name, Type: inner, ID: f.ID, Required: f.Required})
	}
	return t, nil
}

// typeOf is a type in the words of package hive.
func typeOf(text json.RawMessage, depth int) (*hive.Type, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("nested more than %d levels deep", maxDepth)
	}
	var word string
	if json.Unmarshal(text, &word) == nil {
		return simpleType(word)
	}
	var said struct {
		Type string `json:"type"`
		structType
		ElementID       int             `json:"element-id"`
		Element         json.RawMessage `json:"element"`
		ElementRequired bool            `json:"element-required"`
		KeyID           int             `json:"key-id"`
		Key             json.RawMessage `json:"key"`
		ValueID         int             `json:"value-id"`
		Value           json.RawMessage `json:"value"`
		ValueRequired   bool            `json:"value-required"`
	}
	if err := json.Unmarshal(text, &said); err != nil {
		return nil, err
	}
	var err error
	switch said.Type {
	case "struct":
		return said.hive(depth)
	case "list":
		t := &hive.Type{Kind: hive.Array, ElementID: said.ElementID, ElementRequired: said.ElementRequired}
		t.Element, err = typeOf(said.Element, depth+1)
		return t, err
	case "map":
		t := &hive.Type{Kind: hive.Map, KeyID: said.KeyID, ElementID: said.ValueID, ElementRequired: said.ValueRequired}
		if t.Key, err = typeOf(said.Key, depth+1); err == nil {
			t.Element, err = typeOf(said.Value, depth+1)
		}
		if err == nil && t.Key.Kind >= hive.Array {
			err = errors.New("a map key cannot be a list, map or struct")
		}
		return t, err
	}
	return nil, fmt.Errorf("type %.50q is not supported", said.Type)
}

var simple = map[string]hive.Type{
	"boolean": {Kind: hive.Boolean}, "int": {Kind: hive.Int}, "long": {Kind: hive.BigInt}, "float": {Kind: hive.Float}, "double": {Kind: hive.Double},
	"date": {Kind: hive.Date}, "timestamp": {Kind: hive.Timestamp, Zoneless: true}, "timestamptz": {Kind: hive.Timestamp}, "string": {Kind: hive.String},
	"binary": {Kind: hive.Binary},
}

func simpleType(word string) (*hive.Type, error) {
	if t, ok := simple[word]; ok {
		return &t, nil
	}
	if inner, ok := strings.CutPrefix(strings.ReplaceAll(word, " ", ""), "decimal("); ok {
		precision, scale, _ := strings.Cut(strings.TrimSuffix(inner, ")"), ",")
		p, err := strconv.Atoi(precision)
		s, err2 := strconv.Atoi(scale)
		if err == nil && err2 == nil && p >= 1 && p <= 38 && s >= 0 && s <= p {
			return &hive.Type{Kind: hive.Decimal, Precision: p, Scale: s}, nil
		}
	}
	return nil, fmt.Errorf("type %.50q is not supported", word)
}

// Describe returns the schema for a struct type. It numbers the fields after *ids, which it advances.
func Describe(t *hive.Type, ids *int) (map[string]any, error) {
	fields := make([]map[string]any, len(t.Fields))
	for i, f := range t.Fields { // the fields of one level have consecutive IDs
		*ids++
		fields[i] = map[string]any{"id": *ids, "name": f.Name, "required": f.Required}
	}
	for i, f := range t.Fields {
		var err error
		if fields[i]["type"], err = wordOf(f.Type, ids); err != nil {
			return nil, fmt.Errorf("column %.100q: %w", f.Name, err)
		}
	}
	return map[string]any{"type": "struct", "fields": fields}, nil
}

// wordOf is typeOf the other way round.
func wordOf(t *hive.Type, ids *int) (any, error) {
	next := func() int { *ids++; return *ids }
	switch t.Kind {
	case hive.Struct:
		return Describe(t, ids)
	case hive.Array:
		out := map[string]any{"type": "list", "element-id": next(), "element-required": t.ElementRequired}
		var err error
		out["element"], err = wordOf(t.Element, ids)
		return out, err
	case hive.Map:
		out := map[string]any{"type": "map", "key-id": next(), "value-id": next(), "value-required": t.ElementRequired}
		var err error
		if out["key"], err = wordOf(t.Key, ids); err == nil {
			out["value"], err = wordOf(t.Element, ids)
		}
		return out, err
	case hive.Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale), nil
	}
	for word, known := range simple {
		if known.Kind == t.Kind && known.Zoneless == t.Zoneless {
			return word, nil
		}
	}
	return nil, fmt.Errorf("the column's type has no Iceberg equivalent")
}
