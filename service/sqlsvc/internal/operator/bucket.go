package operator

import (
	"bytes"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// bucket cuts a stream into consecutive windows, and tells an operator when one closes.
type bucket struct {
	pump    *pump
	byTime  []timeTerm
	byValue tuple
	flush   func(timeMs int64) // emits the window's results and resets the operator and the bucket

	open    bool
	current []byte // the encoded values of byValue in the open window
	timer   *timer
}

// timeTerm returns the end of the window that contains a time.
type timeTerm func(timeMs int64) (instant, error)

func newBucket(in port, n plan.Bucket, flush func(timeMs int64)) *bucket {
	b := &bucket{pump: in.pump, byValue: in.pump.newTuple(n.ByValue), flush: flush}
	b.timer = in.pump.newTimer(in.clock, func(at instant) { flush(at.time()) })
	for _, term := range n.ByTime {
		b.byTime = append(b.byTime, in.pump.searchEnd(term))
	}
	if g := in.pump.graph; len(n.ByValue) > 0 && len(n.ByTime) == 0 {
		g.valueBuckets = append(g.valueBuckets, b)
	}
	return b
}

// newFixedBucket returns a bucket whose windows have one length and are aligned to the epoch.
func newFixedBucket(in port, lengthMs int64, flush func(timeMs int64)) *bucket {
	b := newBucket(in, plan.Bucket{}, flush)
	b.byTime = []timeTerm{func(timeMs int64) (instant, error) { return before(nextMultiple(timeMs, lengthMs)), nil }}
	return b
}

// searchEnd finds the time at which a monotonic expression changes by exponential search. That
// serves every way of writing a window, and costs a few dozen evaluations for each window instead
// of one for each row.
func (p *pump) searchEnd(term plan.TimeTerm) timeTerm {
	eval := p.compile(term.Expr)
	compare := expr.Comparator(term.Expr.Type)
	var probe value.Row
	return func(timeMs int64) (instant, error) {
		probe.Time = timeMs
		first, err := eval(&probe)
		if err != nil {
			return 0, err
		}
		changed := func(offset int64) bool {
			probe.Time = timeMs + offset
			v, err := eval(&probe)
			return err != nil || compare(v, first) != 0
		}
		same, different := int64(0), int64(1)
		for ; !changed(different); same, different = different, 2*different {
			if different >= MaxTimeMs {
				return never, nil
			}
		}
		for different-same > 1 {
			if middle := (same + different) / 2; changed(middle) {
				different = middle
			} else {
				same = middle
			}
		}
		if term.IncludesEnd {
			return after(timeMs + same), nil
		}
		return before(timeMs + different), nil
	}
}

// enter makes the open window that of row, after closing the previous one if necessary.
func (b *bucket) enter(row *value.Row) error {
	b.timer.catchUp(row.Time)
	if b.open && len(b.byValue.exprs) == 0 {
		return nil
	}
	if err := b.byValue.eval(row); err != nil {
		return err
	}
	terms := b.byValue.encode()
	if b.open && bytes.Equal(terms, b.current) {
		return nil
	}
	end := b.timer.due
	if b.open {
		b.pump.withoutCause(func() { b.flush(row.Time) })
	} else {
		for _, term := range b.byTime {
			termEnd, err := term(row.Time)
			if err != nil {
				return err
			}
			end = min(end, termEnd)
		}
	}
	b.open, b.current = true, append(b.current[:0], terms...)
	b.timer.set(end)
	return nil
}

func (b *bucket) reset() {
	b.open = false
	b.timer.set(never)
}

func (b *bucket) save(out []byte) []byte {
	if out = state.AppendBool(out, b.open); b.open {
		out = state.AppendBytes(b.timer.save(out), b.current)
	}
	return out
}

func (b *bucket) load(r *state.Reader) {
	if b.open = r.Bool(); b.open {
		b.timer.load(r)
		b.current = bytes.Clone(r.Bytes())
	}
}
