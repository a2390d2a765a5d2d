package hive

import (
	"strconv"
	"strings"
)

const (
	// DoubleDigits is the number of decimal digits that a double always keeps.
	DoubleDigits = 15
	// MaxDoubleInteger is the number up to which a double tells all integers apart.
	MaxDoubleInteger = 1 << 53
)

// FitsDouble reports whether a double keeps a decimal number: the number is an integer of at most
// MaxDoubleInteger, or it is what a program prints for the nearest double. Programs print the shortest
// form, up to 17 digits, or any number of digits with an exponent.
func FitsDouble(number string) bool {
	mantissa := number
	if at := strings.IndexAny(number, "eE"); at >= 0 {
		mantissa = number[:at]
	} else if len(number) <= DoubleDigits {
		return true
	} else if !strings.Contains(number, ".") {
		n, err := strconv.ParseInt(number, 10, 64)
		return err == nil && -MaxDoubleInteger <= n && n <= MaxDoubleInteger
	}
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return false
	}
	digits := significant(mantissa)
	printed := func(precision int) bool {
		text, _, _ := strings.Cut(strconv.FormatFloat(f, 'e', precision, 64), "e")
		return significant(text) == digits
	}
	longest := 17
	if mantissa != number {
		longest = 100 // bounds the work for a hostile number
	}
	return printed(-1) || len(digits) <= longest && printed(len(digits)-1)
}

func significant(mantissa string) string {
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}
