package kv

import (
	"math"
	"slices"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/stream"
)

// loadOutbox returns the outbox as the batch has left it. Changes to it are written by finish.
func (a *applier) loadOutbox(id outboxID) (*rowform.Outbox, error) {
	if o := a.outboxes[id]; o != nil {
		return o, nil
	}
	o := &rowform.Outbox{}
	if _, err := rowform.Load(a.store, id.key(a.group), o); err != nil {
		return nil, err
	}
	a.outboxes[id], a.loaded = o, append(a.loaded, id)
	return o, nil
}

// loadOutboxes puts every outbox that t names into a.outboxes.
func (a *applier) loadOutboxes(p Partition, t *Txn) error {
	load := func(name string) error {
		_, err := a.loadOutbox(outboxID{p, name})
		return err
	}
	if err := firstError(t.DiscardEvents, load); err != nil {
		return err
	}
	return firstError(t.Emit, func(e Event) error { return load(e.Stream) })
}

// admitEvents returns an error if the events of t would exceed the limits.
func (a *applier) admitEvents(p Partition, t *Txn, limits outboxLimits) *stream.Error {
	if len(t.Emit) == 0 {
		return nil
	}
	outboxes := a.state.Outboxes
	sizes := map[string]uint64{} // by stream, as they will be after t
	for _, name := range t.DiscardEvents {
		if _, seen := sizes[name]; !seen && a.outboxes[outboxID{p, name}].Events > 0 {
			outboxes--
		}
		sizes[name] = 0
	}
	for _, e := range t.Emit {
		size, seen := sizes[e.Stream]
		if !seen {
			size = a.outboxes[outboxID{p, e.Stream}].Bytes
		}
		if size == 0 {
			if outboxes++; outboxes > limits.outboxes {
				return stream.Errorf(stream.CodeLimitExceeded,
					"cannot emit to stream %s: %d outboxes of this key-value group already have undelivered events; nothing was applied", e.Stream, limits.outboxes)
			}
		}
		if sizes[e.Stream] = size + rowform.EventCost(e.record()); sizes[e.Stream] > limits.bytes {
			return stream.Errorf(stream.CodeLimitExceeded,
				"the undelivered events of partition %s for stream %s would exceed %d bytes; nothing was applied; check that the stream exists and accepts records",
				p, e.Stream, limits.bytes)
		}
	}
	return nil
}

func (a *applier) emit(id outboxID, r stream.Record) {
	a.state.LastEvent++
	o := a.outboxes[id]
	if o.Events == 0 {
		*o = rowform.Outbox{Revision: a.state.Revision, Head: a.state.LastEvent}
		a.state.Outboxes++
	}
	o.Events++
	o.Bytes += rowform.EventCost(r)
	a.set(id.eventKey(a.group, a.state.LastEvent), (*rowform.Event)(&r))
}

func (a *applier) discard(id outboxID) {
	if o := a.outboxes[id]; o.Events > 0 {
		span := id.eventSpan(a.group, o.Head)
		a.batch.DeleteRange(span.Lo, span.Hi)
		a.removeOutbox(o)
	}
}

func (a *applier) removeOutbox(o *rowform.Outbox) {
	*o = rowform.Outbox{}
	a.state.Outboxes--
}

func (c advanceCommand) apply(a *applier) (any, error) {
	o, err := a.loadOutbox(c.outbox)
	if err != nil {
		return nil, err
	}
	if !a.serves(c.outbox.partition) || o.Events == 0 || o.Revision != c.revision || len(o.Batch.Parts) != len(c.delivered) {
		return uint64(0), nil
	}
	// A batch is a prefix of the outbox. So the oldest event that remains is the first of an
	// undelivered part, or else comes after the batch.
	after, kept := o.Head, uint64(math.MaxUint64)
	for i, p := range o.Batch.Parts {
		after = max(after, slices.Max(p.Events)+1)
		if !c.delivered[i] {
			kept = min(kept, p.Events[0])
			continue
		}
		for _, event := range p.Events {
			a.batch.Delete(c.outbox.eventKey(a.group, event))
		}
		o.Events -= uint64(len(p.Events))
		o.Bytes -= p.Bytes
	}
	a.state.Revision++
	o.Revision, o.Head, o.Batch = a.state.Revision, min(after, kept), c.next
	if o.Events == 0 {
		a.removeOutbox(o)
	}
	return a.state.Revision, nil
}
