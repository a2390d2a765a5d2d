// Package decimal does exact arithmetic on 64-bit integers that are scaled by a power of ten.
//
// Scales are between 0 and 19. Intermediate results have 128 bits, so an operation reports false
// only if its final result does not fit. Rounding is half away from zero.
package decimal

import (
	"cmp"
	"math"
	"math/bits"
)

const maxScale = 19

var pow10 = [maxScale + 1]uint64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
}

// Abs returns the magnitude of n, also for the smallest int64.
func Abs(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

func signed(magnitude uint64, negative bool) (int64, bool) {
	if negative {
		return -int64(magnitude), magnitude <= 1<<63
	}
	return int64(magnitude), magnitude <= math.MaxInt64
}

// Fits reports whether n has at most the given number of digits.
func Fits(n int64, precision int) bool { return Abs(n) < pow10[precision] }

// wide is a 128-bit integer in two's complement.
type wide struct{ hi, lo uint64 }

func widen(n int64, shift int) wide {
	hi, lo := bits.Mul64(uint64(n), pow10[shift])
	if n < 0 {
		hi -= pow10[shift]
	}
	return wide{hi, lo}
}

func (w wide) narrow() (int64, bool) { return int64(w.lo), int64(w.hi) == int64(w.lo)>>63 }

func align(a int64, scaleA int, b int64, scaleB int) (x, y wide) {
	scale := max(scaleA, scaleB)
	return widen(a, scale-scaleA), widen(b, scale-scaleB)
}

// Add returns a + b at the larger of the two scales.
func Add(a int64, scaleA int, b int64, scaleB int) (int64, bool) {
	x, y := align(a, scaleA, b, scaleB)
	lo, carry := bits.Add64(x.lo, y.lo, 0)
	return wide{x.hi + y.hi + carry, lo}.narrow()
}

// Sub returns a − b at the larger of the two scales.
func Sub(a int64, scaleA int, b int64, scaleB int) (int64, bool) {
	x, y := align(a, scaleA, b, scaleB)
	lo, borrow := bits.Sub64(x.lo, y.lo, 0)
	return wide{x.hi - y.hi - borrow, lo}.narrow()
}

// Compare returns -1, 0 or 1 as a is less than, equal to or greater than b.
func Compare(a int64, scaleA int, b int64, scaleB int) int {
	x, y := align(a, scaleA, b, scaleB)
	if x.hi != y.hi {
		return cmp.Compare(int64(x.hi), int64(y.hi))
	}
	return cmp.Compare(x.lo, y.lo)
}

// Mul returns a × b / 10^drop, rounded. drop is at most 19.
func Mul(a, b int64, drop int) (int64, bool) {
	hi, lo := bits.Mul64(Abs(a), Abs(b))
	if drop == 0 {
		n, ok := signed(lo, a^b < 0)
		return n, ok && hi == 0
	}
	return quotient(hi, lo, pow10[drop], a^b < 0, true)
}

// Div returns a × 10^shift / b, rounded. shift is at most 38.
func Div(a, b int64, shift int) (int64, bool) {
	hi, lo := bits.Mul64(Abs(a), pow10[min(shift, maxScale)])
	if shift > maxScale {
		// A dividend beyond 128 bits gives a quotient beyond 64.
		factor := pow10[shift-maxScale]
		top, middle := bits.Mul64(hi, factor)
		hi, lo = bits.Mul64(lo, factor)
		if hi += middle; top != 0 || hi < middle {
			return 0, false
		}
	}
	return quotient(hi, lo, Abs(b), a^b < 0, true)
}

// Quo returns a × 10^shift / b, truncated toward zero. shift is at most 19.
func Quo(a, b int64, shift int) (int64, bool) {
	hi, lo := bits.Mul64(Abs(a), pow10[shift])
	return quotient(hi, lo, Abs(b), a^b < 0, false)
}

func quotient(hi, lo, divisor uint64, negative, round bool) (int64, bool) {
	if hi >= divisor {
		return 0, false
	}
	q, r := bits.Div64(hi, lo, divisor)
	if round && r >= divisor-r && q < math.MaxUint64 {
		q++
	}
	return signed(q, negative)
}

// Rescale converts n from one scale to another.
func Rescale(n int64, from, to int) (int64, bool) {
	if to >= from {
		return widen(n, to-from).narrow()
	}
	return quotient(0, Abs(n), pow10[from-to], n < 0, true)
}

// Floor rounds n down to a whole number, and keeps its scale.
func Floor(n int64, scale int) (int64, bool) { return whole(n, scale, n < 0) }

// Ceil rounds n up to a whole number, and keeps its scale.
func Ceil(n int64, scale int) (int64, bool) { return whole(n, scale, n > 0) }

func whole(n int64, scale int, awayFromZero bool) (int64, bool) {
	fraction := Abs(n) % pow10[scale]
	magnitude := Abs(n) - fraction
	if awayFromZero && fraction != 0 {
		magnitude += pow10[scale]
	}
	return signed(magnitude, n < 0)
}
