package coordinator

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// A consumer group's name selects one of its stream's slots, and each slot is a data group. Both steps
// depend only on values that never change, so all nodes agree however far their metadata lags, and a
// consumer group cannot get a second row. They locate stored rows, and are part of the format.

// spreadSlots is the number of slots of a stream that was created after the cluster had grown. It is
// small because listing or creating a consumer group asks every slot.
const spreadSlots = 8

// placement locates the consumer groups of one stream.
type placement struct {
	stream   stream.StreamID
	founding uint32 // the number of data groups at bootstrap
	last     uint32 // metadata.Settings.LastCoordinator
	kindOf   func(group uint32) uint8
}

func (svc *Service) placement(s *metadata.Stream) placement {
	return placement{s.ID, svc.meta.Founding(), s.Settings().LastCoordinator, svc.meta.GroupKind}
}

// groupFor returns the data group that stores a consumer group's row, and whose leader coordinates it.
func (p placement) groupFor(name string) uint32 {
	h := fnv.New64a()
	_, _ = h.Write(append(binary.BigEndian.AppendUint64(nil, uint64(p.stream)), name...)) // never fails
	return p.groupInSlot(uint32(h.Sum64() % uint64(p.slots())))
}

// groups returns all possible results of groupFor, each once.
func (p placement) groups() (all []uint32) {
	for slot := range p.slots() {
		all = append(all, p.groupInSlot(slot))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (p placement) slots() uint32 {
	if p.last == 0 {
		return max(p.founding, 1)
	}
	return spreadSlots
}

func (p placement) groupInSlot(slot uint32) uint32 {
	if p.last == 0 {
		return 1 + slot
	}
	var seed [16]byte
	binary.BigEndian.PutUint64(seed[:], uint64(p.stream))
	binary.BigEndian.PutUint32(seed[8:], slot)
	for attempt := uint32(0); ; attempt++ { // ends, because group 1 holds shards
		binary.BigEndian.PutUint32(seed[12:], attempt)
		if group := 1 + uint32(xxhash.Sum64(seed[:])%uint64(p.last)); p.kindOf(group) == metadata.KindShards {
			return group
		}
	}
}
