package serde

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

var scalarTypes = map[hive.Kind]string{
	hive.Boolean: "BOOLEAN", hive.TinyInt: "TINYINT", hive.SmallInt: "SMALLINT", hive.Int: "INTEGER", hive.BigInt: "BIGINT",
	hive.Float: "FLOAT", hive.Double: "DOUBLE", hive.String: "VARCHAR", hive.Char: "VARCHAR", hive.Varchar: "VARCHAR",
	hive.Binary: "BLOB", hive.Date: "DATE", hive.Timestamp: "TIMESTAMP",
}

// TypeSQL returns DuckDB's name for a Hive type.
func TypeSQL(t *hive.Type) string { return typeSQL(t, false) }

// IcebergTypeSQL is TypeSQL for a type of Iceberg, whose timestamps have a zone unless they are Zoneless.
func IcebergTypeSQL(t *hive.Type) string { return typeSQL(t, true) }

func typeSQL(t *hive.Type, zones bool) string {
	switch t.Kind {
	case hive.Timestamp:
		if zones && !t.Zoneless {
			return "TIMESTAMPTZ"
		}
	case hive.Decimal:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision, t.Scale)
	case hive.Array:
		return typeSQL(t.Element, zones) + "[]"
	case hive.Map:
		return "MAP(" + typeSQL(t.Key, zones) + ", " + typeSQL(t.Element, zones) + ")"
	case hive.Struct:
		return "STRUCT(" + join(t.Fields, func(_ int, f hive.Field) string {
			return duckdb.Identifier(f.Name) + " " + typeSQL(f.Type, zones)
		}) + ")"
	}
	return scalarTypes[t.Kind]
}

// Nested reports whether a type is an array, a map or a struct.
func Nested(t *hive.Type) bool { return t.Element != nil || t.Kind == hive.Struct }

// ParseColumns parses the types of columns. The names keep their letter case.
func ParseColumns(columns []catalog.Column) ([]hive.Field, error) {
	fields := make([]hive.Field, len(columns))
	for i, c := range columns {
		t, err := hive.Parse(c.Type)
		if err != nil {
			return nil, fmt.Errorf("column %.100q: %w", c.Name, err)
		}
		fields[i] = hive.Field{Name: c.Name, Type: t}
	}
	return fields, CheckNames(&hive.Type{Fields: fields})
}

// CheckNames returns an error if a struct in t has two names that differ only in letter case.
func CheckNames(t *hive.Type) error {
	if t.Element != nil {
		return CheckNames(t.Element)
	}
	seen := map[string]bool{}
	for _, f := range t.Fields {
		name := strings.ToLower(f.Name)
		if seen[name] {
			return fmt.Errorf("the name %.100q is used twice; names of columns and fields ignore letter case", name)
		}
		seen[name] = true
		if err := CheckNames(f.Type); err != nil {
			return err
		}
	}
	return nil
}

// join returns a comma-separated list with an entry for each item.
func join[T any](items []T, entry func(i int, item T) string) string {
	entries := make([]string, len(items))
	for i, item := range items {
		entries[i] = entry(i, item)
	}
	return strings.Join(entries, ", ")
}
