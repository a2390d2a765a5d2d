package rowform

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// checker compares a group's rows with the counters that describe them, and so finds
// lost outboxes and events. Items are not counted, so it cannot find a lost item.
type checker struct {
	in      kind.Inspection
	corrupt bool // a row could not be decoded, which makes the counts meaningless

	receiving [Slots]bool // such a slot may lack any of its rows

	stored, found Group
	counted, have map[outboxID]eventCount // by the outbox rows, and among the event rows
}

type outboxID struct{ partition, stream string }

type eventCount struct{ events, bytes uint64 }

// NewChecker implements kind.Kind.NewChecker.
func NewChecker(in kind.Inspection) kind.Checker {
	return &checker{in: in, counted: map[outboxID]eventCount{}, have: map[outboxID]eventCount{}}
}

func (c *checker) Row(k, v []byte) {
	if err := c.add(k, v); err != nil {
		c.corrupt = true
		c.in.Report(kind.BadRow, fmt.Sprintf("group %d, row %.64x", c.in.Group, k), "%v", err)
	}
}

func (c *checker) add(k, v []byte) error {
	r, err := Parse(k, v)
	if err != nil {
		return err
	}
	switch r := r.(type) {
	case *Group:
		c.stored = *r
	case *Slot:
		slot, _ := parseSlotKey(k)
		c.receiving[slot] = r.Phase == Receiving
	case *Item:
		c.found.Revision = max(c.found.Revision, r.Revision)
	case *Outbox:
		_, p, name, _ := key.ParseKVOutbox(k)
		c.counted[outboxID{p, name}] = eventCount{r.Events, r.Bytes}
		c.found.Revision = max(c.found.Revision, r.Revision)
		c.found.Outboxes++
	case *Event:
		_, p, name, event, _ := key.ParseKVEvent(k)
		id := outboxID{p, name}
		c.have[id] = eventCount{c.have[id].events + 1, c.have[id].bytes + EventCost(stream.Record(*r))}
		if _, ok := c.counted[id]; !ok {
			c.counted[id] = eventCount{} // so that Finish notices a missing outbox row
		}
		c.found.LastEvent = max(c.found.LastEvent, event)
	}
	return nil
}

func (c *checker) Finish() kind.Contents {
	if c.corrupt {
		return kind.Contents{}
	}
	where := fmt.Sprintf("group %d", c.in.Group)
	if c.found.Revision > c.stored.Revision || c.found.LastEvent > c.stored.LastEvent || c.found.Outboxes != c.stored.Outboxes {
		c.in.Report(kind.BadRow, where, "its counters are revision %d, event %d and %d outboxes, but its rows have revision %d, event %d and %d outboxes",
			c.stored.Revision, c.stored.LastEvent, c.stored.Outboxes, c.found.Revision, c.found.LastEvent, c.found.Outboxes)
	}
	ids := sorting.Sorted(maps.Keys(c.counted), func(a, b outboxID) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.stream, b.stream))
	})
	for _, id := range ids {
		if want, got := c.counted[id], c.have[id]; got != want && !c.receiving[SlotOf(id.partition)] {
			c.in.Report(kind.BadRow, fmt.Sprintf("%s, outbox of partition %q for stream %q", where, id.partition, id.stream),
				"it counts %d events of %d bytes, but %d events of %d bytes were found", want.events, want.bytes, got.events, got.bytes)
		}
	}
	return kind.Contents{}
}
