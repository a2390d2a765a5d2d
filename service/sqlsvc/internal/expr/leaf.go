package expr

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Const returns a constant.
func Const(t value.Type, v value.Value) *Expr {
	return &Expr{Op: OpConst, Type: t, Value: v, size: 1 + len(v.Text())/8, emit: func(*environment, *Expr) Func {
		return func(*value.Row) (value.Value, error) { return v, nil }
	}}
}

// Null returns the literal NULL, which converts to every type.
func Null() *Expr { return Const(value.Type{}, null) }

// Bool returns TRUE or FALSE.
func Bool(b bool) *Expr { return Const(booleanType, value.OfBool(b)) }

// Text returns a text literal.
func Text(s string) *Expr {
	return Const(value.Type{Kind: value.VarChar, Length: max(1, utf8.RuneCountInString(s))}, value.OfText(s))
}

// Bytes returns a binary literal.
func Bytes(s string) *Expr {
	return Const(value.Type{Kind: value.VarBinary, Length: max(1, len(s))}, value.OfText(s))
}

// Number returns a numeric literal, which may have a sign. It is a DOUBLE if it has an exponent, or
// a fraction with more digits than a DECIMAL holds.
func Number(text string) (*Expr, error) {
	whole, fraction, point := strings.Cut(text, ".")
	digits := len(strings.TrimLeft(whole, "+-0")) + len(fraction)
	if strings.ContainsAny(text, "eE") || point && digits > value.MaxPrecision {
		return Literal(doubleType, text)
	}
	n, _, err := cast.ParseDecimal(text, len(fraction))
	switch {
	case err != nil && point:
		return Literal(doubleType, text)
	case err != nil:
		return nil, plain(err)
	case point:
		return Const(decimalType(max(digits, 1), len(fraction)), value.OfInt(n)), nil
	case cast.FitsInteger(n, value.Integer):
		return Const(integerType, value.OfInt(n)), nil
	}
	return Const(bigIntType, value.OfInt(n)), nil
}

// Literal returns a typed literal, such as TIMESTAMP '2024-03-05 10:17:42'.
func Literal(t value.Type, text string) (*Expr, error) {
	v, err := cast.Parser(t)(text)
	if err != nil {
		return nil, plain(err)
	}
	return Const(t, v), nil
}

// plain turns a row error into an error in the code.
func plain(err error) error {
	if rowErr, ok := errors.AsType[*value.RowError](err); ok {
		return errors.New(rowErr.Message)
	}
	return err
}

// Column reads Row.Values[index].
func Column(index int, t value.Type) *Expr {
	return &Expr{Op: OpColumn, Type: t, Index: index, size: 1, emit: func(*environment, *Expr) Func {
		return func(row *value.Row) (value.Value, error) { return row.Values[index], nil }
	}}
}

// RowTime reads Row.Time.
func RowTime() *Expr {
	return &Expr{Op: OpRowTime, Type: timestampType, size: 1, emit: func(*environment, *Expr) Func {
		return func(row *value.Row) (value.Value, error) { return value.OfInt(row.Time), nil }
	}}
}

// Field reads a field of a record. Every field of a NULL record is NULL.
func Field(record *Expr, name string) (*Expr, error) {
	if record.Type.Kind != value.Record {
		return nil, fmt.Errorf("cannot read field %q: %s is not a record", name, record.Type)
	}
	var names []string
	for i, field := range record.Type.Fields {
		if field.Name == name {
			e := node(field.Type, []*Expr{record}, unary(func(v value.Value) (value.Value, error) { return v.Fields()[i], nil }))
			e.Index = i
			return e.finish(OpField), nil
		}
		names = append(names, field.Name)
	}
	for _, other := range names {
		if strings.EqualFold(other, name) {
			return nil, fmt.Errorf("the record has no field %q; did you mean %q, in double quotes?", name, other)
		}
	}
	return nil, fmt.Errorf("the record has no field %q; its fields are %s", name, cast.Quote(strings.Join(names, ", ")))
}
