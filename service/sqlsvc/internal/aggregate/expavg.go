package aggregate

import (
	"math"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// expAvg is EXP_AVG. Weighted rows cannot be subtracted exactly, so a sliding frame uses the
// two-stack method, which only ever combines.
type expAvg struct {
	groups[decayFrame]
	call    Call
	extent  Extent
	toFloat func(value.Value) float64
}

// decayFrame divides a frame into an older and a newer part. When the older part runs out, all rows
// move into it.
type decayFrame struct {
	// Each of the first older entries summarizes its row and the rest of the older part. The other
	// entries are single rows. A growing group keeps none.
	rows  state.Queue[decayed]
	older int
	newer decayed // the summary of the newer part
}

// decayed summarizes rows, with their weights at the time of the newest. It is zero for no rows.
type decayed struct {
	timeMs       int64
	weight, mean float64
}

func newExpAvg(c Call, extent Extent, m *state.Meter) Accumulator {
	return &expAvg{groups: newGroups[decayFrame](m), call: c, extent: extent, toFloat: cast.ToFloat(c.Arg)}
}

func (a *expAvg) combine(older, newer decayed) decayed {
	if older.weight == 0 {
		return newer
	}
	if newer.weight == 0 {
		return older
	}
	// The conversions of products forbid fused multiply-add, which only some processors would use.
	aged := float64(older.weight * math.Exp2(float64(older.timeMs-newer.timeMs)/float64(a.call.N)))
	weight := aged + newer.weight
	mean := (float64(older.mean*aged) + float64(newer.mean*newer.weight)) / weight
	if !state.Finite(mean) {
		mean = float64(older.mean*(aged/weight)) + float64(newer.mean*(newer.weight/weight))
	}
	mean = min(max(mean, min(older.mean, newer.mean)), max(older.mean, newer.mean))
	return decayed{timeMs: newer.timeMs, weight: weight, mean: mean}
}

func (a *expAvg) Add(id int, timeMs int64, v value.Value) {
	if v.IsNull() {
		return
	}
	f, row := &a.of[id], decayed{timeMs: timeMs, weight: 1, mean: a.toFloat(v)}
	f.newer = a.combine(f.newer, row)
	if a.extent == Sliding {
		a.meter.Charge(state.SlotSize[decayed]())
		f.rows.Push(row)
	}
}

func (a *expAvg) Remove(id int, v value.Value) {
	if v.IsNull() {
		return
	}
	f := &a.of[id]
	if f.older == 0 {
		a.divide(f, f.rows.Len())
	}
	f.rows.Pop()
	f.older--
	a.meter.Refund(state.SlotSize[decayed]())
}

// divide moves the given number of rows into the older part, which is empty.
func (a *expAvg) divide(f *decayFrame, older int) {
	f.older, f.newer = older, decayed{}
	for i := older - 2; i >= 0; i-- {
		*f.rows.At(i) = a.combine(*f.rows.At(i), *f.rows.At(i + 1))
	}
	for i := older; i < f.rows.Len(); i++ {
		f.newer = a.combine(f.newer, *f.rows.At(i))
	}
}

func (a *expAvg) Result(id int) (value.Value, error) {
	f := &a.of[id]
	all := f.newer
	if f.older > 0 {
		all = a.combine(*f.rows.At(0), all)
	}
	if all.weight == 0 {
		return value.Value{}, nil
	}
	return a.call.floatResult(all.mean)
}

func (a *expAvg) Close(id int) {
	a.meter.Refund(a.of[id].rows.Len() * state.SlotSize[decayed]())
	a.groups.Close(id)
}

// Save keeps the division of a sliding frame, because it affects the rounding of later results.
func (a *expAvg) Save(b []byte, id int) []byte {
	f := &a.of[id]
	if a.extent == Sliding {
		return state.AppendInt(b, f.older)
	}
	return state.AppendFloat(state.AppendFloat(state.AppendInt(b, f.newer.timeMs), f.newer.weight), f.newer.mean)
}

func (a *expAvg) Load(r *state.Reader, id int) {
	if f := &a.of[id]; a.extent == Sliding {
		a.divide(f, int(r.Between(0, int64(f.rows.Len()))))
	} else {
		f.newer = decayed{timeMs: r.Int(), weight: r.Float(), mean: r.Float()}
	}
}
