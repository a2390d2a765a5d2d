package expr

import "github.com/runnel-io/runnel/service/sqlsvc/internal/value"

// A Meter is told of expensive work while an expression is evaluated, and may panic to stop it.
// Each call of a function is limited, but only the caller of Compile can limit their sum.
//
// A step is a step of a pattern, a byte of a long text, or a node of a large expression. The steps
// depend only on the expression and the row. Ordinary expressions report none, and pay nothing.
type Meter func(steps int)

// unmetered is the length of a text type, and the size of an expression, up to which no work is reported.
const unmetered = 256

// Compile is like the function Compile, but reports to m unless that is nil.
func (m Meter) Compile(e *Expr) Func { return m.CompileCounting(e, nil) }

// CompileCounting is like Compile. It also calls onCut, unless that is nil, for each value that is cut
// to a length without a CAST that asks for it.
func (m Meter) CompileCounting(e *Expr, onCut func(place string)) Func {
	f := (&environment{meter: m, onCut: onCut}).compile(e)
	if m == nil || e.size <= unmetered {
		return f
	}
	return func(row *value.Row) (value.Value, error) {
		m(e.size)
		return f(row)
	}
}

// spend reports steps, unless m is nil.
func (m Meter) spend(steps int) {
	if m != nil {
		m(steps)
	}
}

// metered wraps the evaluator of one node. Functions take time in proportion to their arguments and
// results, so counting each text where it is produced covers them all.
func (env *environment) metered(e *Expr, f Func) Func {
	if env.meter == nil || !e.slow && e.Type.Length <= unmetered {
		return f
	}
	return func(row *value.Row) (value.Value, error) {
		v, err := f(row)
		env.meter(len(v.Text()) + env.matcher.TakeSteps())
		return v, err
	}
}
