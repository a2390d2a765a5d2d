package operator

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// pairing tests and emits the pairs of a join.
type pairing struct {
	base
	residual  expr.Func
	pairTypes []value.Type
}

// accepts reports whether a pair with equal keys matches. A pair that fails does not.
func (p *pairing) accepts(pair *value.Row) bool {
	if p.residual == nil {
		return true
	}
	p.pump.compare()
	match, err := p.residual(pair)
	if err != nil {
		p.pump.reject(pair, p.pairTypes, err)
	}
	return err == nil && match.Bool()
}

// join is a symmetric hash join of two streams. The sides share one table of keys, so a single
// look-up finds both a row's partners and its own place.
type join struct {
	pairing
	sides  [2]joinSide
	keys   state.Keys
	chains [][2]chain // by key id and side
}

// chain is a linked list of the rows that one side holds for one key, oldest first. Rows are
// identified by serial numbers, which may wrap around.
type chain struct{ first, last, length uint32 }

type joinSide struct {
	*join
	index   int
	key     tuple
	types   []value.Type
	columns []value.Value // this side's part of the output row
	frame   plan.Frame
	outer   bool // rows without a partner are emitted when they leave
	timer   *timer

	rows   state.Queue[heldRow]
	values state.Values
	oldest uint32 // the serial number of the first of rows
}

type heldRow struct {
	timeMs  int64
	id      int32  // of the key, or nullKey
	next    uint32 // in the chain
	matched bool
}

const nullKey = -1

func (p *pump) newJoin(inputs []port, n *plan.Join) port {
	j := &join{pairing: pairing{residual: p.compile(n.Residual), pairTypes: n.Types()}}
	left, right := &j.sides[0], &j.sides[1]
	out := j.attach(inputs[0], left.push, j.pairTypes)
	*inputs[1].sink = right.push
	width := len(inputs[0].types)
	*left = joinSide{key: p.newTuple(n.LeftKeys), columns: j.out.Values[:width], frame: n.LeftFrame, outer: n.Kind == plan.Left}
	*right = joinSide{key: p.newTuple(n.RightKeys), columns: j.out.Values[width:], frame: n.RightFrame, outer: n.Kind == plan.Right}
	for i := range j.sides {
		s := &j.sides[i]
		s.join, s.index, s.types = j, i, inputs[i].types
		s.outer, s.frame.Size = s.outer || n.Kind == plan.Full, min(s.frame.Size, MaxTimeMs)
		s.timer = p.newTimer(j.clock, func(at instant) { s.expire(at.bound()) })
	}
	p.keep(j)
	return out
}

func (s *joinSide) other() *joinSide { return &s.sides[1-s.index] }

func (s *joinSide) push(row *value.Row) {
	if err := s.key.eval(row); err != nil {
		s.pump.reject(row, s.types, err)
		return
	}
	for i := range s.sides {
		if side := &s.sides[i]; side.oldestExpired(row.Time) {
			side.expire(row.Time)
		}
	}
	if s.frame.Kind == plan.Rows && int64(s.rows.Len()) > s.frame.Size {
		s.pump.withoutCause(s.dropOldest)
	}
	held := heldRow{timeMs: row.Time, id: nullKey}
	if !s.key.hasNull() {
		held.id = int32(s.keyID(s.key.encode()))
		held.matched = s.match(row, s.chains[held.id][1-s.index])
	} else if !s.outer && s.frame.Kind == plan.Range {
		return
	}
	s.hold(held, row.Values)
}

func (j *join) keyID(key []byte) int {
	id, added := j.keys.Insert(&j.meter, key)
	if added {
		j.meter.Charge(state.SlotSize[[2]chain]())
		state.Extend(&j.chains, id)
	}
	return id
}

