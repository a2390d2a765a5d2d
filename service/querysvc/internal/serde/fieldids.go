package serde

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
)

// RowNumber is the position of a row in its file, from 0. Only a Source with a Match has it.
const RowNumber = `"$row_number"`

// Match says how to read the columns of an Iceberg table from a Parquet file, which can have other names for
// them and lack some. DuckDB itself matches only top-level columns by ID.
type Match struct{ list, schema string }

// Size returns the bytes of its SQL.
func (m *Match) Size() int { return len(m.list) + len(m.schema) }

func (m *Match) sql(files string) string {
	return m.list + fmt.Sprintf("%s, file_row_number AS %s FROM read_parquet(%s, hive_partitioning = false, schema = MAP {%s})", fileNumber, RowNumber, files, m.schema)
}

// MatchIDs matches columns with those that a file stores. The file must have the IDs in required.
func MatchIDs(columns, stored []hive.Field, required []int) (Match, error) {
	m := &matcher{required: required}
	var schema []string
	byID := m.index(stored)
	list := m.selectList(columns, func(i int, c hive.Field) string {
		from, found := m.find(byID, c)
		if !found {
			return "CAST(NULL AS " + IcebergTypeSQL(c.Type) + ")"
		}
		kind, value := m.convert(from.Type, c.Type, fmt.Sprintf("c%d", i))
		schema = append(schema, fmt.Sprintf("%s: {name: 'c%d', type: %s, default_value: NULL}", duckdb.Literal(from.Name), i, duckdb.Literal(kind)))
		return value
	})
	return Match{list, cmp.Or(strings.Join(schema, ", "), "'$none': {name: 'none', type: 'INTEGER', default_value: NULL}")}, m.err
}

type matcher struct {
	builder
	required []int
}

func (m *matcher) index(stored []hive.Field) map[int]hive.Field {
	byID, names := map[int]hive.Field{}, map[string]bool{}
	for _, f := range stored {
		byID[f.ID], names[strings.ToLower(f.Name)] = f, true
	}
	if _, unnumbered := byID[0]; unnumbered || len(byID) != len(stored) || len(names) != len(stored) {
		m.err = errors.New("its columns have no Iceberg field IDs, or names that differ only in case")
	}
	return byID
}

func (m *matcher) find(byID map[int]hive.Field, f hive.Field) (hive.Field, bool) {
	from, found := byID[f.ID]
	if !found && slices.Contains(m.required, f.ID) {
		m.err = fmt.Errorf("it lacks the partition column %.100q", f.Name)
	}
	return from, found && from.Type != nil
}

// convert returns the type in which to read a value, which has the file's names, and v with the table's names.
func (m *matcher) convert(from, to *hive.Type, v string) (kind, value string) {
	switch {
	case from == nil || sameFields(from, to):
		return IcebergTypeSQL(to), v
	case from.Kind != to.Kind || m.lambdas >= maxLambdas:
		m.err = fmt.Errorf("column %.100q has another type than in the table, or is nested too deeply", m.column)
		return "", ""
	case to.Kind == hive.Struct:
		return m.convertStruct(from, to, v)
	}
	element := func(e string) (converted string) {
		kind, converted = m.convert(from.Element, to.Element, e)
		return converted
	}
	if to.Kind == hive.Array {
		value = m.each(v, element)
		return kind + "[]", value
	}
	value = m.each("map_entries("+v+")", func(e string) string { return "{k: " + e + "['key'], v: " + element(e+"['value']") + "}" })
	return "MAP(" + IcebergTypeSQL(to.Key) + ", " + kind + ")", "map_from_entries(" + value + ")"
}

func (m *matcher) convertStruct(from, to *hive.Type, v string) (kind, value string) {
	var read []string
	byID := m.index(from.Fields)
	value = packStruct(to.Fields, func(_ int, f hive.Field) string {
		stored, found := m.find(byID, f)
		if !found {
			return "CAST(NULL AS " + IcebergTypeSQL(f.Type) + ")"
		}
		kind, value := m.convert(stored.Type, f.Type, m.spend(v+"["+duckdb.Literal(stored.Name)+"]"))
		read = append(read, duckdb.Identifier(stored.Name)+" "+kind)
		return value
	})
	if read == nil {
		m.err = cmp.Or(m.err, fmt.Errorf("a struct in column %.100q has none of the table's fields", m.column))
	}
	return "STRUCT(" + strings.Join(read, ", ") + ")", "CASE WHEN " + v + " IS NOT NULL THEN " + value + " END"
}

// sameFields reports whether two types have the same structure, names and IDs.
func sameFields(from, to *hive.Type) bool {
	if from == nil || to == nil || !Nested(from) && !Nested(to) {
		return true
	}
	return from.Kind == to.Kind && sameFields(from.Element, to.Element) && slices.EqualFunc(from.Fields, to.Fields, func(a, b hive.Field) bool {
		return a.ID == b.ID && a.Name == b.Name && sameFields(a.Type, b.Type)
	})
}
