package operator

import (
	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// sliding evaluates the calls of one OVER window.
type sliding struct {
	base
	groups  groupTable
	frame   frame
	leaving []value.Value // the arguments of a row that leaves the frame
}

// frame keeps the arguments of the rows in a sliding window, to remove them when they leave it.
type frame interface {
	stateful
	// add adds a row to its partition, removes the rows that it displaces, and returns the partition.
	add(row *value.Row) (id int, err error)
}

func newSliding(in port, n *plan.Sliding) port {
	s := &sliding{}
	out := s.attach(in, s.push, n.Types())
	extent := aggregate.Sliding
	switch n.Frame.Kind {
	case plan.Range:
		f := &rangeFrame{sliding: s, lengthMs: min(n.Frame.Size, MaxTimeMs)}
		f.sweep = in.pump.newTimer(in.clock, func(at instant) { f.expire(at.bound()) })
		s.frame = f
	case plan.Rows:
		s.frame = &rowsFrame{sliding: s, preceding: n.Frame.Size}
	case plan.Unbounded:
		s.frame, extent = unboundedFrame{&s.groups}, aggregate.Growing
	}
	s.groups = in.pump.newGroupTable(n.Partition, n.Calls, extent, &s.meter)
	s.leaving = make([]value.Value, len(s.groups.args.values))
	s.groups.prefetchFrom(in)
	in.pump.keep(s.frame)
	return out
}

func (s *sliding) push(row *value.Row) {
	id, err := s.frame.add(row)
	if err == nil {
		err = s.groups.results(id, row, s.extend(row))
	}
	if err != nil {
		s.reject(row, err)
		return
	}
	s.emit(&s.out)
}

// unboundedFrame is UNBOUNDED PRECEDING.
type unboundedFrame struct{ *groupTable }

func (f unboundedFrame) add(row *value.Row) (id int, err error) {
	if err = f.eval(row); err == nil {
		id, _ = f.open(f.key.encode())
		f.groupTable.add(id, row.Time)
	}
	return id, err
}

// rangeFrame is RANGE … PRECEDING. One queue serves all partitions, so those that receive no more
// rows expire too.
type rangeFrame struct {
	*sliding
	lengthMs int64
	rows     state.Queue[groupEvent]
	args     state.Values
	sizes    []uint32 // the rows of each partition
	sweep    *timer
	upcoming []uint32 // scratch space for prefetchOldest
}

func (f *rangeFrame) add(row *value.Row) (id int, err error) {
	if f.oldestExpired(row.Time) {
		f.expire(row.Time)
	}
	if err = f.groups.eval(row); err == nil {
		id = f.partition(f.groups.key.encode())
		f.hold(id, row.Time)
	}
	return id, err
}

func (f *rangeFrame) partition(key []byte) int {
	id, _ := f.groups.open(key)
	state.Extend(&f.sizes, id)
	return id
}

func (f *rangeFrame) hold(id int, timeMs int64) {
	f.sizes[id]++
	f.groups.add(id, timeMs)
	f.meter.Charge(state.SlotSize[groupEvent]())
	f.args.Push(&f.meter, f.groups.args.values...)
	if f.rows.Push(groupEvent{timeMs: timeMs, id: id}); f.rows.Len() == 1 {
		f.schedule()
	}
}

func (f *rangeFrame) oldestExpired(nowMs int64) bool {
	return f.rows.Len() > 0 && f.rows.At(0).timeMs+f.lengthMs < nowMs
}

func (f *rangeFrame) expire(nowMs int64) {
	for n := 0; f.oldestExpired(nowMs); n++ {
		if n%prefetchRows == 0 && f.groups.keys.Len() >= minPrefetchKeys {
			f.prefetchOldest(nowMs)
		}
		id := f.rows.Pop().id
		f.meter.Refund(state.SlotSize[groupEvent]())
		f.args.PopRow(&f.meter, f.leaving)
		if f.sizes[id]--; f.sizes[id] == 0 {
			f.groups.close(id)
		} else {
			f.groups.remove(id, f.leaving)
		}
	}
	f.schedule()
	compact(f, &f.meter)
}

func (f *rangeFrame) prefetchOldest(nowMs int64) {
	f.upcoming = f.upcoming[:0]
	for i := 0; i < min(prefetchRows, f.rows.Len()) && f.rows.At(i).timeMs+f.lengthMs < nowMs; i++ {
		f.upcoming = append(f.upcoming, uint32(f.rows.At(i).id))
	}
	state.Prefetch(f.sizes, f.upcoming)
	f.groups.prefetch(f.upcoming)
}

func (f *rangeFrame) schedule() {
	if f.rows.Len() == 0 {
		f.sweep.set(never)
	} else {
		f.sweep.set(sweepAfter(f.rows.At(0).timeMs + f.lengthMs))
	}
}

func (f *rangeFrame) reset() {
	f.groups.reset()
	f.rows, f.args, f.sizes = state.Queue[groupEvent]{}, state.Values{}, nil
	f.schedule()
}

func (f *rangeFrame) save(b []byte) []byte {
	b = state.AppendInt(b, f.rows.Len())
	keys := keyWriter{keys: &f.groups.keys, numbers: make([]int32, len(f.sizes))}
	var times timeline
	for i := range f.rows.Len() {
		row := f.rows.At(i)
		b = f.args.AppendRow(keys.save(times.save(b, row.timeMs), row.id), i, len(f.leaving))
	}
	for _, id := range keys.written {
		b = f.groups.saveCalls(b, id)
	}
	return b
}

func (f *rangeFrame) load(r *state.Reader) {
	var times timeline
	for range r.Count() {
		timeMs, id := times.load(r, f.clock), loadKey(r, &f.groups.keys, f.partition)
		r.Row(f.groups.args.types, f.groups.args.values)
		f.hold(id, timeMs)
	}
	for id := range f.groups.keys.Len() {
		f.groups.loadCalls(r, id)
	}
}

// rowsFrame is ROWS … PRECEDING. Its partitions never expire.
type rowsFrame struct {
	*sliding
	preceding  int64
	partitions []state.Values // for each row, its time and then its arguments
}

func (f *rowsFrame) add(row *value.Row) (id int, err error) {
	if err = f.groups.eval(row); err != nil {
		return 0, err
	}
	id = f.partition(f.groups.key.encode())
	if rows := &f.partitions[id]; int64(rows.Len()/f.width()) > f.preceding {
		rows.Pop(&f.meter)
		rows.PopRow(&f.meter, f.leaving)
		f.groups.remove(id, f.leaving)
	}
	f.hold(id, row.Time)
	return id, nil
}

func (f *rowsFrame) width() int { return 1 + len(f.leaving) }

func (f *rowsFrame) partition(key []byte) int {
	id, created := f.groups.open(key)
	if created {
		f.meter.Charge(state.SlotSize[state.Values]())
		state.Extend(&f.partitions, id)
	}
	return id
}

func (f *rowsFrame) hold(id int, timeMs int64) {
	f.groups.add(id, timeMs)
	f.partitions[id].Push(&f.meter, value.OfInt(timeMs))
	f.partitions[id].Push(&f.meter, f.groups.args.values...)
}

func (f *rowsFrame) reset() {
	f.groups.reset()
	f.partitions = nil
}

func (f *rowsFrame) save(b []byte) []byte {
	b = state.AppendInt(b, len(f.partitions))
	for id, rows := range f.partitions {
		b = state.AppendInt(state.AppendBytes(b, f.groups.keys.Key(id)), rows.Len()/f.width())
		b = f.groups.saveCalls(rows.AppendRow(b, 0, rows.Len()), id)
	}
	return b
}

func (f *rowsFrame) load(r *state.Reader) {
	for id := range r.Count() {
		r.Require(f.partition(r.Bytes()) == id)
		for range r.Count() {
			timeMs := r.Value(value.Type{Kind: value.Timestamp}).Int()
			r.Row(f.groups.args.types, f.groups.args.values)
			f.hold(id, timeMs)
		}
		f.groups.loadCalls(r, id)
	}
}
