package kv

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// outcome is what became of one transaction. Exactly one field is set.
type outcome struct {
	Revision uint64          `json:"revision,omitempty"`
	Failed   *ConditionError `json:"failed,omitempty"`
	Rejected *rejection      `json:"rejected,omitempty"`
}

// rejection is a *stream.Error in the form in which it travels between nodes.
type rejection struct {
	Code    stream.Code `json:"code"`
	Message string      `json:"message"`
}

func rejected(e *stream.Error) outcome { return outcome{Rejected: &rejection{e.Code, e.Message}} }

// applier applies one batch of entries. The store shows none of the batch's writes until it is
// committed, so the applier remembers those that later entries of the batch must see.
type applier struct {
	group uint32
	store storage.Reader
	batch *storage.Batch
	state rowform.Group
	slots map[uint32]rowform.Slot
	rows  rowform.Encoder

	written  map[string]writtenItem // by storage key; also holds the items that were only read
	cleared  []storage.Span         // ranges of items deleted, in order
	counters [][]byte               // storage keys that were added to, in order
	touched  []Partition            // see touch

	outboxes map[outboxID]*rowform.Outbox // a row without events stands for no outbox
	loaded   []outboxID                   // the keys of outboxes, in a deterministic order
}

type writtenItem struct {
	itemState      // zero if deleted
	cleared   int  // len(applier.cleared) at the time; only later ranges remove the item
	deferred  bool // a counter that is not in the batch yet
}

func newApplier(m *machine, b *storage.Batch) *applier {
	return &applier{
		group: m.group, store: m.store, batch: b, state: m.state, slots: m.slots,
		written: map[string]writtenItem{}, outboxes: map[outboxID]*rowform.Outbox{},
	}
}

func (a *applier) set(k []byte, r rowform.Row) { a.batch.Set(k, rowform.Encode(&a.rows, k, r)) }

// finish writes the rows that many entries may have changed.
func (a *applier) finish() {
	for _, k := range a.counters {
		if w := a.written[string(k)]; w.deferred && !a.clearedSince(k, w) {
			a.set(k, &rowform.Item{Revision: w.revision, Value: binary.BigEndian.AppendUint64(nil, uint64(w.counter))})
		}
	}
	for _, id := range a.loaded {
		if o := a.outboxes[id]; o.Events > 0 {
			a.set(id.key(a.group), o)
		} else {
			a.batch.Delete(id.key(a.group))
		}
	}
	a.set(rowform.GroupKey(a.group), &a.state)
}

func (c raiseCommand) apply(a *applier) (any, error) {
	if c.floor > a.state.Revision {
		a.state.Revision = c.floor - 1
	}
	return nil, nil
}

func (c txnsCommand) apply(a *applier) (any, error) {
	outcomes := make([]outcome, len(c.txns))
	for i, encoded := range c.txns {
		p, t, err := decodeTxn(encoded)
		if err != nil {
			return nil, err
		}
		if outcomes[i], err = a.applyTxn(p, &t, c.limits); err != nil {
			return nil, err
		}
	}
	return outcomes, nil
}

func (a *applier) applyTxn(p Partition, t *Txn, limits outboxLimits) (outcome, error) {
	if !a.serves(p) {
		return rejected(errMoved), nil
	}
	for i, c := range t.If {
		item, err := a.current(key.KVItem(a.group, string(p), c.Key))
		if err != nil {
			return outcome{}, err
		}
		if item.revision != c.Revision {
			return outcome{Failed: &ConditionError{Index: i, Revision: item.revision}}, nil
		}
	}
	if err := a.loadOutboxes(p, t); err != nil {
		return outcome{}, err
	}
	if full := a.admitEvents(p, t, limits); full != nil {
		return rejected(full), nil
	}

	// Nothing has changed so far, and only a disk error, which halts the replica, can follow.
	a.state.Revision++
	a.touch(p)
	for _, r := range t.DeleteRanges {
		a.deleteItems(r.span(a.group, p))
	}
	for _, item := range t.Delete {
		k := key.KVItem(a.group, string(p), item)
		a.batch.Delete(k)
		a.written[string(k)] = writtenItem{cleared: len(a.cleared)}
	}
	for _, put := range t.Put {
		a.putItem(key.KVItem(a.group, string(p), put.Key), &rowform.Item{Revision: a.state.Revision, Value: put.Value})
	}
	for _, add := range t.Add {
		if err := a.add(key.KVItem(a.group, string(p), add.Key), add.Delta); err != nil {
			return outcome{}, err
		}
	}
	for _, name := range t.DiscardEvents {
		a.discard(outboxID{p, name})
	}
	for _, e := range t.Emit {
		a.emit(outboxID{p, e.Stream}, e.record())
	}
	return outcome{Revision: a.state.Revision}, nil
}

func (a *applier) putItem(k []byte, item *rowform.Item) {
	a.set(k, item)
	a.written[string(k)] = writtenItem{itemState: itemState{item.Revision, counterOf(item.Value)}, cleared: len(a.cleared)}
}

func (a *applier) deleteItems(span storage.Span) {
	if bytes.Compare(span.Lo, span.Hi) < 0 {
		a.batch.DeleteRange(span.Lo, span.Hi)
		a.cleared = append(a.cleared, span)
	}
}

// current returns the state of the item at a storage key, which is zero if there is none.
func (a *applier) current(k []byte) (itemState, error) {
	w, written := a.written[string(k)]
	if a.clearedSince(k, w) {
		return itemState{}, nil
	}
	if written && !planted.On(planted.KVBlindBatch) {
		return w.itemState, nil
	}
	state, err := readState(a.store, k)
	if err == nil && !written { // transactions often share a condition, such as one on a schema
		a.written[string(k)] = writtenItem{itemState: state, cleared: len(a.cleared)}
	}
	return state, err
}

func (a *applier) clearedSince(k []byte, w writtenItem) bool {
	return slices.ContainsFunc(a.cleared[w.cleared:], func(s storage.Span) bool { return s.Has(k) })
}

// add changes a counter. Many transactions of a batch change the same one, so finish writes it once.
func (a *applier) add(k []byte, delta int64) error {
	old, err := a.current(k)
	if err != nil {
		return err
	}
	if !a.written[string(k)].deferred {
		a.counters = append(a.counters, k)
	}
	a.written[string(k)] = writtenItem{itemState{a.state.Revision, old.counter + delta}, len(a.cleared), true}
	return nil
}
