package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// origin is the place at which the code reads a column of FROM.
type origin struct {
	at   syntax.Node
	name string // empty for the result of a sub-query
}

// track returns a copy of a column's value whose address identifies this use of it. Grouping needs
// that to locate errors, and to tell "s.ROWTIME" from bare ROWTIME, which is not tracked.
func (b *selectBlock) track(e *expr.Expr, at syntax.Node, name string) *expr.Expr {
	if b == nil || !b.grouped() {
		return e
	}
	use := *e
	b.origins[&use] = origin{at, name}
	return &use
}

func (b *selectBlock) grouped() bool { return b.code.GroupBy != nil || b.code.Stagger != nil }

func (b *selectBlock) groupingClause() string {
	if b.code.Stagger != nil {
		return "PARTITION BY"
	}
	return "GROUP BY"
}

func (b *selectBlock) bindGrouping() {
	limitColumns(b.code, len(b.code.GroupBy))
	s := b.scope(b.groupingClause())
	s.aliases = b.code.Items
	b.keys = mapSlice(b.code.GroupBy, s.key)
	if b.code.Having == nil {
		return
	}
	if !b.grouped() {
		panic(syntax.Errorf(b.code.Having, "HAVING needs GROUP BY or WINDOWED BY; to filter on a sliding window, use WHERE in an outer query"))
	}
	s.clause, s.allowAggregates = "HAVING", true
	b.having = s.condition(b.code.Having)
}

// group adds the stages for GROUP BY or WINDOWED BY, and HAVING.
func (b *selectBlock) group() {
	input := b.rows
	if input.finite {
		panic(syntax.Errorf(b.code, "only streams can be grouped; use SELECT DISTINCT on a table"))
	}
	b.rows = &relation{trends: mapSlice(b.keys, input.trendOf)}
	results := map[int]*expr.Expr{}
	b.aggregates.emit(b.rows, results)
	regroup := func(e *expr.Expr) *expr.Expr { return b.regroup(e, results) }
	for i, item := range b.items {
		// On its own, an ungrouped "s.ROWTIME" is taken as bare ROWTIME. Inside FLOOR or STEP, the
		// window's end would silently give the next period, so that stays an error.
		if item.value.Op == expr.OpRowTime && !slices.ContainsFunc(b.keys, func(key *expr.Expr) bool { return sameTerm(key, item.value) }) {
			b.items[i].value = expr.RowTime()
		}
	}
	b.rewrite(regroup)
	b.having = regroup(b.having)
	for _, w := range b.windows {
		w.partition = mapSlice(w.partition, regroup)
		for i, call := range w.calls {
			w.calls[i].Arg, w.calls[i].Default = regroup(call.Arg), regroup(call.Default)
		}
	}
	if b.code.Stagger != nil {
		b.stagger(input)
	} else {
		b.tumble(input)
	}
	if b.having != nil {
		b.rows.filter(b.having)
	}
}

func (b *selectBlock) stagger(input *relation) {
	ms := b.duration("the RANGE of a stagger window", b.code.Stagger, 1)
	b.rows.node = &plan.Stagger{Input: input.node, Keys: b.keys, Calls: b.aggregates.calls, RangeMs: ms}
	b.rows.trends = mapSlice(b.rows.trends, func(t trend) trend { return t.delayed(b.code, ms) })
}

func (b *selectBlock) tumble(input *relation) {
	bucket, ok := input.bucket(b.keys...)
	if !ok {
		terms := b.code.GroupBy
		panic(syntax.Errorf(syntax.Span{From: terms[0].Location().From, To: terms[len(terms)-1].Location().To},
			"GROUP BY on a stream needs a monotonic term, such as %s; to group by a time in the data alone, use WINDOWED BY STAGGER", monotonicExample))
	}
	node := &plan.Aggregate{Input: input.node, Keys: b.keys, Calls: b.aggregates.calls, Bucket: bucket}
	b.rows.node = node
	b.rows.trends = mapSlice(b.rows.trends, func(t trend) trend { return t.atWindowEnd(b.code, bucket) })
	b.sortGroups(node)
}

// regroup rewrites an expression, which may be nil, to read the keys and results of a group.
func (b *selectBlock) regroup(e *expr.Expr, results map[int]*expr.Expr) *expr.Expr {
	if e == nil {
		return nil
	}
	b.search(b.code, e.Size()*len(b.keys))
	use := origin{at: b.code}
	return expr.Rewrite(e, func(e *expr.Expr) *expr.Expr {
		tracked, isTracked := b.origins[e]
		if isTracked {
			use = tracked
		}
		switch {
		case e.IsConst(), e.Op == expr.OpRowTime && !isTracked:
			return e
		case isPlaceholder(e):
			return results[e.Index] // nil for a window's, which stays
		}
		if i := slices.IndexFunc(b.keys, func(key *expr.Expr) bool { return sameTerm(key, e) }); i >= 0 {
			return expr.Column(i, e.Type)
		}
		if e.Op == expr.OpColumn || e.Op == expr.OpRowTime {
			panic(b.notGrouped(use))
		}
		return nil
	})
}

// sameTerm is expr.Equal, except that it looks through MONOTONIC, which does not change a value.
func sameTerm(a, b *expr.Expr) bool {
	switch {
	case a.Op == "MONOTONIC":
		return sameTerm(a.Args[0], b)
	case b.Op == "MONOTONIC":
		return sameTerm(a, b.Args[0])
	case a.Op == "FLOOR", a.Op == "CEIL", a.Op == "STEP":
		return a.Op == b.Op && a.Unit == b.Unit && slices.EqualFunc(a.Args, b.Args, sameTerm)
	case a.IsConst() && b.IsConst() && a.Type.Kind == value.Interval && b.Type.Kind == value.Interval:
		return a.Type.IsMonths() == b.Type.IsMonths() && a.Value.Int() == b.Value.Int() // 60 SECOND is 1 MINUTE
	}
	return expr.Equal(a, b)
}

func (b *selectBlock) notGrouped(use origin) *syntax.Error {
	switch use.name {
	case "":
		return syntax.Errorf(use.at, "a sub-query cannot test the results of a group; test them in an outer query")
	case rowTime:
		return syntax.Errorf(use.at, "the ROWTIME of a source is not grouped; write ROWTIME alone for the end of the window, or repeat the term of %s", b.groupingClause())
	}
	return syntax.Errorf(use.at, "column %s is not grouped; add it to %s or use it inside an aggregate function", syntax.Quote(use.name), b.groupingClause())
}
