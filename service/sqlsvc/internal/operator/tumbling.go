package operator

import (
	"bytes"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/aggregate"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/expr"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// tumbling is GROUP BY. It emits a window's groups in order of their first rows.
type tumbling struct {
	base
	window *bucket
	groups groupTable
	// The grouping terms that define the window are the same for all its rows, so they are
	// evaluated on the first row only, and are not part of the hash key.
	shared      tuple
	sharedKey   []byte
	isShared    []bool // by grouping term
	order       *sortBuffer
	outputTypes []value.Type
}

func newTumbling(in port, n *plan.Aggregate) port {
	t := &tumbling{outputTypes: n.Types()}
	out := t.attach(in, t.push, t.outputTypes)
	t.window = newBucket(in, n.Bucket, t.flush)
	var shared, hashed []*expr.Expr
	for _, key := range n.Keys {
		isShared := definesWindow(n.Bucket, key)
		if t.isShared = append(t.isShared, isShared); isShared {
			shared = append(shared, key)
		} else {
			hashed = append(hashed, key)
		}
	}
	t.shared, t.groups = in.pump.newTuple(shared), in.pump.newGroupTable(hashed, n.Calls, aggregate.Growing, &t.meter)
	if len(n.Order) > 0 {
		t.order = newSortBuffer(&t.base, n.Order, t.outputTypes)
	}
	t.groups.prefetchFrom(in)
	in.pump.keep(t)
	return out
}

func definesWindow(b plan.Bucket, e *expr.Expr) bool {
	return indexOfExpr(b.ByValue, e) >= 0 ||
		slices.ContainsFunc(b.ByTime, func(term plan.TimeTerm) bool { return expr.Equal(term.Expr, e) })
}

func (t *tumbling) push(row *value.Row) {
	if err := t.add(row); err != nil {
		t.reject(row, err)
	}
}

func (t *tumbling) add(row *value.Row) error {
	if err := t.window.enter(row); err != nil {
		return err
	}
	if t.groups.keys.Len() == 0 {
		if err := t.shared.eval(row); err != nil {
			return err
		}
		t.sharedKey = t.shared.encode()
	}
	if err := t.groups.eval(row); err != nil {
		return err
	}
	id, _ := t.groups.open(t.groups.key.encode())
	t.groups.add(id, row.Time)
	return nil
}

func (t *tumbling) flush(timeMs int64) {
	t.out.Time = timeMs
	if t.groups.keys.Len() > 0 {
		t.setTerms(t.sharedKey, true)
	}
	for id := range t.groups.keys.Len() {
		t.pump.graph.release(id)
		if err := t.finish(id); err != nil {
			t.pump.reject(&t.out, t.outputTypes, err)
		}
	}
	if t.order != nil {
		t.order.emitSorted(timeMs)
	}
	t.reset()
}

// finish emits the result of a group, or holds it for sorting.
func (t *tumbling) finish(id int) error {
	t.setTerms(t.groups.keys.Key(id), false)
	if err := t.groups.results(id, nil, t.out.Values[len(t.isShared):]); err != nil {
		return err
	}
	if t.order != nil {
		return t.order.add(&t.out)
	}
	t.emit(&t.out)
	return nil
}

// setTerms decodes either the shared grouping terms or the others into the output row.
func (t *tumbling) setTerms(key []byte, shared bool) {
	for i, isShared := range t.isShared {
		if isShared == shared {
			t.out.Values[i], key = nextValue(key)
		}
	}
}

func (t *tumbling) reset() {
	t.window.reset()
	t.groups.reset()
	if t.order != nil {
		t.order.reset()
	}
}

func (t *tumbling) save(b []byte) []byte {
	if b = t.groups.save(t.window.save(b)); t.groups.keys.Len() > 0 {
		b = state.AppendBytes(b, t.sharedKey)
	}
	return b
}

func (t *tumbling) load(r *state.Reader) {
	t.window.load(r)
	if t.groups.load(r); t.groups.keys.Len() > 0 {
		t.sharedKey = bytes.Clone(r.Key(t.shared.types))
	}
}
