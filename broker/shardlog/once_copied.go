package shardlog

import (
	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/stream"
)

// MayBeCopied reports whether a repeated batch that FindOnce has not found can be among the records that a mirror has
// copied into the shard. A mirror copies no deduplication rows, so only the batch's age can rule that out.
func (m *Machine) MayBeCopied(id stream.ShardID, o *stream.Once, nowMs int64) bool {
	s, _ := m.Shard(id)
	copiedMs := s.Mirror.Get().Last.ArrivedMs
	if copiedMs == 0 || nowMs-oldestMs(o.Age) > copiedMs {
		return false
	}
	// A producer whose previous batch was stored after the copies has sent this one later still.
	last, known, _ := m.producers.Find(dedup.ID{Shard: id, Producer: o.Producer})
	return !known || last.ArrivedMs <= copiedMs
}
