package format

import (
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// This file decides whether a value fits a type that was inferred from a sample. Nobody chose such a
// type, so the lenient conversions of AWS, such as "yes" to FALSE or "007" to 7, must not apply.

// Every decimal number of at most safeDigits digits survives as a DOUBLE, and no program prints a
// DOUBLE with more than maxDoubleDigits to preserve it.
const safeDigits, maxDoubleDigits = 15, 17

// isMissingField reports whether a CSV field is a usual word for a missing value.
func isMissingField(field string) bool {
	switch strings.TrimSpace(field) {
	case "NA", "N/A", "n/a", "#N/A", "NaN", "nan", "None", `\N`:
		return true
	}
	return isNullField(field)
}

// significantDigits returns the digits of a JSON number without the zeros at both ends.
func significantDigits(number string) string {
	if end := strings.IndexAny(number, "eE"); end >= 0 {
		number = number[:end]
	}
	return strings.Trim(strings.Replace(number, ".", "", 1), "-0")
}

// fitsDouble reports whether the nearest DOUBLE has all digits of a JSON number.
func fitsDouble(number string) bool {
	if len(number) <= safeDigits && !strings.ContainsAny(number, "eE") {
		return true
	}
	digits := significantDigits(number)
	f, err := strconv.ParseFloat(number, 64)
	if err != nil || len(digits) > maxDoubleDigits {
		return false
	}
	// The shortest form is not always the nearest one of its length, so both are tried.
	return significantDigits(strconv.FormatFloat(f, 'e', -1, 64)) == digits ||
		significantDigits(strconv.FormatFloat(f, 'e', len(digits)-1, 64)) == digits
}

// keeps reports whether converting text to the column's inferred type would preserve its meaning.
func (c *column) keeps(text string) bool {
	text = strings.TrimSpace(text)
	switch found := fieldKind(text); {
	case c.kind == value.Double:
		return isNumber(text) && fitsDouble(text)
	case c.kind.IsNumeric():
		return found.IsNumeric()
	default:
		return found == c.kind
	}
}

// isNumber reports whether text is a number in JSON's syntax, which excludes codes such as 007.
func isNumber(text string) bool {
	s := scanner{text: text}
	return s.number(0, &token{}) == len(text)
}
