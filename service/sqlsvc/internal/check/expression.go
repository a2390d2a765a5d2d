package check

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// bind returns the typed form of an expression, or nil for an omitted one.
func (s scope) bind(e syntax.Expr) *expr.Expr {
	if e == nil {
		return nil
	}
	if s.depth++; s.depth > maxExpressionDepth {
		panic(syntax.Errorf(e, "the expression is more than %d operators deep", maxExpressionDepth))
	}
	before := s.terms
	bound := s.bindNode(e)
	s.depth--
	if bound.Size() > maxExpressionTerms {
		panic(syntax.Errorf(e, "the expression expands to more than %d terms", maxExpressionTerms))
	}
	// The operands are paid for, but the operator may have added conversions or copies of them.
	s.spend(e, paddingTerms(bound.Type)+max(1, bound.Size()-(s.terms-before)))
	if s.input.finite && readsRowTime(bound) {
		panic(syntax.Errorf(e, "%s cannot depend on the time, because it does not read a stream", s.clause))
	}
	return bound
}

func readsRowTime(e *expr.Expr) (found bool) {
	e.Walk(func(e *expr.Expr) bool {
		found = found || e.Op == expr.OpRowTime
		return !found
	})
	return found
}

func (s scope) bindNode(e syntax.Expr) *expr.Expr {
	must := located(e)
	switch e := e.(type) {
	case *syntax.Reference:
		bound, _ := s.resolve(e)
		return bound
	case *syntax.Field:
		bound, _ := s.field(s.bind(e.Record), e.Name)
		return bound
	case *syntax.Number:
		return must(expr.Number(e.Text))
	case *syntax.Literal:
		return literal(e)
	case *syntax.Operation:
		if e.Unit != 0 {
			return must(expr.CallUnit(e.Op, e.Unit, s.bind(e.Args[0])))
		}
		result := apply(e, e.Op, mapSlice(e.Args, s.bind)...)
		s.truncates = s.truncates || e.Op == "/" && result.Type.Kind.IsInteger() && !result.IsConst()
		return result
	case *syntax.Call:
		return s.call(e)
	case *syntax.Case:
		return must(expr.Case(s.bind(e.Operand), mapSlice(e.Whens, s.bind), mapSlice(e.Thens, s.bind), s.bind(e.Else)))
	case *syntax.Cast:
		return must(expr.Cast(s.bind(e.Operand), e.Type))
	case *syntax.TimeDiff:
		return must(expr.TimeDiff(s.bind(e.Left), s.bind(e.Right), e.Type))
	case *syntax.Subquery:
		return s.subquery(e)
	case *syntax.Star:
		panic(syntax.Errorf(e, "* is only allowed as a select item and in COUNT(*)"))
	}
	panic(syntax.Errorf(e, "expected one value, found a list in parentheses"))
}

func literal(e *syntax.Literal) *expr.Expr {
	switch e.Type.Kind {
	case value.Null:
		return expr.Null()
	case value.Boolean:
		if e.Text == "UNKNOWN" {
			return expr.Const(e.Type, value.Value{})
		}
		return expr.Bool(e.Text == "TRUE")
	case value.VarChar:
		return expr.Text(e.Text)
	case value.VarBinary:
		return expr.Bytes(e.Text)
	}
	return located(e)(expr.Literal(e.Type, e.Text))
}

func (s scope) condition(e syntax.Expr) *expr.Expr {
	bound := s.bind(e)
	if kind := bound.Type.Kind; kind != value.Boolean && kind != value.Null {
		panic(syntax.Errorf(e, "%s needs a BOOLEAN condition, not %s", s.clause, bound.Type))
	}
	return convert(e, bound, value.Type{Kind: value.Boolean})
}

func (s scope) call(e *syntax.Call) *expr.Expr {
	name := e.Name.Text
	if f, ok := aggregate.Lookup(name); ok {
		return s.aggregateCall(e, f)
	}
	if now := clock(e.Name); now != nil && len(e.Args) == 0 && e.Over == nil && e.Filter == nil {
		return now
	}
	if s.functions[name] == nil && !expr.IsFunction(name) {
		panic(s.unknownFunction(e.Name))
	}
	if e.Over != nil || e.Filter != nil || e.Distinct || e.IgnoreNulls {
		panic(syntax.Errorf(e, "%s is not an aggregate function, so it cannot have OVER, FILTER, DISTINCT or IGNORE NULLS", name))
	}
	args := mapSlice(e.Args, s.bind)
	if f := s.chooseOverload(e, args); f != nil {
		return s.inline(e, f, args)
	}
	return apply(e, name, args...)
}
