package cast

import (
	"bytes"
	"errors"
	"math"
	"strconv"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Overflow returns the row error for a result that does not fit t.
func Overflow(t value.Type) error {
	return value.NumericOverflow.Errorf("value is out of range for %s", t)
}

// FitsInteger reports whether n is in the range of a kind that is held as an integer.
func FitsInteger(n int64, kind value.Kind) bool {
	switch kind {
	case value.TinyInt:
		return n == int64(int8(n))
	case value.SmallInt:
		return n == int64(int16(n))
	case value.Integer:
		return n == int64(int32(n))
	case value.Date, value.Timestamp:
		return n >= minTimestamp && n <= maxTimestamp
	}
	return true
}

// Exact returns the result of a checked operation as a value of t. It fails if ok is false or n is
// out of range.
func Exact(n int64, ok bool, t *value.Type) (value.Value, error) {
	if !ok || !FitsInteger(n, t.Kind) {
		return value.Value{}, Overflow(*t)
	}
	return value.OfInt(n), nil
}

// Float returns f as a REAL or DOUBLE. It fails if the result is not finite.
func Float(f float64, kind value.Kind) (value.Value, error) {
	if kind == value.Real {
		f = float64(float32(f))
	}
	if math.Abs(f) <= math.MaxFloat64 {
		return value.OfFloat(f), nil
	}
	return value.Value{}, Overflow(value.Type{Kind: kind})
}

// ToFloat returns a function that reads values of a numeric type as float64.
func ToFloat(t value.Type) func(value.Value) float64 {
	switch scale := t.Scale; {
	case t.Kind.IsFloat():
		return value.Value.Float
	case scale > 0:
		return func(v value.Value) float64 { return decimal.ToFloat(v.Int(), scale) }
	}
	return func(v value.Value) float64 { return float64(v.Int()) }
}

// BitSize returns 32 for REAL and 64 for DOUBLE.
func BitSize(kind value.Kind) int {
	if kind == value.Real {
		return 32
	}
	return 64
}

func betweenNumbers(from, to value.Type) Func {
	switch {
	case to.Kind.IsFloat():
		read := ToFloat(from)
		return func(v value.Value) (value.Value, error) { return Float(read(v), to.Kind) }
	case from.Kind.IsFloat():
		return func(v value.Value) (value.Value, error) {
			n, ok := decimal.FromFloat(v.Float(), BitSize(from.Kind), to.Scale)
			return Exact(n, ok, &to)
		}
	}
	return func(v value.Value) (value.Value, error) {
		n, ok := decimal.Rescale(v.Int(), from.Scale, to.Scale)
		return Exact(n, ok, &to)
	}
}

// ParseDecimal reads a number and rounds it to scale. exact reports whether rounding lost nothing.
func ParseDecimal(s string, scale int) (n int64, exact bool, err error) {
	if n, exact, err = decimal.Parse(s, scale); err != nil {
		return 0, false, numberError(s, err)
	}
	return n, exact, nil
}

// ParseFloat reads a REAL or DOUBLE in decimal notation.
func ParseFloat(s string, kind value.Kind) (value.Value, error) {
	for i := range len(s) {
		// strconv would also accept Inf, NaN, underscores and hexadecimal numbers.
		if c := s[i]; c > '9' && c != 'e' && c != 'E' {
			return value.Value{}, numberError(s, strconv.ErrSyntax)
		}
	}
	f, err := strconv.ParseFloat(s, BitSize(kind))
	if err != nil {
		return value.Value{}, numberError(s, err)
	}
	return value.OfFloat(f), nil
}

func numberError(s string, cause error) error {
	if errors.Is(cause, strconv.ErrRange) {
		return value.NumericOverflow.Errorf("number %s is out of range", Quote(s))
	}
	return value.CoercionError.Errorf("%s is not a number", Quote(s))
}

// AppendFloat appends a finite number of 32 or 64 bits in Java's notation: 3.0, 0.001, 1.0E-4, 1.0E7.
func AppendFloat(b []byte, f float64, bitSize int) []byte {
	if size := math.Abs(f); size < 1e7 && f == math.Trunc(f) {
		return append(strconv.AppendInt(b, int64(f), 10), ".0"...)
	} else if size >= 1e-3 && size < 1e7 {
		return strconv.AppendFloat(b, f, 'f', -1, bitSize)
	}
	var buf [32]byte
	mantissa, exponent, _ := bytes.Cut(strconv.AppendFloat(buf[:0], f, 'E', -1, bitSize), []byte("E"))
	if b = append(b, mantissa...); bytes.IndexByte(mantissa, '.') < 0 {
		b = append(b, ".0"...)
	}
	if b = append(b, 'E'); math.Abs(f) < 1 {
		b = append(b, '-')
	}
	return append(b, bytes.TrimLeft(exponent, "+-0")...)
}
