package ledger

import (
	"cmp"
	"iter"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// Advance sets the clocks and ends the visibility timeouts that have run out, until the ledger is Full.
func (l *Ledger) Advance(clockMs, wallMs int64) {
	l.ClockMs, l.WallMs = max(l.ClockMs, clockMs), wallMs
	for len(l.timers) > 0 && l.timers[0].dueMs <= l.ClockMs && !l.Full() {
		p := l.timers[0]
		l.unschedule(p)
		for _, s := range slices.Clone(p.spans) {
			if s.DeadlineMs == 0 || s.DeadlineMs > l.ClockMs {
				l.schedule(p, s.DeadlineMs)
				continue
			}
			s.DeadlineMs = 0
			l.move(p, p.lane, s)
		}
	}
}

// NextDue returns a time on the queue's clock before which no visibility timeout ends.
func (l *Ledger) NextDue() (clockMs int64, ok bool) {
	if len(l.timers) == 0 {
		return 0, false
	}
	return l.timers[0].dueMs, true
}

// deadline returns the end of a timeout that starts now. The clock is rounded down, so a timeout
// needs one more millisecond in order never to be short.
func (l *Ledger) deadline(timeoutMs int64) int64 { return l.ClockMs + timeoutMs + min(timeoutMs, 1) }

// Grant is what the records of one receive have in common.
type Grant struct {
	Delivery   uint64
	deadlineMs int64
}

// Grant begins a receive.
func (l *Ledger) Grant(timeoutMs int64) Grant {
	l.Serial++
	return Grant{l.Serial, l.deadline(timeoutMs)}
}

// Deliver puts the first record at or after a shard's cursor in flight.
func (l *Ledger) Deliver(g Grant, index uint32, at stream.Position, arrivedMs int64) State {
	s := l.shard(index)
	if !s.unfinished() {
		s.oldestMs = arrivedMs
	}
	s.next = at + 1
	l.touchShard(s)
	state := State{Delivery: g.Delivery, DeadlineMs: g.deadlineMs, FirstReceivedMs: l.WallMs, Receives: 1}
	l.insert(l.page(Live, s, pageOf(at)), span{at, at + 1, state})
	l.Received++
	return state
}

// Redeliver puts a visible record in flight. It reports false if the record is dead-lettered instead,
// because MaxReceives has been lowered.
func (l *Ledger) Redeliver(g Grant, p *Page, at stream.Position) (State, bool) {
	state := p.spans[p.search(at)].State
	if p.lane == Live {
		if l.exhausted(state) {
			l.move(p, Live, span{at, at + 1, state})
			return State{}, false
		}
		state.Receives++
		l.Received++
		l.Redelivered++
	}
	state.Delivery, state.DeadlineMs = g.Delivery, g.deadlineMs
	l.move(p, p.lane, span{at, at + 1, state})
	return state, true
}

// Ready iterates over the pages that have visible records. The caller may change the current page.
func (l *Ledger) Ready(in Lane) iter.Seq[*Page] {
	return func(yield func(*Page) bool) {
		ready := &l.lanes[in].ready
		for e, n := ready.Front(), ready.Len(); n > 0; n-- {
			p := e.Value.(*Page)
			if e = e.Next(); !yield(p) {
				return
			}
		}
	}
}

// Postpone makes a page the last of Ready.
func (l *Ledger) Postpone(p *Page) {
	if p.ready != nil {
		l.lanes[p.lane].ready.MoveToBack(p.ready)
	}
}

// Shard returns the index of the page's shard.
func (p *Page) Shard() uint32 { return p.shard.index }

// Visible returns the positions of the page's visible records, those delivered longest ago first, so
// that a record that fails again and again does not starve its neighbours.
func (p *Page) Visible() (positions []stream.Position) {
	spans := p.visibleSpans()
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.Delivery, b.Delivery) })
	for _, s := range spans {
		for at := s.first; at < s.end; at++ {
			positions = append(positions, at)
		}
	}
	return positions
}

// Next returns the first position of Visible.
func (p *Page) Next() stream.Position {
	var oldest *span
	for i := range p.spans {
		if s := &p.spans[i]; s.DeadlineMs == 0 && (oldest == nil || s.Delivery < oldest.Delivery) {
			oldest = s
		}
	}
	return oldest.first
}

func (p *Page) visibleSpans() []span {
	return slices.DeleteFunc(slices.Clone(p.spans), func(s span) bool { return s.DeadlineMs != 0 })
}
