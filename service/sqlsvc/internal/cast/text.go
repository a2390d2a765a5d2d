package cast

import (
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/decimal"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// Quote quotes a piece of data for an error message, and shortens it if it is long.
func Quote(s string) string {
	if short := Prefix(s, 100); len(short) < len(s) {
		return strconv.Quote(short) + "..."
	}
	return strconv.Quote(s)
}

// Prefix returns the first n code points of s.
func Prefix(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for i := range s {
		if n <= 0 {
			return s[:i]
		}
		n--
	}
	return s
}

// Fit cuts s to the length of a text or binary type, and pads it if that length is fixed.
func Fit(s string, t value.Type) string {
	if t.Kind.IsBinary() {
		s = s[:min(len(s), t.Length)]
	} else {
		s = Prefix(s, t.Length)
	}
	switch t.Kind {
	case value.Char:
		return s + strings.Repeat(" ", t.Length-utf8.RuneCountInString(s))
	case value.Binary:
		return s + strings.Repeat("\x00", t.Length-len(s))
	}
	return s
}

// Cuts reports whether Fit would remove more than trailing spaces from s.
func Cuts(s string, t value.Type) bool {
	if len(s) <= t.Length || t.Kind.IsBinary() {
		return len(s) > t.Length
	}
	return strings.TrimLeft(s[len(Prefix(s, t.Length)):], " ") != ""
}

// Parser returns the conversion of text to a type by the rules of Assignment. It ignores white
// space around anything but text.
func Parser(to value.Type) func(string) (value.Value, error) {
	switch {
	case to.Kind.IsText(), to.Kind.IsBinary():
		return func(s string) (value.Value, error) { return value.OfText(Fit(s, to)), nil }
	case to.Kind.IsFloat():
		return func(s string) (value.Value, error) { return ParseFloat(strings.TrimSpace(s), to.Kind) }
	case to.Kind.IsExact():
		return func(s string) (value.Value, error) {
			n, _, err := ParseDecimal(strings.TrimSpace(s), to.Scale)
			if err != nil {
				return value.Value{}, err
			}
			return Exact(n, true, &to)
		}
	}
	return func(s string) (value.Value, error) {
		var n int64
		var ok bool
		switch s := strings.TrimSpace(s); to.Kind {
		case value.Boolean:
			if strings.EqualFold(s, "unknown") {
				return value.Value{}, nil
			}
			if truth := strings.EqualFold(s, "true"); truth || strings.EqualFold(s, "false") {
				return value.OfBool(truth), nil
			}
		case value.Date:
			n, ok = ParseDate(s)
		case value.Time:
			n, ok = ParseTime(s)
		case value.Timestamp:
			n, ok = ParseTimestamp(s)
		case value.Interval:
			n, ok = parseInterval(s, to.From, to.To)
		}
		if !ok {
			return value.Value{}, value.CoercionError.Errorf("%s is not a valid %s", Quote(s), to)
		}
		return value.OfInt(n), nil
	}
}

// AppendText appends v as an output record shows it, without quotes.
func AppendText(b []byte, v value.Value, t value.Type) []byte {
	if v.IsNull() {
		return append(b, "null"...)
	}
	switch t.Kind {
	case value.Boolean:
		return strconv.AppendBool(b, v.Bool())
	case value.Decimal:
		return decimal.Append(b, v.Int(), t.Scale)
	case value.Real, value.Double:
		return AppendFloat(b, v.Float(), BitSize(t.Kind))
	case value.Char, value.VarChar:
		return append(b, v.Text()...)
	case value.Binary, value.VarBinary:
		return base64.StdEncoding.AppendEncode(b, []byte(v.Text()))
	case value.Date:
		return AppendDate(b, v.Int())
	case value.Time:
		return AppendTime(b, v.Int())
	case value.Timestamp:
		return AppendTimestamp(b, v.Int())
	case value.Interval:
		return appendInterval(b, v.Int(), t.From, t.To)
	case value.Record:
		b = append(b, '(')
		for i, field := range v.Fields() {
			if i > 0 {
				b = append(b, ", "...)
			}
			b = AppendText(b, field, t.Fields[i].Type)
		}
		return append(b, ')')
	}
	return strconv.AppendInt(b, v.Int(), 10)
}

// AppendCast appends the result of casting v, which is not NULL or binary, to a text type.
func AppendCast(b []byte, v value.Value, from, to value.Type) ([]byte, error) {
	start := len(b)
	end := start + to.Length
	if from.Kind.IsText() {
		s := Prefix(v.Text(), to.Length)
		v, end = value.OfText(s), end+len(s)-utf8.RuneCountInString(s)
	}
	b = AppendText(b, v, from)
	switch from.Kind {
	case value.Boolean:
		for i := start; i < len(b); i++ {
			b[i] -= 'a' - 'A'
		}
	case value.Time, value.Timestamp:
		if v.Int()%1000 == 0 || len(b) > end {
			b = b[:len(b)-len(".000")]
		}
	case value.Interval:
		b = b[:min(len(b), end)]
	}
	if len(b) > end {
		return b[:start], value.CoercionError.Errorf("%s does not fit in %s", string(b[start:]), to)
	}
	for to.Kind == value.Char && len(b) < end {
		b = append(b, ' ')
	}
	return b, nil
}
