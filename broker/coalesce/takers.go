package coalesce

import (
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// takers remembers which shards have said that they take records, until the rules of the group
// change: a bit for each is in the processor's cache, where the states of thousands are not.
// Their arrival floors need not be remembered, because stamps never go back.
type takers map[stream.StreamID]*streamTakers

// streamTakers are shards of a stream that take the same.
type streamTakers struct {
	class     uint8
	keyNumber uint32
	first     uint32   // the index that the first bit stands for
	bits      []uint64 // by index
}

// maxTakersSpan is how far apart the shards that are remembered of a stream may be.
const maxTakersSpan = 1 << 18

func (t takers) class(id stream.ShardID, keyNumber uint32) (class uint8, known bool) {
	s := t[id.Stream]
	if s == nil || s.keyNumber != keyNumber {
		return 0, false
	}
	at := id.Index - s.first
	return s.class, int(at/64) < len(s.bits) && s.bits[at/64]&(1<<(at%64)) != 0
}

func (t takers) add(state *shardlog.ShardState, keyNumber uint32) {
	id := state.ID
	s := t[id.Stream]
	if s == nil || s.class != state.Class() || s.keyNumber != keyNumber || id.Index-s.first >= maxTakersSpan {
		s = &streamTakers{class: state.Class(), keyNumber: keyNumber, first: id.Index - id.Index%maxTakersSpan}
		t[id.Stream] = s
	}
	at := id.Index - s.first
	if lacks := int(at/64) + 1 - len(s.bits); lacks > 0 {
		s.bits = append(s.bits, make([]uint64, lacks)...)
	}
	s.bits[at/64] |= 1 << (at % 64)
}
