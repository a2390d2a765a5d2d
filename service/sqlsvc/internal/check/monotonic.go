package check

import (
	"cmp"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const monotonicExample = "STEP(ROWTIME BY INTERVAL '1' MINUTE)"

// maxTimeTerms limits trend.ofTime, which could double in size with each sub-query.
const maxTimeTerms = 200

// trend says how a value changes from one row of a stream to the next.
type trend struct {
	direction int // 1 if it never decreases, -1 if it never increases, 0 if it is constant or unknown
	// ofTime computes the value from the row's time, so that a window can close while no rows arrive.
	// It is nil if the value depends on data. It only decides when windows close: results always come
	// from the value itself, so an approximation can split a window but cannot misplace a row.
	ofTime      *expr.Expr
	edge        edge
	approximate bool // the value may differ from ofTime
}

// edge says which end belongs to a period in which a monotonic value does not change.
type edge uint8

const (
	unrounded edge = iota // the value changes every millisecond
	includesStart
	includesEnd
)

func (t trend) monotonic() bool { return t.direction != 0 }
func (t trend) isRowTime() bool {
	return !t.approximate && t.ofTime != nil && t.ofTime.Op == expr.OpRowTime
}

func (t trend) times(sign int) trend {
	t.direction *= sign
	return t
}

// rounded applies rounding down (-1) or up (1). The first rounding fixes where the periods begin.
func (t trend) rounded(toward int) trend {
	switch {
	case t.edge != unrounded:
	case toward == t.direction:
		t.edge = includesEnd
	default:
		t.edge = includesStart
	}
	return t
}

// delayed returns the trend of the same value in rows whose time is later by ms.
func (t trend) delayed(at syntax.Node, ms int64) trend {
	if t.ofTime == nil {
		return t
	}
	delay := expr.Const(value.Type{Kind: value.Interval, From: value.Second, To: value.Second}, value.OfInt(ms))
	t.ofTime = expr.Rewrite(t.ofTime, func(e *expr.Expr) *expr.Expr {
		if e.Op == expr.OpRowTime {
			return apply(at, "-", e, delay)
		}
		return nil
	})
	return t
}

// atWindowEnd returns the trend of the same value in the results of a window. They usually carry
// the time at which the next window starts, so the value is that of one millisecond earlier.
func (t trend) atWindowEnd(at syntax.Node, bucket plan.Bucket) trend {
	for _, term := range bucket.ByTime {
		if term.IncludesEnd {
			return t
		}
	}
	t.edge = includesEnd
	return t.delayed(at, 1)
}

// bucket returns the windows that the monotonic ones among the terms define, if there are any.
func (r *relation) bucket(terms ...*expr.Expr) (b plan.Bucket, ok bool) {
	for _, term := range terms {
		if t := r.trendOf(term); t.ofTime != nil {
			b.ByTime = append(b.ByTime, plan.TimeTerm{Expr: t.ofTime, IncludesEnd: t.edge != includesStart})
		} else if t.monotonic() {
			b.ByValue = append(b.ByValue, term)
		}
	}
	return b, len(b.ByTime)+len(b.ByValue) > 0
}

func (r *relation) trendOf(e *expr.Expr) trend {
	if e.Op == expr.OpColumn {
		return r.trends[e.Index]
	}
	a := trendAnalysis{columns: r.trends}
	t := a.visit(e)
	if !t.monotonic() {
		return trend{}
	}
	t.ofTime = nil
	if !a.readsData && e.Size()+a.columnTerms <= maxTimeTerms {
		t.ofTime = plan.MapColumns(e, func(col *expr.Expr) *expr.Expr { return r.trends[col.Index].ofTime })
	}
	return t
}

// trendAnalysis derives the direction and edge of one expression.
type trendAnalysis struct {
	columns     []trend
	readsData   bool // the direction rests on MONOTONIC(), and not on ROWTIME alone
	columnTerms int  // the sizes of the ofTime expressions of the columns read
}

func (a *trendAnalysis) visit(e *expr.Expr) trend {
	switch e.Op {
	case expr.OpRowTime:
		return trend{direction: 1}
	case expr.OpColumn:
		t := a.columns[e.Index]
		if t.ofTime == nil {
			a.readsData = true
		} else {
			a.columnTerms += t.ofTime.Size()
		}
		return t
	case "MONOTONIC":
		if t := a.visit(e.Args[0]); t.monotonic() || e.Args[0].IsConst() {
			return t
		}
		a.readsData = true
		return trend{direction: 1}
	case "UNIX_TIMESTAMP", "TO_TIMESTAMP":
		return a.visit(e.Args[0])
	case "FLOOR":
		return a.visit(e.Args[0]).rounded(-1)
	case "CEIL":
		return a.visit(e.Args[0]).rounded(1)
	case "STEP":
		if signOf(e.Args[1]) > 0 {
			return a.visit(e.Args[0]).rounded(-1)
		}
	case "EXTRACT":
		if e.Unit == value.Year {
			return a.visit(e.Args[0]).rounded(-1)
		}
	case expr.OpCast:
		return a.cast(e.Args[0], e.Type.Kind)
	case "+":
		return a.sum(e.Args, 1)
	case "-", "TSDIFF", expr.OpTimeDiff:
		return a.sum(e.Args, -1)
	case "*":
		if e.Args[0].IsConst() {
			return a.visit(e.Args[1]).times(signOf(e.Args[0]))
		}
		return a.visit(e.Args[0]).times(signOf(e.Args[1]))
	case "/":
		t := a.visit(e.Args[0])
		if e.Type.Kind.IsInteger() {
			t = t.rounded(-1)
		}
		return t.times(signOf(e.Args[1]))
	}
	return trend{}
}

func (a *trendAnalysis) cast(operand *expr.Expr, to value.Kind) trend {
	switch from := operand.Type.Kind; {
	case from.IsText(), from == value.Time:
	case to == value.Date, to.IsInteger() && !from.IsInteger():
		return a.visit(operand).rounded(-1)
	case to == value.Timestamp, to == value.Interval, to.IsNumeric():
		return a.visit(operand)
	}
	return trend{}
}

// sum handles a unary or binary operator that multiplies its last operand by sign.
func (a *trendAnalysis) sum(args []*expr.Expr, sign int) trend {
	if args[0].Type.Kind == value.Time || args[len(args)-1].Type.Kind == value.Time {
		return trend{} // it wraps around at midnight
	}
	last := a.visit(args[len(args)-1]).times(sign)
	if len(args) == 1 || args[0].IsConst() {
		return last
	}
	if first := a.visit(args[0]); args[1].IsConst() || first.direction == last.direction {
		return first
	}
	return trend{}
}

// signOf returns the sign of a constant number or interval, and 0 for anything else.
func signOf(e *expr.Expr) int {
	switch {
	case !e.IsConst():
		return 0
	case e.Type.Kind.IsFloat():
		return cmp.Compare(e.Value.Float(), 0)
	}
	return cmp.Compare(e.Value.Int(), 0)
}
