package attr

import (
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/numeral"
)

// A number's payload holds its digits in base 100, without leading or trailing zeros. With e as the
// power of 100 of the first digit:
//
//	zero      128
//	positive  193+e, then 1+digit for each digit
//	negative  62-e, then 101-digit for each digit, then 102
//
// Payloads sort like the numbers, and their length is the size that DynamoDB charges.
const (
	zeroPayload  = "\x80"
	positiveBias = 193
	negativeBias = 62
	negativeEnd  = 102

	minPower     = -65 // 1E-130
	maxPower     = 62  // just below 1E+126
	maxPrecision = 38  // decimal digits
	maxPairs     = maxPrecision/2 + 1
)

var (
	errPrecision = Invalidf("Attempting to store more than 38 significant digits in a Number")
	errOverflow  = Invalidf("Number overflow. Attempting to store a number with magnitude larger than supported range")
	errUnderflow = Invalidf("Number underflow. Attempting to store a number with magnitude smaller than supported range")
)

// decimal is a view of a number's payload.
type decimal struct {
	negative bool
	high     int    // the power of 100 of the first digit
	digits   string // as stored; empty for zero
}

func unpack(payload string) decimal {
	switch {
	case payload == zeroPayload:
		return decimal{}
	case payload > zeroPayload:
		return decimal{high: int(payload[0]) - positiveBias, digits: payload[1:]}
	}
	return decimal{negative: true, high: negativeBias - int(payload[0]), digits: payload[1 : len(payload)-1]}
}

// low returns the power of 100 of the last digit.
func (d decimal) low() int { return d.high - len(d.digits) + 1 }

// digit returns the digit of the magnitude at a power of 100.
func (d decimal) digit(power int) int {
	switch i := d.high - power; {
	case i < 0 || i >= len(d.digits):
		return 0
	case d.negative:
		return 101 - int(d.digits[i])
	default:
		return int(d.digits[i]) - 1
	}
}

func (d decimal) sign() int {
	if d.negative {
		return -1
	}
	return 1
}

// precision counts the significant decimal digits of n base-100 digits, given the outer two.
func precision(n, first, last int) int {
	n *= 2
	if first < 10 {
		n--
	}
	if last%10 == 0 {
		n--
	}
	return n
}

// pack returns the number whose base-100 digits begin at the power high.
func pack(negative bool, high int, digits []byte) (Value, error) {
	for len(digits) > 0 && digits[0] == 0 {
		digits, high = digits[1:], high-1
	}
	for len(digits) > 0 && digits[len(digits)-1] == 0 {
		digits = digits[:len(digits)-1]
	}
	switch {
	case len(digits) == 0:
		return Value{N, zeroPayload}, nil
	case high > maxPower:
		return Value{}, errOverflow
	case high < minPower:
		return Value{}, errUnderflow
	case precision(len(digits), int(digits[0]), int(digits[len(digits)-1])) > maxPrecision:
		return Value{}, errPrecision
	}
	payload := make([]byte, 1, maxPairs+2)
	if negative {
		payload[0] = byte(negativeBias - high)
		for _, digit := range digits {
			payload = append(payload, 101-digit)
		}
		return Value{N, string(append(payload, negativeEnd))}, nil
	}
	payload[0] = byte(positiveBias + high)
	for _, digit := range digits {
		payload = append(payload, 1+digit)
	}
	return Value{N, string(payload)}, nil
}

// validNumber reports whether pack could have produced the payload.
func validNumber(payload string) bool {
	if len(payload) < 2 || payload < zeroPayload && payload[len(payload)-1] != negativeEnd {
		return payload == zeroPayload
	}
	d := unpack(payload)
	for power := d.low(); power <= d.high; power++ {
		if digit := d.digit(power); digit < 0 || digit > 99 {
			return false
		}
	}
	first, last := d.digit(d.high), d.digit(d.low())
	return first != 0 && last != 0 && precision(len(d.digits), first, last) <= maxPrecision
}

// ParseNumber parses a decimal number with an optional sign, fraction and exponent.
func ParseNumber(text string) (Value, error) {
	negative, whole, fraction, exponent, ok := numeral.Split(text)
	if !ok {
		return Value{}, Invalidf("The parameter cannot be converted to a numeric value: %s", text)
	}
	digits := strings.TrimLeft(whole+fraction, "0")
	first := exponent - len(fraction) + len(digits) - 1 // the power of 10 of the first digit
	if digits = strings.TrimRight(digits, "0"); len(digits) > maxPrecision {
		return Value{}, errPrecision
	}
	var pairs [maxPairs]byte
	high := first >> 1 // unlike division, shifting also rounds negative powers down
	for i := range len(digits) {
		power, digit := first-i, digits[i]-'0'
		if power&1 == 1 {
			digit *= 10
		}
		pairs[high-power>>1] += digit
	}
	return pack(negative, high, pairs[:])
}

// appendText appends d without an exponent and without redundant zeros.
func (d decimal) appendText(dst []byte) []byte {
	if d.negative {
		dst = append(dst, '-')
	}
	high, low := max(d.high, 0), min(d.low(), 0)
	for power := high; power >= low; power-- {
		digit := byte(d.digit(power))
		if power == -1 {
			dst = append(dst, '.')
		}
		if power < high || digit >= 10 {
			dst = append(dst, '0'+digit/10)
		}
		if power > low || power == 0 || digit%10 != 0 {
			dst = append(dst, '0'+digit%10)
		}
	}
	return dst
}

// Int returns a value of type N.
func Int(n int64) Value {
	v, _ := ParseNumber(strconv.FormatInt(n, 10)) // every int64 is in range
	return v
}

// Int64 returns a number without its fraction. ok is false if v is not a number or does not fit.
func (v Value) Int64() (n int64, ok bool) {
	if v.typ != N {
		return 0, false
	}
	whole, _, _ := strings.Cut(v.Text(), ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	return n, err == nil
}

// Add returns the exact sum of two numbers, or an error if it cannot be stored. It never rounds.
func Add(a, b Value) (Value, error) { return sum(unpack(a.payload), unpack(b.payload), 1) }

// Subtract is like Add for a - b.
func Subtract(a, b Value) (Value, error) { return sum(unpack(a.payload), unpack(b.payload), -1) }

// sum returns a + factor*b, where factor is 1 or -1.
func sum(a, b decimal, factor int) (Value, error) {
	high, low := max(a.high, b.high)+1, min(a.low(), b.low())
	column := func(power int) int { return a.sign()*a.digit(power) + factor*b.sign()*b.digit(power) }

	// The first column that does not cancel out decides the sign.
	leading := 0
	for power := high; power >= low && leading == 0; power-- {
		leading = column(power)
	}
	var digits [maxPower - minPower + maxPairs + 1]byte
	carry := 0
	for power := low; power <= high; power++ {
		total := column(power)
		if leading < 0 {
			total = -total
		}
		total += carry + 100 // borrow in advance, so that total is never negative
		digits[high-power], carry = byte(total%100), total/100-1
	}
	return pack(leading < 0, high, digits[:high-low+1])
}
