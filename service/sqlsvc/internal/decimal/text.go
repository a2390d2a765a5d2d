package decimal

import (
	"math"
	"strconv"

	"github.com/runnel-io/runnel/internal/lib/numeral"
)

// Append appends n with all the digits of its scale.
func Append(b []byte, n int64, scale int) []byte {
	if n < 0 {
		b = append(b, '-')
	}
	b = strconv.AppendUint(b, Abs(n)/pow10[scale], 10)
	if scale == 0 {
		return b
	}
	b = append(append(b, '.'), "0000000000000000000"[:scale]...)
	for i, fraction := len(b)-1, Abs(n)%pow10[scale]; fraction > 0; i, fraction = i-1, fraction/10 {
		b[i] += byte(fraction % 10)
	}
	return b
}

// Parse reads a number with an optional sign, fraction and exponent, and rounds it to scale. exact
// reports whether rounding lost nothing. The error is strconv.ErrSyntax or strconv.ErrRange.
func Parse(s string, scale int) (n int64, exact bool, err error) {
	negative, integer, fraction, exponent, ok := numeral.Split(s)
	if !ok {
		return 0, false, strconv.ErrSyntax
	}

	const limit = 1 << 63 / 10 // a larger magnitude cannot take another digit
	var magnitude uint64
	wanted := len(integer) + exponent + scale // digits that are still missing from the result
	exact = true
	for _, digits := range [...]string{integer, fraction} {
		for i := range len(digits) {
			switch digit := uint64(digits[i] - '0'); {
			case wanted > 0 && magnitude > limit:
				return 0, false, strconv.ErrRange
			case wanted > 0:
				magnitude = magnitude*10 + digit
			case wanted == 0 && digit >= 5:
				magnitude, exact = magnitude+1, false
			case digit != 0:
				exact = false
			}
			wanted--
		}
	}
	for ; wanted > 0 && magnitude != 0; wanted-- {
		if magnitude > limit {
			return 0, false, strconv.ErrRange
		}
		magnitude *= 10
	}
	if n, ok = signed(magnitude, negative); !ok {
		return 0, false, strconv.ErrRange
	}
	return n, exact, nil
}

// ToFloat returns the float64 that is nearest to n.
func ToFloat(n int64, scale int) float64 {
	if scale == 0 || Abs(n) <= 1<<53 {
		return float64(n) / float64(pow10[scale])
	}
	// Converting and then dividing would round twice.
	var buf [32]byte
	f, _ := strconv.ParseFloat(string(Append(buf[:0], n, scale)), 64) // the text is always valid
	return f
}

// FromFloat rounds a number of 32 or 64 bits to scale. It rounds the digits that the number prints
// as, so 1.005 becomes 1.01 although the nearest float64 is slightly smaller.
func FromFloat(f float64, bitSize, scale int) (int64, bool) {
	if scale == 0 {
		f = math.Round(f)
		return int64(f), f >= -(1<<63) && f < 1<<63
	}
	var buf [32]byte
	n, _, err := Parse(string(strconv.AppendFloat(buf[:0], f, 'e', -1, bitSize)), scale)
	return n, err == nil
}
