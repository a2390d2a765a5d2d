package check

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
)

// firstPlaceholder is beyond the index of any real column.
const firstPlaceholder = 1 << 30

func isPlaceholder(e *expr.Expr) bool { return e.Op == expr.OpColumn && e.Index >= firstPlaceholder }

// callSet holds the distinct calls that one operator computes.
type callSet struct {
	calls        []plan.Call
	placeholders []*expr.Expr
}

// placeholder adds a call to the set, and returns the expression that stands for its result.
func (b *selectBlock) placeholder(at syntax.Node, set *callSet, call plan.Call) *expr.Expr {
	b.search(at, len(set.calls))
	i := slices.IndexFunc(set.calls, func(other plan.Call) bool { return sameCall(call, other) })
	if i < 0 {
		i, set.calls = len(set.calls), append(set.calls, call)
		set.placeholders = append(set.placeholders, expr.Column(firstPlaceholder+b.placeholders, call.Type))
		b.placeholders++
		limitColumns(at, b.placeholders)
	}
	return set.placeholders[i]
}

func sameCall(a, b plan.Call) bool {
	return a.Func == b.Func && a.N == b.N && a.Distinct == b.Distinct && a.IgnoreNulls == b.IgnoreNulls &&
		a.FromLast == b.FromLast && expr.Equal(a.Arg, b.Arg) && expr.Equal(a.Default, b.Default)
}

// emit appends the results to the rows of r, and records the column of each placeholder's index.
func (set *callSet) emit(r *relation, results map[int]*expr.Expr) {
	for _, placeholder := range set.placeholders {
		results[placeholder.Index] = r.extend(placeholder.Type)
	}
}

func (s scope) aggregateCall(e *syntax.Call, f aggregate.Func) *expr.Expr {
	switch sliding := e.Over != nil; {
	case sliding && !s.allowWindows:
		panic(syntax.Errorf(e, "%s with OVER is not allowed in %s; compute it in a sub-query", f, s.clause))
	case !sliding && f.NeedsOver():
		panic(syntax.Errorf(e, "%s needs a window, such as OVER (ROWS 10 PRECEDING)", f))
	case !sliding && !s.allowAggregates:
		panic(syntax.Errorf(e, "the aggregate function %s is not allowed in %s", f, s.clause))
	case s.input.finite:
		panic(syntax.Errorf(e, "%s is only supported on streams", f))
	case !sliding && !s.block.grouped():
		panic(syntax.Errorf(e, "%s on a stream needs a window: OVER, WINDOWED BY STAGGER, or GROUP BY a monotonic term such as %s", f, monotonicExample))
	}
	// A sliding window may run over the results of groups, as in SUM(COUNT(*)) OVER w.
	s.allowWindows, s.allowAggregates = false, e.Over != nil
	set := &s.block.aggregates
	if e.Over != nil {
		set = &s.slidingWindow(e.Over).callSet
	}
	s.clause = "the argument of " + f.String()
	call := s.bindCall(e, f)
	s.truncates = s.truncates || f == aggregate.Avg && call.Type.Kind.IsInteger()
	return s.block.placeholder(e, set, call)
}

func (s scope) bindCall(e *syntax.Call, f aggregate.Func) plan.Call {
	call := plan.Call{Call: aggregate.Call{Func: f, Distinct: e.Distinct, IgnoreNulls: e.IgnoreNulls, FromLast: e.FromLast}}
	switch f {
	case aggregate.NthValue:
		requireArguments(e, 2, 2, "a value and a position")
		call.N = int64(s.integer("the position of NTH_VALUE", e.Args[1], 1, maxWindowRows))
	case aggregate.ExpAvg:
		requireArguments(e, 2, 2, "a value and an interval")
		call.N = s.duration("the half-life of EXP_AVG", e.Args[1], 1)
	case aggregate.Lag:
		requireArguments(e, 1, 3, "a value, and optionally an offset and a default")
		if call.N = 1; len(e.Args) > 1 {
			call.N = int64(s.integer("the offset of LAG", e.Args[1], 0, maxWindowRows))
		}
	default:
		requireArguments(e, 1, 1, "one argument")
	}
	if star, ok := e.Args[0].(*syntax.Star); !ok || f != aggregate.Count || star.Parts != nil {
		call.Arg = s.bind(e.Args[0])
	}
	if len(e.Args) == 3 {
		fallback := s.bind(e.Args[2])
		common, err := expr.Common(call.Arg.Type, fallback.Type)
		failOn(e.Args[2], err)
		call.Arg, call.Default = convert(e, call.Arg, common), convert(e, fallback, common)
	}
	if e.Filter != nil {
		call.Arg = s.filtered(e, call)
	}
	if call.Arg != nil {
		call.Call.Arg = call.Arg.Type
	}
	var err error
	call.Type, err = call.ResultType()
	failOn(e, err)
	return call
}

// filtered returns an argument that is NULL, and so is skipped, in the rows that FILTER rejects.
func (s scope) filtered(e *syntax.Call, call plan.Call) *expr.Expr {
	switch call.Func {
	case aggregate.FirstValue, aggregate.LastValue, aggregate.NthValue, aggregate.Lag:
		if !call.IgnoreNulls {
			panic(syntax.Errorf(e.Filter, "%s takes FILTER only together with IGNORE NULLS", call.Func))
		}
	}
	if call.Arg == nil {
		call.Arg = expr.Bool(true)
	}
	s.clause = "FILTER"
	return choose(e, s.condition(e.Filter), call.Arg, nil)
}

func requireArguments(e *syntax.Call, least, most int, description string) {
	if len(e.Args) < least || len(e.Args) > most {
		panic(syntax.Errorf(e, "%s takes %s", e.Name.Text, description))
	}
}
