package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
)

func (c *checker) join(j *syntax.Join, left, right *relation) *relation {
	for _, source := range right.sources {
		if slices.Contains(left.sources, source) {
			panic(syntax.Errorf(j.Right, "%s appears twice in FROM; give one of them an alias", syntax.Quote(source)))
		}
	}
	c.spend(j, len(left.columns)+len(right.columns))
	var r *relation
	var match *plan.Match
	switch {
	case left.finite && right.finite:
		panic(syntax.Errorf(j, "one side of a join must be a stream"))
	case left.finite && j.KeepsLeft, right.finite && j.KeepsRight:
		panic(syntax.Errorf(j, "an outer join cannot keep the unmatched rows of a table; write stream LEFT JOIN table"))
	case left.finite:
		r, match = joinTable(right, left, j.KeepsRight)
	case right.finite:
		r, match = joinTable(left, right, j.KeepsLeft)
	case left.aheadMs > 0 && right.frame.Kind == plan.Rows, right.aheadMs > 0 && left.frame.Kind == plan.Rows:
		panic(syntax.Errorf(j, "a window with FOLLOWING cannot be joined with a ROWS window"))
	default:
		r, match = joinStreams(left, right, joinKind(j.KeepsLeft, j.KeepsRight))
	}
	if r.joins = left.joins + right.joins + 1; r.joins >= maxJoined {
		panic(syntax.Errorf(j.Right, "FROM has more than %d sources", maxJoined))
	}
	r.sources = slices.Concat(left.sources, right.sources)
	merged, equalities := c.mergeColumns(j, left, right)
	r.columns, match.Residual = slices.Concat(merged, left.columns, right.columns), plan.And(equalities...)
	if j.On != nil {
		match.Residual = scope{checker: c, clause: "ON", input: r}.condition(j.On)
	}
	return r
}

func joinKind(keepsLeft, keepsRight bool) plan.JoinKind {
	switch {
	case keepsLeft && keepsRight:
		return plan.Full
	case keepsLeft:
		return plan.Left
	case keepsRight:
		return plan.Right
	}
	return plan.Inner
}

// joinTable and joinStreams return a join without names or a condition, and change the columns of
// both sides to read the joined rows.
func joinTable(stream, table *relation, outer bool) (*relation, *plan.Match) {
	node := &plan.Lookup{Kind: joinKind(outer, false), Input: stream.node, Table: table.node}
	table.columns = shifted(table.columns, stream.width())
	return &relation{node: node, frame: stream.frame, aheadMs: stream.aheadMs, trends: append(stream.trends, make([]trend, table.width())...)}, &node.Match
}

func joinStreams(left, right *relation, kind plan.JoinKind) (*relation, *plan.Match) {
	left.frame.Size += right.aheadMs
	right.frame.Size += left.aheadMs
	// A joined row has its own time, so each side's ROWTIME must become a column.
	left.project(left.columns)
	right.project(right.columns)
	right.columns = shifted(right.columns, left.width())
	node := &plan.Join{Kind: kind, Left: left.node, Right: right.node, LeftFrame: left.frame, RightFrame: right.frame}
	r := &relation{node: node}
	for _, side := range []*relation{left, right} {
		for _, t := range side.trends {
			// A row that was held can be emitted after newer ones. Functions of its time may still
			// define windows, which then close on the time of the joined rows.
			held := side.frame != plan.Frame{}
			if held && t.ofTime == nil {
				t = trend{}
			}
			t.approximate = t.approximate || held || kind != plan.Inner
			r.trends = append(r.trends, t)
		}
	}
	return r, &node.Match
}

// mergeColumns returns the columns that USING or NATURAL makes of two, and the conditions on them.
func (c *checker) mergeColumns(j *syntax.Join, left, right *relation) (merged []column, equalities []*expr.Expr) {
	names := j.Using
	if j.Natural {
		for _, col := range left.columns {
			name := syntax.Name{Span: j.Span, Text: col.name, Quoted: true}
			if col.hidden || col.merged {
				continue
			}
			if other := c.lookup(right, "", name); other != nil && !other.hidden {
				names = append(names, name)
			}
		}
	}
	seen := nameSet{}
	for _, name := range names {
		seen.add("column", name)
		l, r := c.requireColumn(left, name), c.requireColumn(right, name)
		l.merged, r.merged = true, true
		equalities = append(equalities, apply(name, "=", l.value, r.value))
		col := column{name: l.name, value: l.value, hidden: l.hidden}
		if j.KeepsLeft && j.KeepsRight {
			col.value = apply(name, "COALESCE", l.value, r.value)
		} else if j.KeepsRight {
			col.value = r.value
		}
		merged = append(merged, col)
	}
	return merged, equalities
}

func (c *checker) requireColumn(r *relation, name syntax.Name) *column {
	col := c.lookup(r, "", name)
	if col == nil {
		panic(notFound("column", name, r.names("")))
	}
	return col
}
