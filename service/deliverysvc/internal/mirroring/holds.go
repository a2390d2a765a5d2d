package mirroring

import (
	"sync/atomic"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// Holds finds the delivery streams that a mirror keeps from running. It is safe for concurrent use.
type Holds struct{ cached atomic.Pointer[index] }

// index is immutable, and valid for the list of delivery streams that has this channel.
type index struct {
	of   <-chan struct{}
	byID map[uint64]entry
}

type entry struct {
	delivery *broker.Delivery
	origin   *mirror.Delivery
}

// Reason returns why the delivery stream with that ID must not run, or "", and whether that is because
// another cluster runs it. It does not block.
func (h *Holds) Reason(b *broker.Broker, id uint64) (_ string, elsewhere bool) {
	e, ok := h.current(b).byID[id]
	if !ok {
		return "", false
	}
	source := b.Incarnation(e.delivery.Source)
	switch reason := mirrored.Hold(b, source, e.origin != nil); {
	case reason != "" || e.origin == nil:
		return reason, reason != ""
	case source != e.origin.Copy:
		return "a mirror created it for a stream that has been deleted; delete it, or update it to read a new stream with that name", false
	case e.origin.Paused:
		return `it was paused at the mirror's source; repeat "runnel mirror promote", and then resume it`, false
	}
	return "", false
}

func (h *Holds) current(b *broker.Broker) *index {
	all, old := b.Cluster().Metadata().Deliveries(), h.cached.Load()
	if old == nil {
		old = &index{}
	} else if old.of == all.Superseded() {
		return old
	}
	next := &index{of: all.Superseded(), byID: make(map[uint64]entry, len(all.All()))}
	home := stream.Realm{Account: b.Account(), Region: b.Region()}
	for _, d := range all.All() {
		own, _ := home.Split(d.Name)
		if source, _ := home.Split(d.Source); d.OwnSource || own != source && own != source.Channels() {
			continue // it has no standby, so it must finish a stopped stream itself
		}
		e := old.byID[d.ID]
		if e.delivery != d {
			e = entry{d, Origin(d.Definition)}
		}
		next.byID[d.ID] = e
	}
	h.cached.Store(next)
	return next
}
