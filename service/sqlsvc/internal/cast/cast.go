// Package cast converts SQL values to other types, and to and from text.
//
// Everything in it is safe for concurrent use. A value that does not convert gives a *value.RowError.
package cast

import (
	"fmt"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Func converts one value. NULL stays NULL.
type Func = func(value.Value) (value.Value, error)

// Explicit returns the conversion of CAST, or an error if there is none between the types.
func Explicit(from, to value.Type) (Func, error) {
	convert := conversion(from, to)
	if convert == nil {
		return nil, fmt.Errorf("cannot cast %s to %s%s", from, to, hint(from.Kind, to.Kind))
	}
	if to.Kind != value.Decimal {
		return skipNull(convert), nil
	}
	return skipNull(func(v value.Value) (value.Value, error) {
		v, err := convert(v)
		if err == nil && !decimal.Fits(v.Int(), to.Precision) {
			return value.Value{}, Overflow(to)
		}
		return v, err
	}), nil
}

// Assignment returns the conversion of INSERT. Unlike CAST, it does not enforce the precision of a
// DECIMAL, because applications that ran on AWS declare too few digits.
func Assignment(from, to value.Type) (Func, error) {
	convert := conversion(from, to)
	if convert == nil {
		return nil, fmt.Errorf("cannot assign %s to %s%s", from, to, hint(from.Kind, to.Kind))
	}
	return skipNull(convert), nil
}

// Unchanged reports whether Assignment returns every value as it is.
func Unchanged(from, to value.Type) bool {
	switch {
	case from.Kind == value.Null, from.Equal(to):
		return true
	case to.Kind.IsInteger():
		return from.Kind.IsInteger() && from.Kind <= to.Kind
	case to.Kind == value.Decimal:
		return from.Kind.IsExact() && from.Scale == to.Scale
	case to.Kind == value.VarChar && from.Kind.IsText(), to.Kind == value.VarBinary && from.Kind.IsBinary():
		return from.Length <= to.Length
	case to.Kind == value.Interval && from.Kind == value.Interval:
		return from.IsMonths() == to.IsMonths() && from.To <= to.To
	case to.Kind == value.Timestamp:
		return from.Kind.IsDatetime() // a TIME falls on 1970-01-01, because the engine has no clock
	}
	return from.Kind == value.Real && to.Kind == value.Double
}

func hint(from, to value.Kind) string {
	switch {
	case from == value.Timestamp && to.IsNumeric():
		return "; use UNIX_TIMESTAMP"
	case from.IsNumeric() && to == value.Timestamp:
		return "; use TO_TIMESTAMP"
	}
	return ""
}

func skipNull(convert Func) Func {
	return func(v value.Value) (value.Value, error) {
		if v.IsNull() {
			return v, nil
		}
		return convert(v)
	}
}

// conversion returns nil if there is none. The result must not be called with NULL.
func conversion(from, to value.Type) Func {
	switch {
	case Unchanged(from, to):
		return func(v value.Value) (value.Value, error) { return v, nil }
	case from.Kind.IsBinary() != to.Kind.IsBinary(), from.Kind == value.Record, to.Kind == value.Record, to.Kind == value.Null:
		return nil
	case from.Kind.IsText() && to.Kind.IsText(), from.Kind.IsBinary():
		return func(v value.Value) (value.Value, error) { return value.OfText(Fit(v.Text(), to)), nil }
	case from.Kind.IsText():
		parse := Parser(to)
		return func(v value.Value) (value.Value, error) { return parse(v.Text()) }
	case to.Kind.IsText():
		return func(v value.Value) (value.Value, error) {
			b, err := AppendCast(nil, v, from, to)
			return value.OfBytes(b), err
		}
	case from.Kind.IsNumeric() && to.Kind.IsNumeric():
		return betweenNumbers(from, to)
	case from.Kind == value.Timestamp && to.Kind == value.Date:
		return func(v value.Value) (value.Value, error) { return value.OfInt(v.Int() - TimeOfDay(v.Int())), nil }
	case from.Kind == value.Timestamp && to.Kind == value.Time:
		return func(v value.Value) (value.Value, error) { return value.OfInt(TimeOfDay(v.Int())), nil }
	case from.Kind == value.Interval:
		return fromInterval(from, to)
	case from.Kind.IsExact() && to.Kind == value.Interval && to.From == to.To:
		return func(v value.Value) (value.Value, error) {
			n, ok := decimal.Mul(v.Int(), to.To.Size(), from.Scale)
			return Exact(n, ok, &to)
		}
	}
	return nil
}
