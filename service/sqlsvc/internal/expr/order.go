package expr

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// An order returns -1, 0 or 1 for two values that are not NULL.
type order func(a, b value.Value) int

// Comparator returns the order of the values of t. NULL is the lowest.
func Comparator(t value.Type) func(a, b value.Value) int {
	compare := orderOf(t, t)
	return func(a, b value.Value) int {
		switch {
		case a.IsNull() && b.IsNull():
			return 0
		case a.IsNull():
			return -1
		case b.IsNull():
			return 1
		}
		return compare(a, b)
	}
}

// orderOf returns the order between two types that have a common type.
func orderOf(s, t value.Type) order {
	switch {
	case s.Kind == value.Record:
		return recordOrder(s.Fields)
	case s.Kind == value.Char || t.Kind == value.Char:
		return func(a, b value.Value) int { return strings.Compare(unpadded(a), unpadded(b)) }
	case stringArg.accepts(s.Kind):
		return func(a, b value.Value) int { return strings.Compare(a.Text(), b.Text()) }
	case s.Kind.IsFloat() && t.Kind.IsFloat():
		return func(a, b value.Value) int { return cmp.Compare(a.Float(), b.Float()) }
	case s.Kind.IsFloat() || t.Kind.IsFloat():
		left, right := cast.ToFloat(s), cast.ToFloat(t)
		if comparedAs(s, t).Kind == value.Real {
			return func(a, b value.Value) int { return cmp.Compare(float32(left(a)), float32(right(b))) }
		}
		return func(a, b value.Value) int { return cmp.Compare(left(a), right(b)) }
	case s.Scale != t.Scale:
		return func(a, b value.Value) int { return decimal.Compare(a.Int(), s.Scale, b.Int(), t.Scale) }
	}
	return func(a, b value.Value) int { return cmp.Compare(a.Int(), b.Int()) }
}

func recordOrder(fields []value.Column) order {
	orders := lists.Map(fields, func(field value.Column) order { return Comparator(field.Type) })
	return func(a, b value.Value) int {
		for i, compare := range orders {
			if c := compare(a.Fields()[i], b.Fields()[i]); c != 0 {
				return c
			}
		}
		return 0
	}
}

func unpadded(v value.Value) string { return strings.TrimRight(v.Text(), " ") }

// comparedAs returns the type in which a floating-point number is compared with another number.
// A DECIMAL is rounded to REAL, so that a REAL that prints as 0.1 equals the literal 0.1.
func comparedAs(s, t value.Type) value.Type {
	if max(s.Kind, t.Kind) == value.Real && min(s.Kind, t.Kind) >= value.Decimal {
		return value.Type{Kind: value.Real}
	}
	return doubleType
}

// sameEncoding reports whether equal values of two comparable types are held in the same way.
func sameEncoding(s, t value.Type) bool {
	return s.Kind != value.Char && t.Kind != value.Char && s.Kind != value.Record &&
		s.Kind.IsFloat() == t.Kind.IsFloat() && s.Scale == t.Scale
}

// adapt prepares a constant for comparison with a value of type t. It reads text as t if it can, and
// converts a number once instead of for each row.
func adapt(e *Expr, t value.Type) *Expr {
	var adapted *Expr
	var err error
	switch kind := e.Type.Kind; {
	case !e.IsConst():
		return e
	case kind.IsText() && t.Kind.IsNumeric():
		adapted, err = Number(e.Value.Text())
	case kind.IsText() && hasDate(t.Kind):
		adapted, err = convert(e, timestampType)
	case kind.IsText() && (t.Kind == value.Time || t.Kind == value.Boolean), kind.IsExact() && e.Type.Scale < t.Scale:
		adapted, err = convert(e, t)
	case kind.IsExact() && t.Kind.IsFloat():
		adapted, err = convert(e, comparedAs(e.Type, t))
	}
	if adapted == nil || err != nil || !adapted.IsConst() {
		return e
	}
	return adapted
}

// orderWith returns the order between values of t and *other, which it adapts.
func orderWith(t value.Type, other **Expr) (order, error) {
	e := adapt(*other, t)
	if _, err := Common(t, e.Type); err != nil {
		return nil, fmt.Errorf("cannot compare %s with %s; use CAST", t, e.Type)
	}
	*other = e
	return orderOf(t, e.Type), nil
}

// ordersWithFirst returns the order between args[0] and each later argument. It adapts constants in place.
func ordersWithFirst(args []*Expr) (orders []order, err error) {
	if len(args) == 2 {
		args[0] = adapt(args[0], args[1].Type)
	}
	orders = make([]order, len(args)-1)
	for i := 0; i < len(orders) && err == nil; i++ {
		orders[i], err = orderWith(args[0].Type, &args[i+1])
	}
	return orders, err
}

// JoinKeys returns hash keys for the condition a = b. It is true exactly if the keys are not NULL
// and value.Append encodes them alike.
func JoinKeys(a, b *Expr) (keyA, keyB *Expr, err error) {
	pair := []*Expr{a, b}
	if _, err := ordersWithFirst(pair); err != nil {
		return nil, nil, err
	}
	s, t := pair[0].Type, pair[1].Type
	switch {
	case s.Equal(t), sameEncoding(s, t), s.Kind == value.Null, t.Kind == value.Null:
	case s.Kind.IsFloat() || t.Kind.IsFloat():
		err = convertAll(pair, comparedAs(s, t))
	case s.Kind.IsText():
		return unpaddedKey(pair[0]), unpaddedKey(pair[1]), nil
	default:
		scale := max(s.Scale, t.Scale)
		return rescaledKey(pair[0], scale), rescaledKey(pair[1], scale), nil
	}
	return pair[0], pair[1], err
}

func unpaddedKey(x *Expr) *Expr {
	return node(varChar(x.Type.Length), []*Expr{x}, unary(func(v value.Value) (value.Value, error) {
		return value.OfText(unpadded(v)), nil
	})).finish("unpadded")
}

func rescaledKey(x *Expr, scale int) *Expr {
	e := node(decimalType(value.MaxPrecision, scale), []*Expr{x}, unary(func(v value.Value) (value.Value, error) {
		if n, ok := decimal.Rescale(v.Int(), x.Type.Scale, scale); ok {
			return value.OfInt(n), nil
		}
		return null, nil // too large to equal any value of the other side
	}))
	e.variant = "key"
	return e.finish(OpCast)
}
