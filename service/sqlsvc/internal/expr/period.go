package expr

import "github.com/runnel-io/runnel/service/sqlsvc/internal/value"

// period includes its start and excludes its end.
type period struct{ start, end int64 }

// AWS defined LEADS, LAGS and the STRICTLY forms only by pictures. Here, STRICTLY rules out shared
// ends, and IMMEDIATELY requires one.
var periodOperators = map[string]function{
	"EQUALS":               periodOperator(func(a, b period) bool { return a == b }),
	"CONTAINS":             periodOperator(func(a, b period) bool { return a.start <= b.start && b.start < a.end && b.end <= a.end }).withOptional(1),
	"STRICTLY CONTAINS":    periodOperator(func(a, b period) bool { return a.start < b.start && b.end < a.end }).withOptional(1),
	"OVERLAPS":             periodOperator(overlaps),
	"STRICTLY OVERLAPS":    periodOperator(func(a, b period) bool { return overlaps(a, b) && a.start != b.start && a.end != b.end }),
	"PRECEDES":             periodOperator(func(a, b period) bool { return a.end <= b.start }),
	"STRICTLY PRECEDES":    periodOperator(func(a, b period) bool { return a.end < b.start }),
	"IMMEDIATELY PRECEDES": periodOperator(func(a, b period) bool { return a.end == b.start }),
	"SUCCEEDS":             periodOperator(func(a, b period) bool { return a.start >= b.end }),
	"STRICTLY SUCCEEDS":    periodOperator(func(a, b period) bool { return a.start > b.end }),
	"IMMEDIATELY SUCCEEDS": periodOperator(func(a, b period) bool { return a.start == b.end }),
	"LEADS":                periodOperator(leads),
	"STRICTLY LEADS":       periodOperator(func(a, b period) bool { return leads(a, b) && a.start != b.start }),
	"IMMEDIATELY LEADS":    periodOperator(func(a, b period) bool { return leads(a, b) && a.start == b.start }),
	"LAGS":                 periodOperator(lags),
	"STRICTLY LAGS":        periodOperator(func(a, b period) bool { return lags(a, b) && a.end != b.end }),
	"IMMEDIATELY LAGS":     periodOperator(func(a, b period) bool { return lags(a, b) && a.end == b.end }),
}

func overlaps(a, b period) bool { return a.start < b.end && b.start < a.end || a.start == b.start }
func leads(a, b period) bool    { return a.start <= b.start && b.start < a.end && a.end < b.end }
func lags(a, b period) bool     { return b.start < a.start && a.start < b.end && b.end <= a.end }

// periodOperator defines a predicate on (start, end, start, end). An end may be an interval from the start.
func periodOperator(holds func(a, b period) bool) function {
	between := func(a, b value.Value) period { return period{min(a.Int(), b.Int()), max(a.Int(), b.Int())} }
	return operator(func(args []*Expr) (*Expr, error) {
		for i := 1; i < len(args); i += 2 {
			if args[i].Type.Kind == value.Interval {
				end, err := temporalArithmetic('+', []*Expr{args[i-1], args[i]})
				if err != nil {
					return nil, err
				}
				args[i] = end.finish("+")
			}
		}
		if t, err := unify(args); err != nil || !t.Kind.IsDatetime() && t.Kind != value.Null {
			return nil, errArguments
		}
		return node(booleanType, args, strict(func(_ *environment, v []value.Value) (value.Value, error) {
			return value.OfBool(holds(between(v[0], v[1]), between(v[2], v[len(v)-1]))), nil
		})), nil
	}, anyArg, anyArg, anyArg, anyArg)
}
