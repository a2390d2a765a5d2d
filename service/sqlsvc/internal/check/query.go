package check

import (
	"strconv"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func (c *checker) streamingQuery(q *syntax.Query) *relation {
	r := c.query(q)
	if r.finite {
		panic(syntax.Errorf(q, "this query must read a stream; a table or VALUES can only be joined to one"))
	}
	return r
}

// query returns a relation whose node emits exactly its columns.
func (c *checker) query(q *syntax.Query) *relation {
	c.spend(q, 1)
	if c.queryDepth++; c.queryDepth > syntax.MaxNesting {
		panic(syntax.Errorf(q, "the entries of WITH are nested more than %d levels deep", syntax.MaxNesting))
	}
	defer func() { c.queryDepth-- }()
	if s, ok := q.Terms[0].(*syntax.Select); ok && len(q.Terms) == 1 {
		return c.selectTerm(s, q.OrderBy)
	}
	r := c.union(q.Terms)
	if q.OrderBy == nil {
		return r
	}
	all := &syntax.Select{Span: q.Span, Items: []syntax.Item{{Expr: &syntax.Star{Span: q.Span}}}}
	return c.selectFrom(r, all, nil, q.OrderBy)
}

func (c *checker) term(t syntax.Term) *relation {
	switch t := t.(type) {
	case *syntax.Select:
		return c.selectTerm(t, nil)
	case *syntax.Values:
		return c.values(t)
	}
	return c.query(t.(*syntax.Query))
}

func (c *checker) union(terms []syntax.Term) *relation {
	branches := mapSlice(terms, c.term)
	first := branches[0]
	if len(branches) == 1 {
		return first
	}
	var types []value.Type
	for i, branch := range branches {
		if branch.finite != first.finite {
			panic(syntax.Errorf(terms[i], "UNION ALL cannot combine a stream with a table"))
		}
		types = widen("UNION ALL", terms[i], types, branch.columns)
	}
	node := &plan.Union{}
	for _, branch := range branches {
		for i, col := range branch.columns {
			branch.columns[i].value = convert(col.at, col.value, types[i])
		}
		branch.project(branch.columns)
		node.Branches = append(node.Branches, branch.node)
		// Rows are merged by time, so a column stays monotonic only as the same function of time.
		for i, t := range branch.trends {
			first.trends[i].approximate = first.trends[i].approximate || t.approximate
			if common := first.trends[i].ofTime; common == nil || !expr.Equal(common, t.ofTime) {
				first.trends[i] = trend{}
			}
		}
	}
	first.node = node
	return first
}

// widen returns types that hold both the earlier rows' types, if any, and the given columns.
func widen(what string, at syntax.Node, types []value.Type, columns []column) []value.Type {
	if types == nil {
		return mapSlice(columns, func(col column) value.Type { return col.value.Type })
	}
	if len(columns) != len(types) {
		panic(syntax.Errorf(at, "the number of columns differs: this part of %s has %d, and the first has %d", what, len(columns), len(types)))
	}
	for i, col := range columns {
		var err error
		if types[i], err = expr.Common(types[i], col.value.Type); err != nil {
			panic(syntax.Errorf(col.at, "column %d of %s: %v", i+1, what, err))
		}
	}
	return types
}

func (c *checker) values(v *syntax.Values) *relation {
	var types []value.Type
	rows := mapSlice(v.Rows, func(row *syntax.Row) []column {
		limitColumns(row, len(row.Items))
		columns := mapSlice(row.Items, func(e syntax.Expr) column { return column{value: c.constant("an item of VALUES", e), at: e} })
		types = widen("VALUES", row, types, columns)
		return columns
	})
	node := &plan.Values{}
	for _, row := range rows {
		values := make([]value.Value, len(row))
		for i, col := range row {
			converted := evaluate(col.at, convert(col.at, col.value, types[i]))
			c.spend(col.at, converted.Size())
			values[i] = converted.Value
		}
		node.Rows = append(node.Rows, values)
	}
	for i, t := range types {
		node.Columns = append(node.Columns, value.Column{Name: defaultName(i), Type: t})
	}
	r := newRelation(node, node.Columns)
	r.finite = true
	for i := range r.columns {
		r.columns[i].at = rows[0][i].at
	}
	return r
}

func defaultName(position int) string { return "EXPR$" + strconv.Itoa(position) }
