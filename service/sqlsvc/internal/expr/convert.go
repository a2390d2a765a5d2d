package expr

import (
	"fmt"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Cast returns CAST(x AS t).
func Cast(x *Expr, t value.Type) (*Expr, error) {
	f, err := cast.Explicit(x.Type, t)
	if err != nil {
		return nil, err
	}
	if t.Kind != value.Decimal {
		return convert(x, t)
	}
	e := node(t, []*Expr{x}, unary(f))
	e.variant = "checked"
	return e.finish(OpCast), nil
}

// Assign converts x for insertion into a column. It counts the values that it cuts at the given
// place, such as `column "S"."A"`.
func Assign(x *Expr, column value.Column, place string) (*Expr, error) {
	x, err := convertAt(x, column.Type, place)
	if err != nil || !column.NotNull {
		return x, err
	}
	errNull := value.NullValue.Errorf("column %q is NOT NULL", column.Name)
	e := node(x.Type, []*Expr{x}, func(env *environment, e *Expr) Func {
		arg := env.compile(e.Args[0])
		return func(row *value.Row) (value.Value, error) {
			v, err := arg(row)
			if err == nil && v.IsNull() {
				return null, errNull
			}
			return v, err
		}
	})
	e.variant = "not null"
	return e.finish(OpCast), nil
}

// convert returns an implicit cast.
func convert(x *Expr, to value.Type) (*Expr, error) { return convertAt(x, to, "") }

// convertAt is convert, and counts the values that it cuts unless place is empty.
func convertAt(x *Expr, to value.Type, place string) (*Expr, error) {
	from := x.Type
	if from.Equal(to) {
		return x, nil
	}
	f, err := cast.Assignment(from, to)
	if err != nil {
		return nil, err
	}
	emit := unary(f)
	switch {
	case cast.Unchanged(from, to):
		emit = passThrough
	case place != "" && from.Length > to.Length && (to.Kind.IsBinary() || from.Kind.IsText() && to.Kind.IsText()):
		place += " " + to.String()
		emit = strict(func(env *environment, args []value.Value) (value.Value, error) {
			if cast.Cuts(args[0].Text(), to) {
				env.countCut(place)
			}
			return f(args[0])
		})
	case to.Kind == value.Char, to.Kind == value.VarChar && !from.Kind.IsText():
		emit = strict(func(env *environment, args []value.Value) (value.Value, error) {
			b, err := cast.AppendCast(env.buffer(), args[0], from, to)
			if err != nil {
				return null, err
			}
			return env.text(b)
		})
	}
	return node(to, []*Expr{x}, emit).finish(OpCast), nil
}

// convertAll replaces each element of list with its conversion.
func convertAll(list []*Expr, to value.Type) (err error) {
	for i := 0; i < len(list) && err == nil; i++ {
		list[i], err = convert(list[i], to)
	}
	return err
}

// unify converts the elements of list to their common type, in place.
func unify(list []*Expr) (t value.Type, err error) {
	for _, e := range list {
		if t, err = Common(t, e.Type); err != nil {
			return t, err
		}
	}
	return t, convertAll(list, t)
}

// Common returns the type that can hold values of all the given types.
func Common(types ...value.Type) (value.Type, error) {
	var a value.Type
	for _, b := range types {
		switch {
		case b.Kind == value.Null, a.Equal(b):
		case a.Kind == value.Null:
			a = b
		case a.Kind.IsNumeric() && b.Kind.IsNumeric() && max(a.Kind, b.Kind) == value.Decimal:
			scale := max(a.Scale, b.Scale)
			a = decimalType(max(wholeDigits(a), wholeDigits(b))+scale, scale)
		case a.Kind.IsNumeric() && b.Kind.IsNumeric():
			a = value.Type{Kind: max(a.Kind, b.Kind)}
		case a.Kind.IsText() && b.Kind.IsText():
			a = varChar(max(a.Length, b.Length))
		case a.Kind.IsBinary() && b.Kind.IsBinary():
			a = value.Type{Kind: value.VarBinary, Length: max(a.Length, b.Length)}
		case hasDate(a.Kind) && hasDate(b.Kind):
			a = timestampType
		case a.Kind == value.Interval && b.Kind == value.Interval && a.IsMonths() == b.IsMonths():
			a.From, a.To = min(a.From, b.From), max(a.To, b.To)
		default:
			return value.Type{}, fmt.Errorf("types %s and %s do not match; use CAST", a, b)
		}
	}
	return a, nil
}

func hasDate(k value.Kind) bool { return k == value.Date || k == value.Timestamp }

func decimalType(precision, scale int) value.Type {
	return value.Type{Kind: value.Decimal, Precision: min(precision, value.MaxPrecision), Scale: scale}
}

// wholeDigits returns the number of digits before the point in an exact type.
func wholeDigits(t value.Type) int {
	if t.Kind == value.Decimal {
		return t.Precision - t.Scale
	}
	return [...]int{value.TinyInt: 3, value.SmallInt: 5, value.Integer: 10, value.BigInt: 19}[t.Kind]
}
