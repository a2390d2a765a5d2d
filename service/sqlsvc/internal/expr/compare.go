package expr

import (
	"cmp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

var comparisonOperators = map[string]function{
	"=":                 comparison(equal),
	"<>":                comparison(less | greater),
	"<":                 comparison(less),
	"<=":                comparison(less | equal),
	">":                 comparison(greater),
	">=":                comparison(greater | equal),
	"IS DISTINCT FROM":  operator(isDistinct, anyArg, anyArg),
	"BETWEEN":           operator(between(false), anyArg, anyArg, anyArg),
	"BETWEEN SYMMETRIC": operator(between(true), anyArg, anyArg, anyArg),
	"IN":                operator(in, anyArg, anyArg).repeating(),
}

// outcomes is a set of results of an order.
type outcomes uint8

const (
	less outcomes = 1 << iota
	equal
	greater
)

func (o outcomes) has(result int) value.Value { return value.OfInt(int64(o >> uint(result+1) & 1)) }

func comparison(wanted outcomes) function {
	return operator(func(args []*Expr) (*Expr, error) {
		orders, err := ordersWithFirst(args)
		if err != nil {
			return nil, err
		}
		var f func(a, b value.Value) (value.Value, error)
		switch t := args[0].Type; {
		case !sameEncoding(t, args[1].Type):
			f = func(a, b value.Value) (value.Value, error) { return wanted.has(orders[0](a, b)), nil }
		case t.Kind.IsFloat():
			f = func(a, b value.Value) (value.Value, error) { return wanted.has(cmp.Compare(a.Float(), b.Float())), nil }
		case stringArg.accepts(t.Kind):
			f = func(a, b value.Value) (value.Value, error) {
				return wanted.has(strings.Compare(a.Text(), b.Text())), nil
			}
		default:
			f = func(a, b value.Value) (value.Value, error) { return wanted.has(cmp.Compare(a.Int(), b.Int())), nil }
		}
		return node(booleanType, args, binary(f)), nil
	}, anyArg, anyArg)
}

// test compares two values that may be NULL.
func (compare order) test(a value.Value, wanted outcomes, b value.Value) value.Value {
	if a.IsNull() || b.IsNull() {
		return null
	}
	return wanted.has(compare(a, b))
}

func isDistinct(args []*Expr) (*Expr, error) {
	orders, err := ordersWithFirst(args)
	return node(booleanType, args, nullable(func(_ *environment, v []value.Value) (value.Value, error) {
		return value.OfBool(v[0].IsNull() != v[1].IsNull() || orders[0].test(v[0], less|greater, v[1]).Bool()), nil
	})), err
}

func between(symmetric bool) builder {
	return func(args []*Expr) (*Expr, error) {
		orders, err := ordersWithFirst(args)
		return node(booleanType, args, nullable(func(_ *environment, v []value.Value) (value.Value, error) {
			result := and(orders[0].test(v[0], greater|equal, v[1]), orders[1].test(v[0], less|equal, v[2]))
			if symmetric {
				result = or(result, and(orders[0].test(v[0], less|equal, v[1]), orders[1].test(v[0], greater|equal, v[2])))
			}
			return result, nil
		})), err
	}
}

func in(args []*Expr) (*Expr, error) {
	orders, err := ordersWithFirst(args)
	switch t := args[0].Type; {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(args[1:], func(e *Expr) bool { return e.Value.IsNull() || !sameEncoding(t, e.Type) }):
	case stringArg.accepts(t.Kind):
		return node(booleanType, args, inSet(args[1:], value.Value.Text)), nil
	default:
		return node(booleanType, args, inSet(args[1:], value.Value.Int)), nil
	}
	return node(booleanType, args, nullable(func(_ *environment, v []value.Value) (value.Value, error) {
		result := value.OfBool(false)
		for i := 0; i < len(orders) && !result.Bool(); i++ {
			result = or(result, orders[i].test(v[0], equal, v[i+1]))
		}
		return result, nil
	})), nil
}

func inSet[K comparable](constants []*Expr, key func(value.Value) K) emitter {
	set := make(map[K]bool, len(constants))
	for _, e := range constants {
		set[key(e.Value)] = true
	}
	return unary(func(v value.Value) (value.Value, error) { return value.OfBool(set[key(v)]), nil })
}
