package expr

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var logicFunctions = map[string]function{
	"AND":        operator(returning(booleanType, connective(false)), booleanArg).repeating(),
	"OR":         operator(returning(booleanType, connective(true)), booleanArg).repeating(),
	"NOT":        operator(returning(booleanType, unary(not)), booleanArg),
	"IS NULL":    operator(is(value.Value.IsNull), anyArg),
	"IS UNKNOWN": operator(is(value.Value.IsNull), booleanArg),
	"IS TRUE":    operator(is(value.Value.Bool), booleanArg),
	"IS FALSE":   operator(is(isFalse), booleanArg),
	"COALESCE":   define("value, ...", coalesce, anyArg).repeating(),
	"NULLIF":     define("value, value", nullIf, anyArg, anyArg),
	"MONOTONIC":  define("value", identity, anyArg),
}

func identity(args []*Expr) (*Expr, error) { return node(args[0].Type, args, passThrough), nil }

func not(v value.Value) (value.Value, error) { return value.OfBool(!v.Bool()), nil }

func isFalse(v value.Value) bool { return !v.IsNull() && !v.Bool() }

func and(a, b value.Value) value.Value {
	if isFalse(a) || b.Bool() {
		return a
	}
	return b
}

func or(a, b value.Value) value.Value {
	if a.Bool() || isFalse(b) {
		return a
	}
	return b
}

// connective emits AND or OR. It stops at the first operand that has the deciding value, so that
// one condition can guard the next.
func connective(deciding bool) emitter {
	return func(env *environment, e *Expr) Func {
		operands := env.compileAll(e.Args)
		return func(row *value.Row) (value.Value, error) {
			result := value.OfBool(!deciding)
			for _, operand := range operands {
				switch v, err := operand(row); {
				case err != nil:
					return null, err
				case v.IsNull():
					result = null
				case v.Bool() == deciding:
					return v, nil
				}
			}
			return result, nil
		}
	}
}

func is(test func(value.Value) bool) builder {
	return returning(booleanType, func(env *environment, e *Expr) Func {
		arg := env.compile(e.Args[0])
		return func(row *value.Row) (value.Value, error) {
			v, err := arg(row)
			if err != nil {
				return null, err
			}
			return value.OfBool(test(v)), nil
		}
	})
}

func coalesce(args []*Expr) (*Expr, error) {
	t, err := unify(args)
	return node(t, args, func(env *environment, e *Expr) Func {
		choices := env.compileAll(e.Args)
		return func(row *value.Row) (value.Value, error) {
			for _, choice := range choices {
				if v, err := choice(row); err != nil || !v.IsNull() {
					return v, err
				}
			}
			return null, nil
		}
	}), err
}

func nullIf(args []*Expr) (*Expr, error) {
	compare, err := orderWith(args[0].Type, &args[1])
	return node(args[0].Type, args, nullable(func(_ *environment, v []value.Value) (value.Value, error) {
		if compare.test(v[0], equal, v[1]).Bool() {
			return null, nil
		}
		return v[0], nil
	})), err
}

// Case returns a CASE with at least one branch. operand is nil in a searched CASE, and otherwise is
// nil if there is no ELSE.
func Case(operand *Expr, whens, thens []*Expr, otherwise *Expr) (*Expr, error) {
	if operand == nil {
		for _, when := range whens {
			if kind := when.Type.Kind; kind != value.Boolean && kind != value.Null {
				return nil, fmt.Errorf("the condition after WHEN must be BOOLEAN, not %s", when.Type)
			}
		}
		operand = Bool(true)
	}
	n := len(whens)
	args := slices.Concat([]*Expr{operand}, whens, thens, []*Expr{cmp.Or(otherwise, Null())})
	orders, err := ordersWithFirst(args[:1+n])
	if err != nil {
		return nil, err
	}
	t, err := unify(args[1+n:])
	if err != nil {
		return nil, fmt.Errorf("results of CASE: %w", err)
	}
	return node(t, args, func(env *environment, e *Expr) Func {
		operand, whens, results := env.compile(e.Args[0]), env.compileAll(e.Args[1:1+n]), env.compileAll(e.Args[1+n:])
		return func(row *value.Row) (value.Value, error) {
			v, err := operand(row)
			if err != nil {
				return null, err
			}
			for i, when := range whens {
				candidate, err := when(row)
				if err != nil {
					return null, err
				}
				if orders[i].test(v, equal, candidate).Bool() {
					return results[i](row)
				}
			}
			return results[n](row)
		}
	}).finish(OpCase), nil
}
