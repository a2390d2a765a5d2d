package duckdb

import (
	"slices"
	"strings"
)

// AnyColumn is in Query.Columns if the query may use columns that it does not name.
const AnyColumn = "*"

// mentions returns the value of Query.Columns. Readers skip the other columns, so it must err on
// the side of AnyColumn.
func (o *outline) mentions() (names []string) {
	var last []string // the last part of each name, which can also stand for a whole row
	for _, column := range o.columns {
		for _, part := range column.texts("column_names") {
			names = append(names, part, strings.ToLower(part))
		}
		last = append(last, names[max(0, len(names)-1):]...)
	}
	for _, call := range o.calls { // DuckDB reads name.upper() as upper(name)
		for _, qualifier := range []string{call.text("catalog"), call.text("schema")} {
			if qualifier != "" && qualifier != "main" {
				names = append(names, AnyColumn)
			}
		}
	}
	usesUnnamed := func(n node) bool {
		if n.text("type") == "BASE_TABLE" {
			return len(n.list("column_name_alias")) > 0 ||
				slices.Contains(last, strings.ToLower(n.text("table_name"))) || slices.Contains(last, strings.ToLower(n.text("alias")))
		}
		return n.text("class") == "STAR" || n.text("class") == "POSITIONAL_REFERENCE" || n.text("type") == "PIVOT" ||
			n.text("ref_type") == "NATURAL" || len(n.list("using_columns")) > 0
	}
	if slices.ContainsFunc(o.selects, func(query node) bool { return query.contains(usesUnnamed) }) {
		names = append(names, AnyColumn)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
