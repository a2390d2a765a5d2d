package classify

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/textprep"
)

// maxJSONFields is the size beyond which the keys of a JSON object are taken for data, as in package infer.
const maxJSONFields = 200

// bigintDigits is the Precision of a bigint that has a value which a double would round, as in package infer.
const bigintDigits = 19

var (
	plainName   = regexp.MustCompile(`^\w+$`)
	scalarNames = map[hive.Kind]string{
		hive.Boolean: "boolean", hive.TinyInt: "tinyint", hive.SmallInt: "smallint", hive.Int: "int", hive.BigInt: "bigint", hive.Float: "float",
		hive.Double: "double", hive.String: "string", hive.Binary: "binary", hive.Date: "date", hive.Timestamp: "timestamp",
	}
)

func scalar(k hive.Kind) *hive.Type { return &hive.Type{Kind: k} }

// unknownType stands in a schema's text for a type that no value has shown.
const unknownType = "?"

// typeName returns t as Hive writes it, with unknown in place of the types that no value has shown.
func typeName(t *hive.Type, unknown string) string {
	switch {
	case t == nil:
		return unknown
	case t.Kind == hive.Decimal:
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	case t.Kind == hive.BigInt && t.Precision > 0 && unknown == unknownType:
		return "long"
	case t.Kind == hive.Array:
		return "array<" + typeName(t.Element, unknown) + ">"
	case t.Kind == hive.Map, t.Kind == hive.Struct && len(t.Fields) == 0:
		return "map<" + typeName(t.Key, unknown) + "," + typeName(t.Element, unknown) + ">"
	case t.Kind != hive.Struct:
		return scalarNames[t.Kind]
	}
	parts := make([]string, len(t.Fields))
	for i, f := range t.Fields {
		if !plainName.MatchString(f.Name) {
			f.Name = "`" + strings.ReplaceAll(f.Name, "`", "``") + "`"
		}
		parts[i] = f.Name + ":" + typeName(f.Type, unknown)
	}
	return "struct<" + strings.Join(parts, ",") + ">"
}

// widener finds the types that hold the values of two others, in files of one format.
type widener struct{ format string }

func (w widener) fields(a, b []hive.Field) []hive.Field {
	all, index := slices.Clone(a), make(map[string]int, len(a))
	for i, f := range a {
		index[f.Name] = i
	}
	for _, f := range b {
		if i, found := index[f.Name]; found {
			all[i].Type = w.widen(all[i].Type, f.Type)
		} else {
			all, index[f.Name] = append(all, f), len(all)
		}
	}
	return all
}

func (w widener) widen(a, b *hive.Type) *hive.Type {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	if a.Kind > b.Kind {
		a, b = b, a
	}
	switch {
	case a.Kind == hive.Struct:
		merged := &hive.Type{Kind: hive.Struct, Fields: w.fields(a.Fields, b.Fields)}
		if w.format == JSON && len(merged.Fields) > maxJSONFields {
			return w.asMap(merged)
		}
		return merged
	case a.Kind == hive.Map && b.Kind == hive.Struct:
		return w.widen(a, w.asMap(b))
	case a.Kind == hive.Decimal && b.Kind == hive.Decimal:
		scale := max(a.Scale, b.Scale)
		return textprep.DecimalType(max(a.Precision-a.Scale, b.Precision-b.Scale)+scale, scale)
	case a.Kind == b.Kind:
		return &hive.Type{Kind: a.Kind, Precision: max(a.Precision, b.Precision), Key: w.widen(a.Key, b.Key), Element: w.widen(a.Element, b.Element)}
	case a.Kind >= hive.TinyInt && b.Kind <= hive.BigInt, a.Kind == hive.Date && b.Kind == hive.Timestamp:
		return b
	case a.Kind >= hive.TinyInt && a.Kind <= hive.BigInt && b.Kind == hive.Decimal:
		return w.widen(textprep.DecimalType(bigintDigits, 0), b)
	case w.format != Parquet && (a.Precision > 0 || b.Precision > 0): // only text keeps all digits of both
	case a.Kind >= hive.TinyInt && b.Kind <= hive.Decimal:
		return scalar(hive.Double)
	}
	return scalar(hive.String)
}

func (w widener) asMap(object *hive.Type) *hive.Type {
	m := &hive.Type{Kind: hive.Map, Key: scalar(hive.String)}
	for _, f := range object.Fields {
		m.Element = w.widen(m.Element, f.Type)
	}
	return m
}
