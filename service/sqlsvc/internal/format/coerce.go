package format

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// column converts source values to one column's type.
type column struct {
	source   *token // where the JSON scanner stores the value
	kind     value.Kind
	used     bool
	inferred bool
	index    int
	day      dayCache
	typ      value.Type
	name     string
	place    string // for value.Losses; set at the first cut
}

var powersOfTen = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18}

// fromDecimal converts common numbers without reading their text again. If it returns false,
// coerce decides.
func (c *column) fromDecimal(t *token) (value.Value, bool) {
	magnitude := max(t.digits, -t.digits)
	switch {
	case c.kind.IsInteger():
		return value.OfInt(t.digits), t.scale == 0 && cast.FitsInteger(t.digits, c.kind)
	// A quotient of two exactly represented numbers is correctly rounded.
	case c.kind == value.Double:
		return value.OfFloat(float64(t.digits) / float64(powersOfTen[t.scale])), magnitude < powersOfTen[safeDigits] || magnitude <= 1<<53 && !c.inferred
	case c.kind == value.Real:
		return value.OfFloat(float64(float32(t.digits) / float32(powersOfTen[t.scale]))), magnitude <= 1<<24 && t.scale <= 10
	case c.kind == value.Decimal:
		if shift := c.typ.Scale - int(t.scale); shift >= 0 && shift < len(powersOfTen) {
			return value.OfInt(t.digits * powersOfTen[shift]), magnitude < powersOfTen[len(powersOfTen)-1-shift]
		}
	}
	return value.Value{}, false
}

// coerce converts the text of a JSON value that is not null. A CSV field counts as a string.
// Text and binary values keep their length.
func (c *column) coerce(kind tokenKind, text string) (value.Value, bool) {
	if c.kind.IsText() {
		if !utf8.ValidString(text) {
			return value.Value{}, false
		}
		return value.OfText(text), true
	}
	if c.inferred && !c.keeps(text) {
		return value.Value{}, false
	}
	switch kind {
	case tokenASCII, tokenString:
		return c.parse(strings.TrimSpace(text))
	case tokenTrue, tokenFalse:
		return c.fromBool(kind == tokenTrue)
	case tokenDecimal, tokenNumber:
		if c.kind == value.Boolean {
			first := strings.IndexAny(text, "123456789eE")
			return value.OfBool(first >= 0 && text[first] <= '9'), true
		}
		if c.kind.IsNumeric() {
			return c.parse(text)
		}
	}
	return value.Value{}, false
}

func (c *column) fromBool(b bool) (value.Value, bool) {
	v := value.OfBool(b)
	switch {
	case c.kind.IsNumeric():
		return c.parse(strconv.FormatInt(v.Int(), 10))
	case c.kind == value.VarBinary:
		return value.OfBytes([]byte{byte(v.Int())}), true
	case c.kind == value.Binary:
		return value.OfBytes(append(make([]byte, c.typ.Length-1, c.typ.Length), byte(v.Int()))), true
	}
	return v, c.kind == value.Boolean
}

// parse converts a string to a type other than text.
func (c *column) parse(text string) (value.Value, bool) {
	var n int64
	var ok bool
	switch c.kind {
	case value.Boolean:
		return value.OfBool(strings.EqualFold(text, "true")), true
	case value.Real, value.Double:
		v, err := cast.ParseFloat(text, c.kind)
		return v, err == nil
	case value.Binary, value.VarBinary:
		if len(text) < len("X''") || !strings.EqualFold(text[:2], "X'") || !strings.HasSuffix(text, "'") {
			break
		}
		b, err := hex.DecodeString(text[2 : len(text)-1])
		return value.OfBytes(b), err == nil
	case value.Timestamp:
		if v, ok := c.day.parse(text); ok {
			return v, true
		}
		n, ok = cast.ParseTimestamp(text)
	case value.Date:
		n, ok = cast.ParseDate(text)
	case value.Time:
		n, ok = cast.ParseTime(text)
	default:
		n, exact, err := cast.ParseDecimal(text, c.typ.Scale)
		return value.OfInt(n), err == nil && (c.kind == value.Decimal || exact && cast.FitsInteger(n, c.kind))
	}
	return value.OfInt(n), ok
}

func (c *column) coercionError(kind tokenKind, text string) *value.RowError {
	var hint string
	switch {
	case !utf8.ValidString(text):
		hint = ": it is not valid UTF-8"
	case c.inferred:
		hint = " without changing it; that type was inferred from a sample, so declare the column with another"
	case c.kind.IsDatetime() && (kind == tokenDecimal || kind == tokenNumber):
		hint = "; declare the column as BIGINT and use TO_TIMESTAMP"
	case c.kind == value.Timestamp, c.kind == value.Date:
		hint = "; write it as 2024-03-05 10:17:42, or declare the column as VARCHAR and use CHAR_TO_TIMESTAMP"
	}
	return &value.RowError{
		Name:    value.CoercionError,
		Message: fmt.Sprintf("column %s: cannot convert %s to %s%s", quote(c.name), quote(text), c.typ, hint),
	}
}

// quote returns the start of a user's text for an error message.
func quote(text string) string {
	const maxRunes = 64
	if short := cast.Prefix(text, maxRunes); len(short) < len(text) {
		return strconv.Quote(short) + "..."
	}
	return strconv.Quote(text)
}

// encodingHint names the encoding of a record that is recognizably not UTF-8 text, or returns "".
func encodingHint(record string) string {
	switch {
	case strings.HasPrefix(record, "\x1f\x8b"):
		return "; the record is compressed with gzip and needs a pre-processor"
	case strings.HasPrefix(record, "\xf3\x89\x9a\xc2"):
		return "; the record is a KPL aggregate and needs a pre-processor"
	case strings.HasPrefix(record, "\xff\xfe"), strings.HasPrefix(record, "\xfe\xff"):
		return "; the record is in UTF-16 and must be converted to UTF-8"
	}
	return ""
}
