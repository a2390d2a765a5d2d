package aggregate

import (
	"math"
	"math/big"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// variance is the variances and standard deviations. Its sums are exact, so n·Σx² − (Σx)² loses
// nothing to cancellation, and rows can be removed in any order.
type variance struct {
	groups[moments]
	call Call
	x, y dyadic // scratch space
}

type moments struct {
	count        int64
	sum, squares dyadic
}

func (m *moments) size() int {
	if m.count == 0 {
		return 0
	}
	const spareWords = 64 // bytes that math/big allocates beyond two short numbers
	return spareWords + m.sum.size() + m.squares.size()
}

func (a *variance) Add(id int, _ int64, v value.Value) { a.add(&a.of[id], v, 1) }
func (a *variance) Remove(id int, v value.Value)       { a.add(&a.of[id], v, -1) }

func (a *variance) add(m *moments, v value.Value, sign int64) {
	switch {
	case v.IsNull():
		return
	case a.call.Arg.Kind.IsFloat():
		a.x.setFloat(v.Float())
	default:
		a.x.setInt(v.Int())
	}
	if a.y.setProduct(&a.x, &a.x); sign < 0 {
		a.x.negate()
		a.y.negate()
	}
	a.meter.Refund(m.size())
	m.count += sign
	m.sum.add(&a.x)
	m.squares.add(&a.y)
	a.meter.Charge(m.size())
}

func (a *variance) Result(id int) (value.Value, error) {
	m := &a.of[id]
	degrees := m.count
	if a.call.Func == VarSamp || a.call.Func == StddevSamp {
		degrees--
	}
	if degrees <= 0 {
		return value.Value{}, nil
	}
	divisor := new(big.Int).Mul(big.NewInt(m.count), big.NewInt(degrees))
	for range a.call.Arg.Scale {
		divisor.Mul(divisor, big.NewInt(100))
	}
	a.x.setProduct(a.y.setInt(m.count), &m.squares)
	result := a.x.add(a.y.setProduct(&m.sum, &m.sum).negate()).over(divisor)
	if a.call.Func == VarPop || a.call.Func == VarSamp {
		return a.call.floatResult(toFloat(result))
	}
	// The root may fit a float even if the variance does not.
	half := result.MantExp(nil) / 2
	return a.call.floatResult(math.Ldexp(math.Sqrt(toFloat(result.SetMantExp(result, -2*half))), half))
}

func (a *variance) Close(id int) {
	a.meter.Refund(a.of[id].size())
	a.groups.Close(id)
}

func (a *variance) Save(b []byte, id int) []byte {
	m := &a.of[id]
	return m.squares.save(m.sum.save(state.AppendInt(b, m.count)))
}

func (a *variance) Load(r *state.Reader, id int) {
	m := &a.of[id]
	m.count = r.Tally()
	m.sum.load(r)
	m.squares.load(r)
	a.meter.Charge(m.size())
}
