package check

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// constant evaluates an expression that may not read a row.
func (c *checker) constant(what string, e syntax.Expr) *expr.Expr {
	if ref, ok := e.(*syntax.Reference); ok {
		panic(syntax.Errorf(ref, "%s must be a constant, not a name", what))
	}
	return evaluate(e, scope{checker: c, clause: what, input: &relation{finite: true}}.bind(e))
}

func evaluate(at syntax.Node, e *expr.Expr) *expr.Expr {
	if e.IsConst() {
		return e
	}
	v, err := expr.Compile(e)(&value.Row{})
	failOn(at, err)
	return expr.Const(e.Type, v)
}

func (c *checker) integer(what string, e syntax.Expr, least, most int) int {
	n := c.constant(what, e)
	if !n.Type.Kind.IsInteger() || n.Value.IsNull() || n.Value.Int() < int64(least) || n.Value.Int() > int64(most) {
		panic(syntax.Errorf(e, "%s must be an integer from %d to %d", what, least, most))
	}
	return int(n.Value.Int())
}

// duration returns a constant interval in milliseconds.
func (c *checker) duration(what string, e syntax.Expr, leastMs int64) int64 {
	d := c.constant(what, e)
	if d.Type.Kind != value.Interval || d.Type.IsMonths() || d.Value.IsNull() {
		panic(syntax.Errorf(e, "%s must be an interval of days, hours, minutes or seconds, such as INTERVAL '10' SECOND", what))
	}
	if d.Value.Int() < leastMs || d.Value.Int() > maxWindowMs {
		panic(syntax.Errorf(e, "%s must be from %d ms to 100 years", what, leastMs))
	}
	return d.Value.Int()
}

func (c *checker) text(what string, e syntax.Expr) string {
	if _, ok := e.(*syntax.Reference); ok {
		panic(syntax.Errorf(e, "%s must be a string in single quotes", what))
	}
	s := c.constant(what, e)
	if !s.Type.Kind.IsText() || s.Value.Text() == "" {
		panic(syntax.Errorf(e, "%s must be a string that is not empty", what))
	}
	return s.Value.Text()
}
