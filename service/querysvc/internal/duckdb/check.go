package duckdb

import (
	"slices"
	"strings"
)

// tableFunctions compute rows from their arguments alone. All others are rejected.
var tableFunctions = []string{"generate_series", "json_each", "json_tree", "range", "unnest"}

// deniedFunctions would show the process's settings and paths, or bind SQL that was not checked.
var deniedFunctions = []string{
	"current_query", "current_setting", "get_block_size", "getenv", "getvariable", "index_key",
	"json_serialize_plan", "pg_get_constraintdef", "pg_get_viewdef", "write_log",
}

// cte is a common table expression, linked to those that were in scope before it.
type cte struct {
	name  string
	query node // nil if filters must not be pushed into it
	uses  int
	outer *cte
}

// outline is a checked query, with the nodes that later steps need.
type outline struct {
	root                            node
	tables, calls, columns, selects []node
	ctes                            map[int]*cte // by the location of a reference
	ordered                         bool
	err                             error
}

// check rejects a query that could reach anything but named tables.
func check(root node) (*outline, error) {
	o := &outline{root: root, ctes: map[int]*cte{}}
	o.visit(root, nil)
	return o, o.err
}

func (o *outline) reject(format string, args ...any) {
	if o.err == nil {
		o.err = errorf(NotAllowed, format, args...)
	}
}

// visit must never take a name for a CTE where DuckDB would not, because DuckDB would then look for a
// system view or a file. The opposite mistake is harmless: the name is looked up in the catalog.
func (o *outline) visit(n node, scope *cte) {
	for _, entry := range n.child("cte_map").children("map") {
		value := entry.child("value")
		o.visit(value, scope)
		scope = &cte{name: entry.name("key"), outer: scope}
		if len(value.list("aliases")) == 0 {
			if scope.query = value.child("query_node"); scope.query == nil {
				scope.query = value.child("query").child("node") // DuckDB 1.5
			}
		}
	}
	kind := n.text("type")
	switch {
	case isColumn(n):
		o.columns = append(o.columns, n)
	case n.text("function_name") != "":
		if name := n.name("function_name"); slices.Contains(deniedFunctions, name) {
			o.reject("the function %s is not allowed", name)
		}
		o.calls = append(o.calls, n)
	case n.text("class") == "PARAMETER":
		o.reject("named and numbered parameters are not supported; use ?")
	case kind == "ORDER_MODIFIER":
		o.ordered = o.ordered || len(n.list("orders")) > 0
	case kind == "SELECT_NODE":
		o.selects = append(o.selects, n)
		o.visitSource(n.child("from_table"), scope)
	case kind == "SET_OPERATION_NODE", kind == "RECURSIVE_CTE_NODE":
	case strings.HasSuffix(kind, "_NODE"), n["cte_map"] != nil:
		o.reject("only SELECT is allowed inside a query, not %s", strings.Split(kind, "_")[0])
	}
	n.members(func(key string, member node) {
		if kind == "RECURSIVE_CTE_NODE" && key == "right" {
			o.visit(member, &cte{name: n.name("cte_name"), outer: scope})
		} else if key != "cte_map" {
			o.visit(member, scope)
		}
	})
}

// visitSource checks the items of a FROM clause. Their expressions and subqueries are left to visit.
func (o *outline) visitSource(n node, scope *cte) {
	switch kind := n.text("type"); kind {
	case "EMPTY", "SUBQUERY", "EXPRESSION_LIST":
	case "JOIN":
		o.visitSource(n.child("left"), scope)
		o.visitSource(n.child("right"), scope)
	case "PIVOT":
		o.visitSource(n.child("source"), scope)
	case "TABLE_FUNCTION":
		if name := n.child("function").name("function_name"); !slices.Contains(tableFunctions, name) {
			o.reject("the table function %s is not allowed; a query can read catalog tables and %s", name, strings.Join(tableFunctions, ", "))
		}
	case "BASE_TABLE":
		if n["at_clause"] != nil {
			o.reject("time travel with AT is not supported")
		}
		name := n.name("table_name")
		for ; scope != nil && n.text("schema_name") == "" && n.text("catalog_name") == ""; scope = scope.outer {
			if scope.name == name {
				scope.uses++
				o.ctes[n.location()] = scope
				return
			}
		}
		o.tables = append(o.tables, n)
	case "SHOW_REF":
		o.reject("SHOW, DESCRIBE and SUMMARIZE are not allowed in a query")
	default:
		o.reject("a FROM item of type %q is not allowed", kind)
	}
}
