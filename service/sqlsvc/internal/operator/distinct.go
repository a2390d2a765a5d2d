package operator

import (
	"bytes"
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/twmb/murmur3"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// keyedWindow is the state of the operators that collect the different keys of a tumbling window.
type keyedWindow struct {
	base
	window *bucket
	groups groupTable
}

// enter evaluates a row and opens its window. It returns false if it rejected the row.
func (w *keyedWindow) enter(row *value.Row) bool {
	err := w.window.enter(row)
	if err == nil {
		err = w.groups.eval(row)
	}
	if err != nil {
		w.reject(row, err)
	}
	return err == nil
}

func (w *keyedWindow) groupByColumn(column int, calls ...plan.Call) {
	w.groups = w.pump.newGroupTable([]*expr.Expr{expr.Column(column, w.inputTypes[column])}, calls, aggregate.Growing, &w.meter)
}

func (w *keyedWindow) reset() {
	w.window.reset()
	w.groups.reset()
}

func (w *keyedWindow) save(b []byte) []byte { return w.groups.save(w.window.save(b)) }

func (w *keyedWindow) load(r *state.Reader) {
	w.window.load(r)
	w.groups.load(r)
}

// distinct is SELECT DISTINCT.
type distinct struct{ keyedWindow }

func newDistinct(in port, n *plan.Distinct) port {
	d := &distinct{}
	out := d.attach(in, d.push, in.types)
	d.window = newBucket(in, n.Bucket, func(int64) { d.reset() })
	key := slices.DeleteFunc(slices.Clone(n.Keys), func(e *expr.Expr) bool { return definesWindow(n.Bucket, e) })
	d.groups = in.pump.newGroupTable(key, nil, aggregate.Growing, &d.meter)
	in.pump.keep(d)
	return out
}

func (d *distinct) push(row *value.Row) {
	if !d.enter(row) {
		return
	}
	if _, first := d.groups.open(d.groups.key.encode()); first {
		d.emit(row)
	}
}

// topK is TOP_K_ITEMS_TUMBLING. Its counts are exact, and ties are in order of first appearance.
type topK struct {
	keyedWindow
	k int
}

func newTopK(in port, n *plan.TopK) port {
	t := &topK{k: n.K}
	out := t.attach(in, t.push, n.Types())
	t.window = newFixedBucket(in, n.WindowMs, t.flush)
	t.groupByColumn(n.Column, plan.Call{Call: aggregate.Call{Func: aggregate.Count}})
	in.pump.keep(t)
	return out
}

func (t *topK) push(row *value.Row) {
	if t.enter(row) && !t.groups.key.hasNull() {
		id, _ := t.groups.open(t.groups.key.encode())
		t.groups.add(id, row.Time)
	}
}

func (t *topK) flush(timeMs int64) {
	counts := make([]int64, t.groups.keys.Len())
	for id := range counts {
		count, _ := t.groups.calls[0].Result(id) // COUNT cannot fail
		counts[id] = count.Int()
	}
	order := t.pump.graph.sorted(len(counts), func(a, b int) int { return cmp.Compare(counts[b], counts[a]) })
	t.out.Time = timeMs
	for n, id := range order[:min(len(order), t.k)] {
		t.out.Values[0], _ = nextValue(t.groups.keys.Key(id))
		t.out.Values[1] = value.OfInt(counts[id])
		t.pump.graph.release(n)
		t.emit(&t.out)
	}
	t.reset()
}

// countDistinct is COUNT_DISTINCT_ITEMS_TUMBLING. Beyond maxExactItems it keeps only a HyperLogLog
// sketch, with a standard error of 0.8%. At such counts the estimate needs no bias correction.
type countDistinct struct {
	keyedWindow
	registers []byte // empty while the count is exact
}

const (
	maxExactItems = 100_000
	registerBits  = 14
	registerCount = 1 << registerBits
)

func newCountDistinct(in port, n *plan.CountDistinct) port {
	c := &countDistinct{}
	out := c.attach(in, c.push, n.Types())
	c.window = newFixedBucket(in, n.WindowMs, c.flush)
	c.groupByColumn(n.Column)
	in.pump.keep(c)
	return out
}

func (c *countDistinct) push(row *value.Row) {
	if !c.enter(row) || c.groups.key.hasNull() {
		return
	}
	if len(c.registers) > 0 {
		c.observe(c.groups.key.encode())
		return
	}
	if c.groups.open(c.groups.key.encode()); c.groups.keys.Len() > maxExactItems {
		c.registers = make([]byte, registerCount)
		for id := range c.groups.keys.Len() {
			c.observe(c.groups.keys.Key(id))
		}
		c.groups.reset()
		c.meter.Charge(registerCount)
	}
}

func (c *countDistinct) observe(key []byte) {
	hash := murmur3.Sum64(key)
	register := &c.registers[hash%registerCount]
	*register = max(*register, byte(bits.LeadingZeros64(hash|(registerCount-1))+1))
}

func (c *countDistinct) count() int64 {
	if len(c.registers) == 0 {
		return int64(c.groups.keys.Len())
	}
	var sum float64
	for _, register := range c.registers {
		sum += math.Ldexp(1, -int(register))
	}
	const alpha = 0.7213 / (1 + 1.079/registerCount)
	return max(maxExactItems+1, int64(alpha*registerCount*registerCount/sum))
}

func (c *countDistinct) flush(timeMs int64) {
	c.out.Time, c.out.Values[0] = timeMs, value.OfInt(c.count())
	c.reset()
	c.emit(&c.out)
}

func (c *countDistinct) reset() {
	c.keyedWindow.reset()
	c.registers = nil
}

func (c *countDistinct) save(b []byte) []byte {
	return state.AppendBytes(c.keyedWindow.save(b), c.registers)
}

func (c *countDistinct) load(r *state.Reader) {
	c.keyedWindow.load(r)
	c.registers = bytes.Clone(r.Bytes())
	r.Require(len(c.registers) == 0 || len(c.registers) == registerCount)
	c.meter.Charge(len(c.registers))
}
