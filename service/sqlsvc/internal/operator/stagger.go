package operator

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// stagger is WINDOWED BY STAGGER. All windows have one length, so they close in opening order.
type stagger struct {
	base
	groups      groupTable
	lengthMs    int64
	opened      state.Queue[groupEvent]
	timer       *timer
	outputTypes []value.Type
}

// groupEvent is the time and group of a row.
type groupEvent struct {
	timeMs int64
	id     int
}

func newStagger(in port, n *plan.Stagger) port {
	s := &stagger{lengthMs: min(n.RangeMs, MaxTimeMs), outputTypes: n.Types()}
	out := s.attach(in, s.push, s.outputTypes)
	s.groups = in.pump.newGroupTable(n.Keys, n.Calls, aggregate.Growing, &s.meter)
	s.timer = in.pump.newTimer(in.clock, s.flush)
	s.groups.prefetchFrom(in)
	in.pump.keep(s)
	return out
}

func (s *stagger) push(row *value.Row) {
	s.timer.catchUp(row.Time)
	if err := s.groups.eval(row); err != nil {
		s.reject(row, err)
		return
	}
	id, created := s.groups.open(s.groups.key.encode())
	if created {
		s.enqueue(groupEvent{timeMs: row.Time, id: id})
	}
	s.groups.add(id, row.Time)
}

func (s *stagger) enqueue(first groupEvent) {
	s.meter.Charge(state.SlotSize[groupEvent]())
	s.opened.Push(first)
	s.timer.set(s.nextEnd())
}

func (s *stagger) nextEnd() instant {
	if s.opened.Len() == 0 {
		return never
	}
	return before(s.opened.At(0).timeMs + s.lengthMs)
}

func (s *stagger) flush(at instant) {
	s.out.Time = at.time()
	for n := 0; s.nextEnd() <= at; n++ {
		id := s.opened.Pop().id
		key, terms := s.groups.keys.Key(id), len(s.groups.key.types)
		for i := range terms {
			s.out.Values[i], key = nextValue(key)
		}
		err := s.groups.results(id, nil, s.out.Values[terms:])
		s.groups.close(id)
		s.meter.Refund(state.SlotSize[groupEvent]())
		if s.pump.graph.release(n); err != nil {
			s.pump.reject(&s.out, s.outputTypes, err)
		} else {
			s.emit(&s.out)
		}
	}
	s.timer.set(s.nextEnd())
	compact(s, &s.meter)
}

func (s *stagger) reset() {
	s.groups.reset()
	s.opened = state.Queue[groupEvent]{}
	s.timer.set(never)
}

func (s *stagger) save(b []byte) []byte {
	b = state.AppendInt(b, s.opened.Len())
	var times timeline
	for i := range s.opened.Len() {
		first := s.opened.At(i)
		b = s.groups.saveGroup(times.save(b, first.timeMs), first.id)
	}
	return b
}

func (s *stagger) load(r *state.Reader) {
	var times timeline
	for range r.Count() {
		s.enqueue(groupEvent{timeMs: times.load(r, s.clock), id: s.groups.loadGroup(r)})
	}
}
