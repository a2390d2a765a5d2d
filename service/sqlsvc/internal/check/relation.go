package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const rowTime = "ROWTIME"

// relation is a plan under construction, with the names by which code can read its rows.
type relation struct {
	node    plan.Node
	trends  []trend // one for each column that node emits
	columns []column
	sources []string   // the names that can qualify a column
	joins   int        // in the FROM clause so far
	finite  bool       // it reads no stream, so its rows have no time
	frame   plan.Frame // how long a join holds its rows
	aheadMs int64      // the FOLLOWING of its window: how much longer a join holds the other side's rows
}

// column is a name for an expression over the rows of a relation's node.
type column struct {
	source, name string
	value        *expr.Expr
	at           syntax.Node // the select item that defined it
	hidden       bool        // "*" omits it
	merged       bool        // USING replaced it, so only a qualified name reaches it
}

func newRelation(node plan.Node, columns []value.Column) *relation {
	r := &relation{node: node}
	for _, col := range columns {
		r.addColumn(col.Name, col.Type)
	}
	return r
}

func (r *relation) width() int { return len(r.trends) }

// extend records that the node emits one more column, and returns the expression that reads it.
func (r *relation) extend(t value.Type) *expr.Expr {
	r.trends = append(r.trends, trend{})
	return expr.Column(r.width()-1, t)
}

func (r *relation) addColumn(name string, t value.Type) {
	r.columns = append(r.columns, column{name: name, value: r.extend(t)})
}

// project makes the node emit exactly the given columns.
func (r *relation) project(columns []column) *plan.Project {
	node := &plan.Project{Input: r.node, Exprs: valuesOf(columns)}
	r.node, r.trends, r.columns = node, mapSlice(node.Exprs, r.trendOf), slices.Clone(columns)
	for i, e := range node.Exprs {
		r.columns[i].value = expr.Column(i, e.Type)
	}
	return node
}

func (r *relation) filter(condition *expr.Expr) {
	r.node = &plan.Filter{Input: r.node, Condition: condition}
}

// positional returns the columns to pair with a list of count names. A selected ROWTIME takes part
// only if the list has room for it, because every row carries its time anyway.
func (r *relation) positional(count int) []column {
	visible := slices.DeleteFunc(slices.Clone(r.columns), func(col column) bool { return col.hidden })
	if len(visible) > count {
		return slices.DeleteFunc(visible, func(col column) bool { return col.name == rowTime })
	}
	return visible
}

// shifted returns the columns as they are read from a joined row, in which others come first.
func shifted(columns []column, offset int) []column {
	return mapSlice(columns, func(col column) column {
		col.value = plan.Shift(col.value, offset)
		return col
	})
}

func valuesOf(columns []column) []*expr.Expr {
	return mapSlice(columns, func(col column) *expr.Expr { return col.value })
}

func namesOf(columns []column) []string {
	return mapSlice(columns, func(col column) string { return col.name })
}

func columnNames(columns []value.Column) []string {
	return mapSlice(columns, func(col value.Column) string { return col.Name })
}

func requireTimestamp(col column) *expr.Expr {
	if col.value.Type.Kind != value.Timestamp {
		panic(syntax.Errorf(col.at, "ROWTIME must be a TIMESTAMP, not %s", col.value.Type))
	}
	return col.value
}
