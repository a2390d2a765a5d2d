// Package parquet writes rows of package hive as Apache Parquet.
package parquet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// group is a parquet.Group that keeps the order of its fields.
type group struct {
	parquet.Group

	fields []parquet.Field
}

func (g group) Fields() []parquet.Field { return g.fields }

func groupOf(names []string, nodes parquet.Group) parquet.Node {
	sorted := nodes.Fields()
	g := group{Group: nodes}
	for _, name := range names {
		i, _ := slices.BinarySearchFunc(sorted, name, func(f parquet.Field, name string) int { return strings.Compare(f.Name(), name) })
		g.fields = append(g.fields, sorted[i])
	}
	return g
}

// node is a type in a schema.
func node(t *hive.Type, required bool) (n parquet.Node, err error) {
	switch t.Kind {
	case hive.Boolean:
		n = parquet.Leaf(parquet.BooleanType)
	case hive.TinyInt:
		n = parquet.Int(8)
	case hive.SmallInt:
		n = parquet.Int(16)
	case hive.Int:
		n = parquet.Int(32)
	case hive.BigInt:
		n = parquet.Int(64)
	case hive.Float:
		n = parquet.Leaf(parquet.FloatType)
	case hive.Double:
		n = parquet.Leaf(parquet.DoubleType)
	case hive.Decimal:
		n = parquet.Decimal(t.Scale, t.Precision, parquet.FixedLenByteArrayType(decimalBytes(t.Precision)))
	case hive.String, hive.Char, hive.Varchar:
		n = parquet.String()
	case hive.Binary:
		n = parquet.Leaf(parquet.ByteArrayType)
	case hive.Date:
		n = parquet.Date()
	case hive.Timestamp:
		n = parquet.TimestampAdjusted(parquet.Microsecond, !t.Zoneless)
	case hive.Array:
		element, err := node(t.Element, t.ElementRequired)
		if err != nil {
			return nil, err
		}
		n = parquet.List(withID(element, t.ElementID))
	case hive.Map:
		key, err := node(t.Key, true)
		if err != nil {
			return nil, err
		}
		element, err := node(t.Element, t.ElementRequired)
		if err != nil {
			return nil, err
		}
		n = parquet.Map(withID(key, t.KeyID), withID(element, t.ElementID))
	case hive.Struct:
		if n, err = structNode(t); err != nil {
			return nil, err
		}
	default:
		return nil, fmt.Errorf("type %d cannot be written", t.Kind)
	}
	if required {
		return parquet.Required(n), nil
	}
	return parquet.Optional(n), nil
}

func withID(n parquet.Node, id int) parquet.Node {
	if id == 0 {
		return n
	}
	return parquet.FieldID(n, id)
}

func structNode(t *hive.Type) (parquet.Node, error) {
	fields, names := parquet.Group{}, []string(nil)
	for _, f := range t.Fields {
		if _, twice := fields[f.Name]; twice {
			return nil, fmt.Errorf("column %.100q is defined twice", f.Name)
		}
		n, err := node(f.Type, f.Required)
		if err != nil {
			return nil, err
		}
		fields[f.Name], names = withID(n, f.ID), append(names, f.Name)
	}
	return groupOf(names, fields), nil
}

// decimalBytes is how many bytes so many digits need.
func decimalBytes(precision int) int {
	// log2(10)/8 bytes for a digit, and a bit for the sign
	return (precision*3322+1000)/8000 + 1
}
