package plan

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// pushDown returns n filtered by the conditions. Conditions move into inner joins, where equalities
// become hash keys; without this, "FROM a, b WHERE a.k = b.k" would compare all pairs.
func pushDown(n Node, conditions []*expr.Expr) Node {
	switch n := n.(type) {
	case *Filter:
		if !small(conditions) || slices.ContainsFunc(conditions, canFail) {
			// AND evaluates its next operand after an UNKNOWN, but the inner filter must shield it.
			return filter(pushDown(n, nil), conditions)
		}
		return pushDown(n.Input, append(conjuncts(n.Condition), conditions...))
	case *Project:
		if n.Time == nil && small(conditions) && !slices.ContainsFunc(n.Exprs, func(e *expr.Expr) bool { return !trivial(e) }) {
			for i, condition := range conditions {
				conditions[i] = n.substitute(condition)
			}
			n.Input = pushDown(n.Input, conditions)
			return n
		}
	case *Join:
		// Filtering a side early would change which rows a ROWS frame holds.
		inner := n.Kind == Inner
		return filter(n, joinSplit{
			match: &n.Match, left: &n.Left, right: &n.Right, inner: inner, timeReads: bothSides,
			filterLeft: inner && n.LeftFrame.Kind == Range, filterRight: inner && n.RightFrame.Kind == Range,
		}.apply(conditions))
	case *Lookup:
		return filter(n, joinSplit{
			match: &n.Match, left: &n.Input, right: &n.Table, inner: n.Kind == Inner, timeReads: leftSide,
			filterLeft: n.Kind == Inner, filterRight: true,
		}.apply(conditions))
	}
	for _, input := range n.inputs() {
		*input = pushDown(*input, nil)
	}
	return filter(n, conditions)
}

// small reports whether the conditions are cheap enough to copy at each level that they pass.
func small(conditions []*expr.Expr) bool {
	const maxTerms = 1000
	return len(conditions) == 0 || And(conditions...).Size() <= maxTerms
}

func filter(n Node, conditions []*expr.Expr) Node {
	if len(conditions) == 0 {
		return n
	}
	return &Filter{Input: n, Condition: And(conditions...)}
}

// sides is the set of a join's inputs that an expression reads.
type sides uint8

const (
	leftSide sides = 1 << iota
	rightSide
	bothSides = leftSide | rightSide
)

// joinSplit divides a join's condition into keys, filters of its inputs, and the residual.
type joinSplit struct {
	match                   *Match
	left, right             *Node
	inner                   bool
	timeReads               sides // on which the time of a joined row depends
	filterLeft, filterRight bool  // whether a part of the condition may move to that input
	leftWidth               int
}

// apply takes conditions on the join's result, and returns those that must stay above it.
func (j joinSplit) apply(conditions []*expr.Expr) (above []*expr.Expr) {
	j.leftWidth = len((*j.left).Types())
	own := conjuncts(j.match.Residual)
	var left, right, residual []*expr.Expr
	for _, e := range conditions {
		switch {
		case j.inner && (j.match.Residual == nil || !canFail(e)):
			own = append(own, e)
		case j.timeReads == leftSide && j.reads(e) == leftSide && !canFail(e):
			left = append(left, e) // a lookup of any kind passes the stream's columns through
		default:
			above = append(above, e)
		}
	}
	for _, e := range own {
		switch reads := j.reads(e); {
		case reads == leftSide && j.filterLeft && !canFail(e):
			left = append(left, e)
		case reads == rightSide && j.filterRight && !canFail(e):
			right = append(right, Shift(e, -j.leftWidth))
		case len(residual) > 0 && canFail(e), !j.addKey(e):
			// A key is computed for every row, so it must not overtake a condition that may guard it.
			residual = append(residual, e)
		}
	}
	j.match.Residual = And(residual...)
	*j.left, *j.right = pushDown(*j.left, left), pushDown(*j.right, right)
	return above
}

// addKey adds a pair of keys if e is an equality between the two sides.
func (j joinSplit) addKey(e *expr.Expr) bool {
	if e.Op != "=" {
		return false
	}
	a, b := e.Args[0], e.Args[1]
	if j.reads(a) == rightSide {
		a, b = b, a
	}
	if j.reads(a) != leftSide || j.reads(b) != rightSide {
		return false
	}
	a, b, err := expr.JoinKeys(a, Shift(b, -j.leftWidth))
	if err != nil {
		return false
	}
	j.match.LeftKeys, j.match.RightKeys = append(j.match.LeftKeys, a), append(j.match.RightKeys, b)
	return true
}

func (j joinSplit) reads(e *expr.Expr) (s sides) {
	e.Walk(func(e *expr.Expr) bool {
		switch {
		case e.Op == expr.OpRowTime:
			s |= j.timeReads
		case e.Op != expr.OpColumn:
		case e.Index < j.leftWidth:
			s |= leftSide
		default:
			s |= rightSide
		}
		return true
	})
	return s
}

// canFail reports whether e might cause a row error. Such a condition must not see additional rows.
func canFail(e *expr.Expr) bool {
	switch e.Op {
	case expr.OpConst, expr.OpColumn, expr.OpRowTime, "AND", "OR", "NOT", "=", "<>", "<", "<=", ">", ">=",
		"IS NULL", "IS TRUE", "IS FALSE", "IS DISTINCT FROM", "BETWEEN", "IN", "UPPER", "LOWER", "COALESCE", expr.OpCase, expr.OpField:
	case "TRIM", "TRIM BOTH", "TRIM LEADING", "TRIM TRAILING", "SUBSTRING", "LIKE", "FLOOR", "STEP":
		// With constant parameters, these fail for all rows or for none.
		return canFail(e.Args[0]) || slices.ContainsFunc(e.Args[1:], func(arg *expr.Expr) bool { return !arg.IsConst() })
	case expr.OpCast:
		from, to := e.Args[0].Type.Kind, e.Type.Kind
		widens := from.IsNumeric() && to.IsNumeric() && to > from && to != value.Decimal
		if !widens && (!from.IsText() || !to.IsText()) {
			return true
		}
	default:
		return true
	}
	return slices.ContainsFunc(e.Args, canFail)
}
