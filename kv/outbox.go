package kv

import (
	"math"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// loadOutbox returns the outbox as the batch has left it. Changes to it are written by finish.
func (a *applier) loadOutbox(id outboxID) (*outboxRow, error) {
	if o := a.outboxes[id]; o != nil {
		return o, nil
	}
	o := &outboxRow{}
	if _, err := loadRow(a.store, id.key(a.group), o); err != nil {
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
	outboxes := a.state.outboxes
	sizes := map[string]uint64{} // by stream, as they will be after t
	for _, name := range t.DiscardEvents {
		if _, seen := sizes[name]; !seen && a.outboxes[outboxID{p, name}].events > 0 {
			outboxes--
		}
		sizes[name] = 0
	}
	for _, e := range t.Emit {
		size, seen := sizes[e.Stream]
		if !seen {
			size = a.outboxes[outboxID{p, e.Stream}].bytes
		}
		if size == 0 {
			if outboxes++; outboxes > limits.outboxes {
				return stream.Errorf(stream.CodeLimitExceeded,
					"cannot emit to stream %s: %d outboxes of this key-value group already have undelivered events; nothing was applied", e.Stream, limits.outboxes)
			}
		}
		if sizes[e.Stream] = size + eventCost(e.record()); sizes[e.Stream] > limits.bytes {
			return stream.Errorf(stream.CodeLimitExceeded,
				"the undelivered events of partition %s for stream %s would exceed %d bytes; nothing was applied; check that the stream exists and accepts records",
				p, e.Stream, limits.bytes)
		}
	}
	return nil
}

func (a *applier) emit(id outboxID, r stream.Record) {
	a.state.lastEvent++
	o := a.outboxes[id]
	if o.events == 0 {
		*o = outboxRow{revision: a.state.revision, head: a.state.lastEvent}
		a.state.outboxes++
	}
	o.events++
	o.bytes += eventCost(r)
	a.set(id.eventKey(a.group, a.state.lastEvent), (*eventRow)(&r))
}

func (a *applier) discard(id outboxID) {
	if o := a.outboxes[id]; o.events > 0 {
		span := id.eventSpan(a.group, o.head)
		a.batch.DeleteRange(span.Lo, span.Hi)
		a.removeOutbox(o)
	}
}

func (a *applier) removeOutbox(o *outboxRow) {
	*o = outboxRow{}
	a.state.outboxes--
}

func (c advanceCommand) apply(a *applier) (any, error) {
	o, err := a.loadOutbox(c.outbox)
	if err != nil {
		return nil, err
	}
	if o.events == 0 || o.revision != c.revision || len(o.batch.parts) != len(c.delivered) {
		return uint64(0), nil
	}
	// A batch is a prefix of the outbox. So the oldest event that remains is the first of an
	// undelivered part, or else comes after the batch.
	after, kept := o.head, uint64(math.MaxUint64)
	for i, p := range o.batch.parts {
		after = max(after, slices.Max(p.events)+1)
		if !c.delivered[i] {
			kept = min(kept, p.events[0])
			continue
		}
		for _, event := range p.events {
			a.batch.Delete(c.outbox.eventKey(a.group, event))
		}
		o.events -= uint64(len(p.events))
		o.bytes -= p.bytes
	}
	a.state.revision++
	o.revision, o.head, o.batch = a.state.revision, min(after, kept), c.next
	if o.events == 0 {
		a.removeOutbox(o)
	}
	return a.state.revision, nil
}
