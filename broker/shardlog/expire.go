package shardlog

import (
	"slices"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Expire enforces a storage cap on one stream. It needs format version 6, and may be repeated.
// Answer.Trimmed and Answer.Refused count the segments.
type Expire struct {
	Stream stream.StreamID
	// BeforeMs expires the records that arrived earlier, whatever their retention.
	BeforeMs int64
	// Segments lose the stream's blocks if they are closed and those have all expired at NowMs, which
	// is 0 if the leader does not trust its clock. Unlike Trim, this does not wait for other streams.
	Segments []SegmentID
	NowMs    int64
}

func (Expire) kind() kind { return kindExpire }

func (c Expire) encode(dst []byte) []byte {
	return putSegments(putUint(putUint(putUint(dst, c.Stream), c.BeforeMs), c.NowMs), c.Segments)
}

// apply leaves the retention epoch alone. A cap can expire records every second, and the trimmer
// would never get past its first segments if it had to start over each time.
func (c Expire) apply(m *Machine, b *storage.Batch) (any, error) {
	floorMs := min(c.BeforeMs, m.state.timeMs) // another group's clock must not hide future records
	var raised []*shard
	for id, s := range m.shards { // sorted below
		if id.Stream == c.Stream && s.Phase != Deleting && shardstate.Stored(s.ShardLife).FloorMs < floorMs {
			raised = append(raised, s)
		}
	}
	slices.SortFunc(raised, func(a, b *shard) int { return compareShards(a.ID, b.ID) })
	for _, s := range raised {
		shardstate.RaiseFloor(&s.ShardLife, floorMs)
		m.touch(s)
	}
	var a Answer
	for _, id := range c.Segments {
		removed, err := c.removeFrom(m, b, m.segments[id])
		if err != nil {
			return nil, err
		}
		if removed {
			a.Trimmed++
		}
	}
	a.Refused = len(c.Segments) - a.Trimmed
	return a, nil
}

func (c Expire) removeFrom(m *Machine, b *storage.Batch, seg *segment) (removed bool, err error) {
	if seg == nil || m.filling[seg.Class] == seg {
		return false, nil
	}
	all, err := m.holders(seg.SegmentID, &m.batch.rows)
	own := slices.DeleteFunc(slices.Clone(all), func(h holding) bool { return h.shard.Stream != c.Stream })
	retained := func(h holding) bool {
		s := m.shards[h.shard]
		return s != nil && s.Phase != Deleting && seg.LastArrivalMs >= shardstate.Stored(s.ShardLife).HorizonMs(min(c.NowMs, m.state.timeMs))
	}
	switch {
	case err != nil || slices.ContainsFunc(own, retained):
		return false, err
	case len(own) == len(all):
		return true, m.removeSegment(b, seg, all)
	}
	for _, h := range own {
		m.removeRuns(b, seg.SegmentID, h)
		if h.isPacks() || !isPacked(seg.Class) {
			b.DeleteRange(key.BlockBounds(m.group, seg.Class, seg.Segment, h.shard))
		}
	}
	u := m.updateTier(b)
	u.DropStream(tierstate.SegmentID(seg.SegmentID), c.Stream)
	return true, u.Finish()
}
