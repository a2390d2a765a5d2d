package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"time"

	"github.com/twmb/avro"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

type avroSchema struct {
	parsed *avro.Schema
	root   *avro.SchemaNode // without references, if there are columns
	row    *hive.Type       // nil if there are no columns, for the reason in err
	err    error
}

func parseAvro(definition string) (Schema, error) {
	parsed, err := avro.Parse(definition)
	if err != nil {
		return nil, err
	}
	root := parsed.Root().ExpandReferences()
	s := &avroSchema{parsed: parsed, root: root}
	if root.Type != "record" {
		s.err = fmt.Errorf("the schema's top-level type is %s; it must be a record", root.Type)
		return s, nil
	}
	s.row, s.err = new(types).avro(root, 0)
	return s, nil
}

func (s *avroSchema) Reads(older Schema) error {
	return avro.CheckCompatibility(older.(*avroSchema).parsed, s.parsed)
}

func (s *avroSchema) Columns() (*hive.Type, error) { return s.row, s.err }

func (s *avroSchema) Row(record []byte) ([]byte, error) {
	if s.err != nil {
		return nil, s.err
	}
	// A few bytes can be many values, which take much more memory.
	if _, err := skip(s.root, record, &budget{maxValues}); err != nil {
		return nil, fmt.Errorf("the record does not match the Avro schema: %w", err)
	}
	var v any
	rest, err := s.parsed.Decode(record, &v)
	if err != nil {
		return nil, fmt.Errorf("the record does not match the Avro schema: %w", err)
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("the record has %d extra bytes after the Avro value", len(rest))
	}
	return json.Marshal(plain(s.row, v))
}

// plain is a value as JSON has it, for a column of a type.
func plain(t *hive.Type, v any) any {
	switch v := v.(type) {
	case float64, float32:
		if f := reflect.ValueOf(v).Float(); math.IsNaN(f) || math.IsInf(f, 0) { // JSON has no number for it
			return strconv.FormatFloat(f, 'g', -1, 64)
		}
	case time.Time:
		if t.Kind == hive.Date {
			return v.Format(time.DateOnly)
		}
		return v.Format(time.RFC3339Nano)
	case *big.Rat:
		return json.Number(v.FloatString(t.Scale))
	case [16]byte: // an uuid
		return fmt.Sprintf("%x-%x-%x-%x-%x", v[:4], v[4:6], v[6:8], v[8:10], v[10:])
	case []any:
		for i := range v {
			v[i] = plain(t.Element, v[i])
		}
	case map[string]any:
		if t.Kind == hive.Map {
			for name := range v {
				v[name] = plain(t.Element, v[name])
			}
			return v
		}
		for _, f := range t.Fields {
			v[f.Name] = plain(f.Type, v[f.Name])
		}
	}
	return v
}

var avroTypes = map[string]hive.Kind{
	"boolean": hive.Boolean, "int": hive.Int, "long": hive.BigInt, "float": hive.Float, "double": hive.Double, "bytes": hive.Binary, "string": hive.String,
	"enum": hive.String, "fixed": hive.Binary,
}

func (c *types) avro(n *avro.SchemaNode, depth int) (*hive.Type, error) {
	if err := c.another(depth); err != nil {
		return nil, err
	}
	if n.OkLogicalType() {
		return logicalType(n)
	}
	var err error
	switch n.Type {
	case "record":
		t := &hive.Type{Kind: hive.Struct}
		for i := range n.Fields {
			f := &n.Fields[i]
			inner, err := c.avro(&f.Type, depth+1)
			if err != nil {
				return nil, fmt.Errorf("field %.100q: %w", f.Name, err)
			}
			t.Fields = append(t.Fields, hive.Field{Name: f.Name, Type: inner})
		}
		if len(t.Fields) == 0 {
			return nil, errors.New("an Avro record without fields cannot be a column")
		}
		return t, nil
	case "array":
		t := &hive.Type{Kind: hive.Array}
		t.Element, err = c.avro(n.Items, depth+1)
		return t, err
	case "map":
		t := &hive.Type{Kind: hive.Map, Key: &hive.Type{Kind: hive.String}}
		t.Element, err = c.avro(n.Values, depth+1)
		return t, err
	case "union":
		return c.union(n, depth)
	}
	if kind, ok := avroTypes[n.Type]; ok {
		return &hive.Type{Kind: kind}, nil
	}
	return nil, fmt.Errorf("type %.100q cannot be a column", n.Type)
}

// union is the type of the one branch that is not null.
func (c *types) union(n *avro.SchemaNode, depth int) (*hive.Type, error) {
	var one *avro.SchemaNode
	for i := range n.Branches {
		if n.Branches[i].Type == "null" {
			continue
		}
		if one != nil {
			return nil, errors.New("a union can be a column only if it has one type besides null")
		}
		one = &n.Branches[i]
	}
	if one == nil {
		return nil, errors.New("a type that is always null cannot be a column")
	}
	return c.avro(one, depth+1)
}

func logicalType(n *avro.SchemaNode) (*hive.Type, error) {
	switch n.LogicalType {
	case "date":
		return &hive.Type{Kind: hive.Date}, nil
	case "timestamp-millis", "timestamp-micros", "timestamp-nanos":
		return &hive.Type{Kind: hive.Timestamp}, nil
	case "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		return &hive.Type{Kind: hive.Timestamp, Zoneless: true}, nil
	case "uuid":
		return &hive.Type{Kind: hive.String}, nil
	case "decimal":
		if n.Precision <= 38 {
			return &hive.Type{Kind: hive.Decimal, Precision: n.Precision, Scale: n.Scale}, nil
		}
	}
	return nil, fmt.Errorf("logical type %.100q cannot be a column", n.LogicalType)
}
