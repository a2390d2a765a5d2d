package aggregate

import (
	"math"
	"math/big"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
)

// dyadic is the number mantissa × 2^exponent. It holds sums and products of floats exactly.
// Like those of math/big, its methods set and return the receiver.
type dyadic struct {
	mantissa big.Int
	exponent int
}

// maxDyadicBits exceeds the width of any sum of squares of floats.
const maxDyadicBits = 4400

func (d *dyadic) setInt(n int64) *dyadic {
	d.mantissa.SetInt64(n)
	d.exponent = 0
	return d
}

func (d *dyadic) setFloat(f float64) *dyadic {
	fraction, exponent := math.Frexp(f)
	d.mantissa.SetInt64(int64(fraction * (1 << 53)))
	d.exponent = exponent - 53
	return d
}

func (d *dyadic) setProduct(x, y *dyadic) *dyadic {
	d.mantissa.Mul(&x.mantissa, &y.mantissa)
	d.exponent = x.exponent + y.exponent
	return d
}

func (d *dyadic) negate() *dyadic {
	d.mantissa.Neg(&d.mantissa)
	return d
}

// add adds x, which it may rescale. It leaves d in its shortest form.
func (d *dyadic) add(x *dyadic) *dyadic {
	exponent := min(d.exponent, x.exponent)
	d.mantissa.Lsh(&d.mantissa, uint(d.exponent-exponent))
	x.mantissa.Lsh(&x.mantissa, uint(x.exponent-exponent))
	x.exponent = exponent
	if d.mantissa.Add(&d.mantissa, &x.mantissa).Sign() == 0 {
		return d.setInt(0)
	}
	zeros := d.mantissa.TrailingZeroBits()
	d.mantissa.Rsh(&d.mantissa, zeros)
	d.exponent = exponent + int(zeros)
	return d
}

func (d *dyadic) big() *big.Float {
	f := new(big.Float).SetInt(&d.mantissa)
	return f.SetMantExp(f, d.exponent)
}

// over returns d divided by a positive number, with the precision of a float64.
func (d *dyadic) over(divisor *big.Int) *big.Float {
	return new(big.Float).SetPrec(53).Quo(d.big(), new(big.Float).SetInt(divisor))
}

// split returns the nearest float and the remainder, and reports whether their sum is d.
func (d *dyadic) split() (hi, lo float64, exact bool) {
	f := d.big()
	if hi = toFloat(f); !state.Finite(hi) {
		return 0, 0, false
	}
	lo, accuracy := f.Sub(f, big.NewFloat(hi)).Float64()
	return hi, lo, accuracy == big.Exact
}

func (d *dyadic) size() int { return d.mantissa.BitLen() / 8 }

func (d *dyadic) save(b []byte) []byte {
	b = state.AppendBytes(state.AppendInt(b, d.exponent), d.mantissa.Bytes())
	return state.AppendBool(b, d.mantissa.Sign() < 0)
}

func (d *dyadic) load(r *state.Reader) *dyadic {
	d.exponent = int(r.Between(-maxDyadicBits, maxDyadicBits))
	r.Require(d.mantissa.SetBytes(r.Bytes()).BitLen() <= maxDyadicBits)
	if r.Bool() {
		d.negate()
	}
	return d
}

func toFloat(f *big.Float) float64 {
	nearest, _ := f.Float64()
	return nearest
}
