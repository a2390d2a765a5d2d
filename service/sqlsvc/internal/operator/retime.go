package operator

import (
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/cast"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// retime is a select list with AS ROWTIME. The times of its input say nothing about those of its
// output, so it drives a clock of its own, which only rows advance.
type retime struct {
	base
	exprs   exprList
	rowTime expr.Func
	driven  clock
}

func newRetime(in port, n *plan.Project) port {
	t := &retime{exprs: in.pump.compileList(n.Exprs), rowTime: in.pump.compile(n.Time), driven: clock{origin: in.pump}}
	out := t.attach(in, t.push, n.Types())
	out.clock = &t.driven
	in.pump.keep(t)
	in.pump.graph.drivenClocks = append(in.pump.graph.drivenClocks, &t.driven)
	return out
}

func (t *retime) push(row *value.Row) {
	if err := t.eval(row); err != nil {
		t.reject(row, err)
		return
	}
	t.driven.advance(t.out.Time)
	t.emit(&t.out)
	clear(t.out.Values)
}

func (t *retime) eval(row *value.Row) error {
	v, err := t.rowTime(row)
	switch t.out.Time = v.Int(); {
	case err != nil:
		return err
	case v.IsNull():
		return value.NullValue.Errorf("ROWTIME cannot be NULL")
	case t.out.Time < -MaxTimeMs || t.out.Time > MaxTimeMs:
		return value.InvalidArgument.Errorf("ROWTIME is out of range")
	case t.out.Time < t.driven.now:
		return value.OutOfOrderRow.Errorf("ROWTIME %s is earlier than that of the previous row, %s",
			cast.AppendTimestamp(nil, t.out.Time), cast.AppendTimestamp(nil, t.driven.now))
	}
	return t.exprs.eval(row, t.out.Values)
}

func (t *retime) reset()               { t.driven.now = dawn }
func (t *retime) save(b []byte) []byte { return state.AppendInt(b, t.driven.now) }
func (t *retime) load(r *state.Reader) { t.driven.now = r.Between(dawn, MaxTimeMs) }

// aligner puts the rows of inputs with different clocks in ROWTIME order, on a new clock. It holds
// each row until all inputs have reached its time.
type aligner struct {
	lanes  []*lane
	driven clock
}

// lane is one input of an aligner.
type lane struct {
	base
	times    state.Queue[int64]
	rows     state.Values
	caughtUp *timer // fires when this input reaches the time of the earliest waiting row
}

func shareClock(ports []port) bool {
	return !slices.ContainsFunc(ports, func(p port) bool { return p.clock != ports[0].clock })
}

// align returns ports with the same rows as the inputs and one clock.
func (p *pump) align(inputs ...port) (outputs []port) {
	if shareClock(inputs) {
		return inputs
	}
	a := &aligner{driven: clock{origin: p}}
	for _, in := range inputs {
		l := &lane{caughtUp: p.newTimer(in.clock, func(instant) { a.drain() })}
		out := l.attach(in, func(row *value.Row) {
			l.hold(row)
			p.withoutCause(a.drain)
		}, in.types)
		out.clock = &a.driven
		a.lanes, outputs = append(a.lanes, l), append(outputs, out)
	}
	p.keep(a)
	p.graph.drivenClocks = append(p.graph.drivenClocks, &a.driven)
	return outputs
}

func (l *lane) hold(row *value.Row) {
	l.meter.Charge(state.SlotSize[int64]())
	l.times.Push(row.Time)
	l.rows.Push(&l.meter, row.Values...)
}

func (a *aligner) drain() {
	for n := 0; ; n++ {
		l := a.earliest()
		if l == nil || a.mustWait(*l.times.At(0)) {
			return
		}
		l.meter.Refund(state.SlotSize[int64]())
		l.out.Time = l.times.Pop()
		l.rows.PopRow(&l.meter, l.out.Values)
		l.pump.graph.release(n)
		a.driven.advance(l.out.Time)
		l.emit(&l.out)
	}
}

func (a *aligner) earliest() (first *lane) {
	for _, l := range a.lanes {
		if l.times.Len() > 0 && (first == nil || *l.times.At(0) < *first.times.At(0)) {
			first = l
		}
	}
	return first
}

func (a *aligner) mustWait(timeMs int64) bool {
	for _, l := range a.lanes {
		if l.clock.now < timeMs {
			l.caughtUp.set(before(timeMs))
			return true
		}
	}
	return false
}

func (a *aligner) reset() {
	a.driven.now = dawn
	for _, l := range a.lanes {
		l.times, l.rows = state.Queue[int64]{}, state.Values{}
		l.meter.Reset()
		l.caughtUp.set(never)
	}
}

func (a *aligner) save(b []byte) []byte {
	b = state.AppendInt(b, a.driven.now)
	for _, l := range a.lanes {
		b = state.AppendInt(l.caughtUp.save(b), l.times.Len())
		var times timeline
		for i := range l.times.Len() {
			b = l.rows.AppendRow(times.save(b, *l.times.At(i)), i, len(l.inputTypes))
		}
	}
	return b
}

func (a *aligner) load(r *state.Reader) {
	a.driven.now = r.Between(dawn, dusk)
	for _, l := range a.lanes {
		l.caughtUp.load(r)
		var times timeline
		for range r.Count() {
			l.out.Time = times.load(r, l.clock)
			r.Row(l.inputTypes, l.out.Values)
			l.hold(&l.out)
		}
	}
}
