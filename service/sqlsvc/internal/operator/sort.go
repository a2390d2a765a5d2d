package operator

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// sortBuffer holds rows with their sort keys, on behalf of an operator.
type sortBuffer struct {
	owner      *base
	types      []value.Type
	key        tuple
	compares   []func(a, b value.Value) int
	rows, keys state.Values
	count      int
}

func newSortBuffer(owner *base, order []plan.SortKey, types []value.Type) *sortBuffer {
	s := &sortBuffer{owner: owner, types: types}
	var exprs []*expr.Expr
	for _, key := range order {
		ascending := expr.Comparator(key.Expr.Type)
		compare := ascending
		if key.Descending {
			compare = func(a, b value.Value) int { return ascending(b, a) }
		}
		exprs, s.compares = append(exprs, key.Expr), append(s.compares, compare)
	}
	s.key = owner.pump.newTuple(exprs)
	return s
}

func (s *sortBuffer) add(row *value.Row) error {
	err := s.key.eval(row)
	if err == nil {
		s.hold(row.Values)
	}
	return err
}

func (s *sortBuffer) hold(values []value.Value) {
	s.owner.meter.Charge(state.SlotSize[int]()) // for the row's place in the result of sorted
	s.keys.Push(&s.owner.meter, s.key.values...)
	s.rows.Push(&s.owner.meter, values...)
	s.count++
}

func (s *sortBuffer) compare(a, b int) int {
	width := len(s.compares)
	for i, compare := range s.compares {
		if order := compare(s.keys.At(a*width+i), s.keys.At(b*width+i)); order != 0 {
			return order
		}
	}
	return 0
}

// sorted returns the numbers from 0 to count-1 in a stable order.
func (g *Graph) sorted(count int, compare func(a, b int) int) []int {
	order := make([]int, count)
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		g.checkInterrupt()
		return cmp.Or(compare(a, b), a-b)
	})
	return order
}

// emitSorted emits all rows.
func (s *sortBuffer) emitSorted(timeMs int64) {
	o := s.owner
	o.out.Time = timeMs
	for n, index := range o.pump.graph.sorted(s.count, s.compare) {
		s.rows.ReadRow(index, o.out.Values)
		o.pump.graph.release(n)
		o.emit(&o.out)
	}
}

func (s *sortBuffer) reset() {
	s.owner.meter.Reset()
	s.rows, s.keys, s.count = state.Values{}, state.Values{}, 0
}

func (s *sortBuffer) save(b []byte) []byte {
	b = state.AppendInt(b, s.count)
	for i := range s.count {
		b = s.rows.AppendRow(s.keys.AppendRow(b, i, len(s.compares)), i, len(s.types))
	}
	return b
}

func (s *sortBuffer) load(r *state.Reader) {
	row := make([]value.Value, len(s.types))
	for range r.Tally() { // not Count, because rows without columns take no bytes
		r.Row(s.key.types, s.key.values)
		r.Row(s.types, row)
		s.hold(row)
	}
}

// sorter is ORDER BY.
type sorter struct {
	base
	window *bucket
	buffer *sortBuffer
}

func newSorter(in port, n *plan.Sort) port {
	s := &sorter{}
	out := s.attach(in, s.push, in.types)
	s.window, s.buffer = newBucket(in, n.Bucket, s.flush), newSortBuffer(&s.base, n.Keys, in.types)
	in.pump.keep(s)
	return out
}

func (s *sorter) push(row *value.Row) {
	err := s.window.enter(row)
	if err == nil {
		err = s.buffer.add(row)
	}
	if err != nil {
		s.reject(row, err)
	}
}

func (s *sorter) flush(timeMs int64) {
	s.buffer.emitSorted(timeMs)
	s.reset()
}

func (s *sorter) reset() {
	s.window.reset()
	s.buffer.reset()
}

func (s *sorter) save(b []byte) []byte { return s.buffer.save(s.window.save(b)) }

func (s *sorter) load(r *state.Reader) {
	s.window.load(r)
	s.buffer.load(r)
}
