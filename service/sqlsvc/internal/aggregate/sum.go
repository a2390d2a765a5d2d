package aggregate

import (
	"math"
	"math/big"
	"math/bits"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// intSum is SUM and AVG of integers and decimals.
type intSum struct {
	groups[intTotal]
	call Call
}

// intTotal has 128 bits, so only a result can overflow, and a sliding sum recovers afterwards.
type intTotal struct {
	count  int64
	hi, lo uint64
}

func (a *intSum) Add(id int, _ int64, v value.Value) {
	if t := &a.of[id]; !v.IsNull() {
		lo, carry := bits.Add64(t.lo, uint64(v.Int()), 0)
		*t = intTotal{count: t.count + 1, hi: t.hi + uint64(v.Int()>>63) + carry, lo: lo}
	}
}

func (a *intSum) Remove(id int, v value.Value) {
	if t := &a.of[id]; !v.IsNull() {
		lo, borrow := bits.Sub64(t.lo, uint64(v.Int()), 0)
		*t = intTotal{count: t.count - 1, hi: t.hi - uint64(v.Int()>>63) - borrow, lo: lo}
	}
}

func (a *intSum) Result(id int) (value.Value, error) {
	switch t := a.of[id]; {
	case t.count == 0:
		return value.Value{}, nil
	case a.call.Func == Avg:
		return value.OfInt(t.mean(a.call.Arg.Kind == value.Decimal)), nil
	case int64(t.hi) != int64(t.lo)>>63:
		return a.call.overflow()
	default:
		return value.OfInt(int64(t.lo)), nil
	}
}

// mean truncates like integer division, or rounds half away from zero like decimal division.
func (t intTotal) mean(round bool) int64 {
	sign, count := int64(1), uint64(t.count)
	if int64(t.hi) < 0 {
		lo, borrow := bits.Sub64(0, t.lo, 0)
		sign, t.hi, t.lo = -1, -t.hi-borrow, lo
	}
	quotient, remainder := bits.Div64(t.hi, t.lo, count)
	if round && 2*remainder >= count {
		quotient++
	}
	return sign * int64(quotient)
}

func (a *intSum) Save(b []byte, id int) []byte {
	t := a.of[id]
	return state.AppendInt(state.AppendInt(state.AppendInt(b, t.count), int64(t.hi)), int64(t.lo))
}

func (a *intSum) Load(r *state.Reader, id int) {
	count := r.Tally()
	t := intTotal{count: count, hi: uint64(r.Between(-(count+1)/2, count/2)), lo: uint64(r.Int())}
	// The division in mean requires a magnitude below count × 2^64.
	r.Require(count > 1 || t == intTotal{} || count == 1 && int64(t.hi) == int64(t.lo)>>63)
	a.of[id] = t
}

// floatSum is SUM and AVG of REAL and DOUBLE. The sum is exact and is rounded only for a result.
// A rounded running sum would keep the errors of rows that have left the frame: after 1e20 had
// come and gone, the small values beside it would be lost for ever.
type floatSum struct {
	groups[floatTotal]
	call Call
}

type floatTotal struct {
	count  int64
	hi, lo float64 // the rounded sum, and what rounding left out
	wide   *dyadic // the sum instead, only while two floats cannot hold it
}

const wideSize = 128

func (a *floatSum) Add(id int, _ int64, v value.Value) {
	if t := &a.of[id]; !v.IsNull() {
		t.count++
		a.add(t, v.Float())
	}
}

func (a *floatSum) Remove(id int, v value.Value) {
	if t := &a.of[id]; !v.IsNull() {
		t.count--
		a.add(t, -v.Float())
	}
}

func (a *floatSum) add(t *floatTotal, x float64) {
	if t.wide == nil {
		hi, carry := twoSum(t.hi, x)
		lo, lost := twoSum(t.lo, carry)
		if hi, lo = twoSum(hi, lo); lost == 0 && state.Finite(lo) {
			t.hi, t.lo = hi, lo
			return
		}
		a.meter.Charge(wideSize)
		t.wide = new(dyadic).setFloat(t.hi).add(new(dyadic).setFloat(t.lo))
	}
	if hi, lo, exact := t.wide.add(new(dyadic).setFloat(x)).split(); exact {
		a.meter.Refund(wideSize)
		t.hi, t.lo, t.wide = hi, lo, nil
	}
}

// twoSum returns the rounded sum and its exact error (Knuth). The error is NaN after an overflow.
func twoSum(a, b float64) (sum, lost float64) {
	sum = a + b
	fromB := sum - a
	return sum, (a - (sum - fromB)) + (b - fromB)
}

func (a *floatSum) Result(id int) (value.Value, error) {
	t := &a.of[id]
	if t.count == 0 {
		return value.Value{}, nil
	}
	if a.call.Func == Sum {
		if t.wide != nil {
			return a.call.floatResult(toFloat(t.wide.big()))
		}
		return value.OfFloat(t.hi), nil
	}
	if a.call.Arg.Kind == value.Real {
		return a.call.floatResult(float64(float32(t.mean())))
	}
	return a.call.floatResult(t.mean())
}

func (t *floatTotal) mean() float64 {
	if t.wide != nil {
		return toFloat(t.wide.over(big.NewInt(t.count)))
	}
	// The correction by the remainder makes the mean of equal values equal to them.
	n := float64(t.count)
	quotient := t.hi / n
	return quotient + (math.FMA(-quotient, n, t.hi)+t.lo)/n
}

func (a *floatSum) Close(id int) {
	if a.of[id].wide != nil {
		a.meter.Refund(wideSize)
	}
	a.groups.Close(id)
}

func (a *floatSum) Save(b []byte, id int) []byte {
	t := &a.of[id]
	if b = state.AppendBool(state.AppendInt(b, t.count), t.wide != nil); t.wide != nil {
		return t.wide.save(b)
	}
	return state.AppendFloat(state.AppendFloat(b, t.hi), t.lo)
}

func (a *floatSum) Load(r *state.Reader, id int) {
	t := &a.of[id]
	if t.count = r.Tally(); r.Bool() {
		a.meter.Charge(wideSize)
		t.wide = new(dyadic).load(r)
	} else {
		t.hi, t.lo = r.Float(), r.Float()
	}
}
