package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// subquery compiles IN or EXISTS over a table to lookups that append their answers to each row.
func (s scope) subquery(e *syntax.Subquery) *expr.Expr {
	if s.block == nil || s.input.finite {
		panic(syntax.Errorf(e, "a sub-query is not supported here; use it in the WHERE clause or select list of a query on a stream"))
	}
	s.clause, s.allowAggregates, s.allowWindows = "the operand of an IN sub-query", false, false
	operand := s.bind(e.Operand)
	if operand == nil {
		return s.exists(e, nil)
	}
	s.spend(e, operand.Size())
	found := s.exists(e, func(item *expr.Expr) *expr.Expr { return apply(e, "=", operand, item) })
	if isConjunct(s.block.code.Where, e) {
		return found // WHERE does not tell FALSE from UNKNOWN
	}
	hasNull := s.exists(e, func(item *expr.Expr) *expr.Expr { return apply(e, "IS NULL", item) })
	unknown := apply(e, "OR", hasNull, apply(e, "AND", apply(e, "IS NULL", operand), s.exists(e, nil)))
	return apply(e, "OR", found, choose(e, unknown, expr.Null(), expr.Bool(false)))
}

func isConjunct(condition, e syntax.Expr) bool {
	and, ok := condition.(*syntax.Operation)
	return condition == e || ok && and.Op == "AND" && slices.Contains(and.Args, e)
}

// exists returns whether the sub-query has a row whose only column passes test, which may be nil.
func (s scope) exists(e *syntax.Subquery, test func(item *expr.Expr) *expr.Expr) *expr.Expr {
	table, items, conditions := s.correlate(e.Query)
	if !table.finite {
		panic(syntax.Errorf(e.Query, "IN and EXISTS can only read the reference table or VALUES; use a join to compare two streams"))
	}
	if test != nil {
		if len(items) != 1 {
			panic(syntax.Errorf(e.Query, "the sub-query of IN must select one column, not %d", len(items)))
		}
		conditions = append(conditions, test(items[0]))
	}
	s.addOperator(e, s.input.width())
	s.input.node = &plan.Lookup{Kind: plan.Exists, Input: s.input.node, Table: table.node, Match: plan.Match{Residual: plan.And(conditions...)}}
	return s.block.track(s.input.extend(value.Type{Kind: value.Boolean}), e, "")
}

// correlate splits a sub-query into a table, and the items and conditions that read an outer row
// followed by a row of that table. Only a plain SELECT can refer to the outer row.
func (s scope) correlate(q *syntax.Query) (table *relation, items, conditions []*expr.Expr) {
	plain, ok := q.Terms[0].(*syntax.Select)
	if !ok || len(q.Terms) > 1 || q.OrderBy != nil || plain.GroupBy != nil || plain.Stagger != nil || plain.Having != nil {
		table = s.query(q)
		return table, valuesOf(shifted(table.columns, s.input.width())), nil
	}
	table = s.from(plain.From, s.namedWindows(plain.Windows))
	joined := &relation{columns: shifted(table.columns, s.input.width()), sources: table.sources}
	inner := scope{checker: s.checker, clause: "a sub-query of IN or EXISTS", input: joined, outer: s.input}
	for _, item := range plain.Items {
		if star, ok := item.Expr.(*syntax.Star); ok {
			columns := inner.expand(star)
			s.spend(star, len(columns))
			items = append(items, valuesOf(columns)...)
		} else {
			items = append(items, inner.bind(item.Expr))
		}
		limitColumns(item.Expr, len(items))
	}
	if plain.Where != nil {
		conditions = append(conditions, inner.condition(plain.Where))
	}
	return table, items, conditions
}