// match emits the pairs of row and the candidates, and reports whether there were any.
func (s *joinSide) match(row *value.Row, candidates chain) (matched bool) {
	s.out.Time = row.Time
	copy(s.columns, row.Values)
	other, serial := s.other(), candidates.first
	for range candidates.length {
		position := int(serial - other.oldest)
		partner := other.rows.At(position)
		if other.values.ReadRow(position, other.columns); s.accepts(&s.out) {
			matched, partner.matched = true, true
			s.pump.produce(0)
			s.emit(&s.out)
		}
		serial = partner.next
	}
	return matched
}

func (s *joinSide) hold(row heldRow, values []value.Value) {
	if row.id != nullKey {
		c, serial := &s.chains[row.id][s.index], s.oldest+uint32(s.rows.Len())
		if c.length == 0 {
			c.first = serial
		} else {
			s.rows.At(int(c.last - s.oldest)).next = serial
		}
		c.last = serial
		c.length++
	}
	s.meter.Charge(state.SlotSize[heldRow]())
	s.values.Push(&s.meter, values...)
	if s.rows.Push(row); s.rows.Len() == 1 {
		s.schedule()
	}
}

func (s *joinSide) oldestExpired(nowMs int64) bool {
	return s.frame.Kind == plan.Range && s.rows.Len() > 0 && s.rows.At(0).timeMs+s.frame.Size < nowMs
}

func (s *joinSide) expire(nowMs int64) {
	for n := 0; s.oldestExpired(nowMs); n++ {
		if s.outer {
			s.pump.graph.release(n)
		}
		s.dropOldest()
	}
	s.schedule()
	compact(s.join, &s.meter)
}

func (s *joinSide) dropOldest() {
	row := s.rows.Pop()
	s.oldest++
	s.meter.Refund(state.SlotSize[heldRow]())
	s.values.PopRow(&s.meter, s.columns)
	if row.id != nullKey {
		chains := &s.chains[row.id]
		chains[s.index].first = row.next
		if chains[s.index].length--; chains[0].length == 0 && chains[1].length == 0 {
			s.keys.Delete(&s.meter, int(row.id))
			s.meter.Refund(state.SlotSize[[2]chain]())
		}
	}
	if s.outer && !row.matched {
		clear(s.other().columns)
		s.out.Time = s.clock.now
		s.emit(&s.out)
	}
}

func (s *joinSide) schedule() {
	switch {
	case s.frame.Kind != plan.Range || s.rows.Len() == 0:
		s.timer.set(never)
	case s.outer:
		s.timer.set(after(s.rows.At(0).timeMs + s.frame.Size))
	default:
		s.timer.set(sweepAfter(s.rows.At(0).timeMs + s.frame.Size))
	}
}

func (j *join) reset() {
	j.meter.Reset()
	j.keys, j.chains = state.Keys{}, nil
	for i := range j.sides {
		s := &j.sides[i]
		s.rows, s.values = state.Queue[heldRow]{}, state.Values{}
		s.schedule()
	}
}

func (j *join) save(b []byte) []byte {
	keys := keyWriter{keys: &j.keys, numbers: make([]int32, len(j.chains))}
	for _, s := range j.sides {
		b = state.AppendInt(b, s.rows.Len())
		var times timeline
		for i := range s.rows.Len() {
			row := s.rows.At(i)
			b = state.AppendBool(times.save(b, row.timeMs), row.matched)
			if b = state.AppendBool(b, row.id != nullKey); row.id != nullKey {
				b = keys.save(b, int(row.id))
			}
			b = s.values.AppendRow(b, i, len(s.types))
		}
	}
	return b
}

func (j *join) load(r *state.Reader) {
	for i := range j.sides {
		s := &j.sides[i]
		var times timeline
		for range r.Count() {
			row := heldRow{timeMs: times.load(r, j.clock), matched: r.Bool(), id: nullKey}
			if r.Bool() {
				row.id = int32(loadKey(r, &j.keys, j.keyID))
			}
			r.Row(s.types, s.columns)
			s.hold(row, s.columns)
		}
	}
}
