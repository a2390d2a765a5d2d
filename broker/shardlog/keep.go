package shardlog

import (
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// KeepShards sets what shards keep so that a deletion or a retention cut can be undone. It needs format version 7.
// Unknown shards are answered without an error.
type KeepShards struct {
	Change shardstate.KeepChange
	// RetentionHours, unless it is 0, becomes the retention of the shards that have no newer change. Unlike SetRetention,
	// a late command then cannot repeat a cut that has been undone.
	RetentionHours uint32
	Shards         []stream.ShardID
}

func (KeepShards) kind() kind { return kindKeep }

func (c KeepShards) encode(dst []byte) []byte {
	return putShards(putUint(shardstate.PutKeepChange(dst, c.Change), c.RetentionHours), c.Shards)
}

func (c KeepShards) apply(m *Machine, _ *storage.Batch) (any, error) {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s, _ := m.known(id)
		if s == nil {
			return ShardAnswer{}
		}
		if c.Change.Apply(&s.ShardLife, m.state.timeMs) {
			m.batch.retention = true
			m.touch(s)
		}
		if c.RetentionHours != 0 && s.Keep != nil && s.Keep.Epoch == c.Change.Epoch {
			m.changeRetention(s, c.RetentionHours)
		}
		return ShardAnswer{State: s.state()}
	}), nil
}

// belowKeptFloor reports whether a segment has only records that the shard hides for good, as after a purge behind a
// retention that was cut and raised again. Shards without a Keep wait for their retention, as in earlier formats.
func belowKeptFloor(s ShardLife, seg *SegmentInfo) bool {
	return s.Keep != nil && seg.LastArrivalMs < shardstate.Stored(s).FloorMs
}
