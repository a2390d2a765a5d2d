package kv

import (
	"cmp"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/storage/key"
)

// slotCommand is a step of a move. Its result is a slots.Mark, or nil if it was rejected.
type slotCommand struct{ slots.Command }

func (c slotCommand) encode() []byte {
	e := beginCommand(commandSlot, 64+len(c.Rows))
	c.Encode(e)
	return e.B
}

func (c slotCommand) apply(a *applier) (_ any, err error) {
	old := a.slots[c.Slot]
	next, ok := c.Next(old)
	switch {
	case !ok:
		return nil, nil
	case c.Op == slots.Load:
		err = slots.EachRow(c.Rows, a.adopt)
	case next == old: // a repeated Receive must not delete what was loaded since
	case c.Op == slots.Receive, c.Op == slots.Drop:
		err = a.clearSlot(c.Slot)
	case c.Op == slots.Seal:
		a.raise(c.Source.Revision, c.Source.LastEvent)
	case c.Op == slots.Open:
		err = a.loadSlotOutboxes(c.Slot) // which wakes their senders
	}
	if next != old {
		a.slots = maps.Clone(a.slots) // readers share the old map
		a.slots[c.Slot] = next
		a.set(rowform.SlotKey(a.group, c.Slot), &next)
	}
	return slots.Mark{Opened: next.Opened, Revision: a.state.Revision, LastEvent: a.state.LastEvent}, err
}

// serves reports whether a partition may change. The state machine does not know which slots began in its
// group, so for a slot without a row it relies on the leader's check.
func (a *applier) serves(p Partition) bool {
	return len(a.slots) == 0 || a.slots[rowform.SlotOf(p)].Phase == rowform.Serving || planted.On(planted.KVFenceIgnored)
}

func (a *applier) raise(revision, event uint64) {
	a.state.Revision, a.state.LastEvent = max(a.state.Revision, revision), max(a.state.LastEvent, event)
}

// touch records that the batch may have rows of a partition that the store does not show yet.
func (a *applier) touch(p Partition) {
	if n := len(a.touched); n == 0 || a.touched[n-1] != p {
		a.touched = append(a.touched, p)
	}
}

// adopt stores a row of another group, with its revision or event number. EachRow has checked the key.
func (a *applier) adopt(partition string, source []byte, r rowform.Row) error {
	a.touch(Partition(partition))
	switch r := r.(type) {
	case *rowform.Item:
		_, _, item, _ := key.ParseKVItem(source)
		a.putItem(key.KVItem(a.group, partition, item), r)
		a.raise(r.Revision, 0)
	case *rowform.Event:
		_, _, name, event, _ := key.ParseKVEvent(source)
		a.set(key.KVEvent(a.group, partition, name, event), r)
		a.raise(0, event)
	case *rowform.Outbox:
		_, _, name, _ := key.ParseKVOutbox(source)
		o, err := a.loadOutbox(outboxID{Partition(partition), name})
		if err != nil {
			return err
		}
		if o.Events == 0 {
			a.state.Outboxes++
		}
		*o = *r
		a.raise(r.Revision, 0)
	}
	return nil
}

// clearSlot deletes the items, events and outboxes of a slot.
func (a *applier) clearSlot(slot uint32) error {
	partitions := slices.Clone(a.touched)
	err := slots.EachPartition(a.store, rowform.Span(key.KVBounds(a.group)), func(p string) { partitions = append(partitions, Partition(p)) })
	if err := cmp.Or(err, a.loadSlotOutboxes(slot)); err != nil {
		return err
	}
	partitions = slices.DeleteFunc(partitions, func(p Partition) bool { return rowform.SlotOf(p) != slot })
	slices.Sort(partitions)
	for _, p := range slices.Compact(partitions) {
		a.deleteItems(Range{}.span(a.group, p))
		a.batch.DeleteRange(key.KVPartitionEventBounds(a.group, string(p)))
	}
	for _, id := range a.loaded {
		if o := a.outboxes[id]; o.Events > 0 && rowform.SlotOf(id.partition) == slot {
			a.removeOutbox(o)
		}
	}
	return nil
}

func (a *applier) loadSlotOutboxes(slot uint32) error {
	return rowform.Scan(a.store, rowform.Span(key.KVOutboxBounds(a.group)), false, func(k, _ []byte) error {
		_, partition, name, err := key.ParseKVOutbox(k)
		if err == nil && rowform.SlotOf(partition) == slot {
			_, err = a.loadOutbox(outboxID{Partition(partition), name})
		}
		return err
	})
}
