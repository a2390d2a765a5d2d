package aggregate

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

func newExtreme(c Call, extent Extent, m *state.Meter) Accumulator {
	order := ranking{compare: expr.Comparator(c.Arg), sign: 1}
	if c.Func == Min {
		order.sign = -1
	}
	if extent == Sliding {
		return &slidingExtreme{groups: newGroups[state.Values](m), ranking: order}
	}
	return &extreme{groups: newGroups[value.Value](m), ranking: order, arg: c.Arg}
}

type ranking struct {
	compare func(a, b value.Value) int
	sign    int
}

func (r ranking) beats(a, b value.Value) bool { return r.compare(a, b)*r.sign > 0 }

// extreme is MIN and MAX of a growing group.
type extreme struct {
	groups[value.Value]
	ranking
	arg value.Type
}

func (a *extreme) Add(id int, _ int64, v value.Value) {
	if best := &a.of[id]; !v.IsNull() && (best.IsNull() || a.beats(v, *best)) {
		a.meter.Refund(state.Payload(*best))
		a.meter.Charge(state.Payload(v))
		*best = v.Clone()
	}
}

func (a *extreme) Close(id int) {
	a.meter.Refund(state.Payload(a.of[id]))
	a.groups.Close(id)
}

func (a *extreme) Remove(int, value.Value)            { panic("aggregate: Remove on a growing group") }
func (a *extreme) Result(id int) (value.Value, error) { return a.of[id], nil }
func (a *extreme) Save(b []byte, id int) []byte       { return value.Append(b, a.of[id]) }
func (a *extreme) Load(r *state.Reader, id int)       { a.Add(id, 0, r.Value(a.arg)) }

// slidingExtreme is MIN and MAX of a sliding frame. It keeps a monotonic queue: the values that no
// later value beats, oldest and therefore best first.
type slidingExtreme struct {
	groups[state.Values]
	ranking
}

func (a *slidingExtreme) Add(id int, _ int64, v value.Value) {
	if v.IsNull() {
		return
	}
	q := &a.of[id]
	for q.Len() > 0 && a.beats(v, q.At(q.Len()-1)) {
		q.PopBack(a.meter)
	}
	q.Push(a.meter, v)
}

func (a *slidingExtreme) Remove(id int, v value.Value) {
	if q := &a.of[id]; !v.IsNull() && a.compare(q.At(0), v) == 0 {
		q.Pop(a.meter)
	}
}

func (a *slidingExtreme) Result(id int) (value.Value, error) {
	if q := &a.of[id]; q.Len() > 0 {
		return q.At(0), nil
	}
	return value.Value{}, nil
}

func (a *slidingExtreme) Close(id int) {
	a.of[id].Clear(a.meter)
	a.groups.Close(id)
}

func (a *slidingExtreme) Prefetch(ids []uint32)       { state.PrefetchEnds(a.of, ids) }
func (a *slidingExtreme) Save(b []byte, _ int) []byte { return b }
func (a *slidingExtreme) Load(*state.Reader, int)     {}
