package shardlog

import (
	"fmt"
	"math"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Bounds of one command's work, so that no entry holds up Apply for long.
const (
	MaxPurgeSegments = 256
	maxTrimShards    = 4096 // summed over the segments of one Trim, after the first
)

// trim removes the segments of the command that may go.
func (m *Machine) trim(b *storage.Batch, c Trim) (any, error) {
	var a Answer
	budget, done := maxTrimShards, m.readers(&m.batch.rows)
	for _, id := range c.Segments {
		seg := m.segments[id]
		if seg == nil {
			continue // trimmed before
		}
		if budget <= 0 {
			a.More = true
			break
		}
		holds, err := m.holders(id, &m.batch.rows)
		if err != nil {
			return nil, err
		}
		budget -= len(holds) + 1
		if !m.expired(seg, holds, c.Crowded) {
			unread, err := m.removeRead(b, seg, holds, done)
			if err != nil {
				return nil, err
			}
			if unread {
				a.Refused++
				continue
			}
		}
		if err := m.removeSegment(b, seg, holds); err != nil {
			return nil, err
		}
		a.Trimmed++
	}
	return a, nil
}

// holding is a shard that a segment holds, with where its runs begin.
type holding struct {
	shard  stream.ShardID
	firsts []stream.Position
}

// isPacks reports whether h stands for a stream's packs instead of a shard.
func (h holding) isPacks() bool { return h.shard == key.Packs(h.shard.Stream) }

// holders reads which shards the segment holds, under the rows of a batch.
func (m *Machine) holders(id SegmentID, over *overlay) ([]holding, error) {
	lo, hi := key.SegmentShardBounds(m.group, id.Class, id.Segment)
	rows, err := over.First(m.store, lo, hi, allRows)
	if err != nil {
		return nil, fmt.Errorf("shards of %s: %w", id, err)
	}
	out := make([]holding, len(rows))
	for i, r := range rows {
		_, _, _, shard, err := key.ParseSegmentShard(r.Key)
		if err != nil {
			return nil, err
		}
		firsts, err := decodeRuns(r.Value)
		if err != nil {
			return nil, err
		}
		out[i] = holding{shard, firsts}
	}
	return out, nil
}

const allRows = math.MaxInt

// expired tells whether every record of the segment is past the retention of its shard by the
// group's time.
func (m *Machine) expired(seg *segment, holds []holding, crowded bool) bool {
	for _, h := range holds {
		s := m.shards[h.shard]
		if s == nil || s.Phase == Deleting || belowKeptFloor(s.ShardLife, &seg.SegmentInfo) {
			continue
		}
		if planted.On(planted.StaleRetention) && seg.LastArrivalMs < m.state.timeMs-24*3_600_000 {
			continue
		}
		if seg.LastArrivalMs >= m.state.timeMs-keptMs(shardstate.Stored(s.ShardLife), crowded) {
			return false
		}
	}
	return true
}

// keptMs is how long records of the shard have to be kept, unless they may go when they are
// read and are.
func keptMs(s ShardLife, crowded bool) int64 {
	if s.UntilRead && crowded {
		return min(s.RetentionMs(), shardstate.UnreadMs)
	}
	return s.RetentionMs()
}

// removeSegment deletes a segment's blocks and rows. If it was the current one
// of its class, the next append begins a new one: no block may ever be written
// below a range that was deleted.
func (m *Machine) removeSegment(b *storage.Batch, seg *segment, holds []holding) error {
	if m.filling[seg.Class] == seg {
		m.closeSegment(b, seg.Class)
	}
	lo, hi := key.SegmentBounds(m.group, seg.Class, seg.Segment)
	b.DeleteRange(lo, hi)
	for _, h := range holds {
		m.removeRuns(b, seg.SegmentID, h)
	}
	b.Delete(key.Segment(m.group, seg.Class, seg.Segment))
	delete(m.segments, seg.SegmentID)
	m.batch.trimmed = append(m.batch.trimmed, seg.SegmentID)
	return m.dropUploads(b, seg.SegmentID)
}

// removeRuns deletes the rows that lead to a shard's blocks in a segment.
func (m *Machine) removeRuns(b *storage.Batch, in SegmentID, h holding) {
	m.batch.rows.Delete(b, key.SegmentShard(m.group, in.Class, in.Segment, h.shard))
	for _, first := range h.firsts {
		m.batch.rows.Delete(b, key.ShardSegment(m.group, h.shard, first))
	}
}

// purge removes a deleted shard's blocks, a bounded number of runs at a time,
// and at last the shard.
func (m *Machine) purge(b *storage.Batch, c Purge) (any, error) {
	s := m.shards[c.Shard]
	if s == nil {
		return Answer{}, nil
	}
	if s.Phase != Deleting {
		return Answer{Refused: 1}, nil
	}
	limit := int(min(max(c.Segments, 1), MaxPurgeSegments))
	lo, hi := key.ShardSegmentBounds(m.group, s.ID)
	rows, err := m.batch.rows.First(m.store, lo, hi, limit+1)
	if err != nil {
		return nil, fmt.Errorf("segments of shard %s: %w", s.ID.Name(), err)
	}
	for _, r := range rows[:min(limit, len(rows))] {
		if err := m.purgeRun(b, s, r, c.Whole); err != nil {
			return nil, err
		}
	}
	if len(rows) > limit {
		return Answer{Trimmed: limit, More: true}, nil
	}
	lo, hi = key.CheckpointBounds(m.group, s.ID)
	if err := m.deleteRows(b, lo, hi); err != nil {
		return nil, err
	}
	b.Delete(key.Shard(m.group, s.ID))
	delete(m.shards, s.ID)
	m.batch.gone = append(m.batch.gone, s)
	return Answer{Trimmed: len(rows)}, nil
}

// purgeRun deletes all the shard's blocks in the segment of one of its runs. Those in
// packs go with the last shard of the stream there.
func (m *Machine) purgeRun(b *storage.Batch, s *shard, r row, whole bool) error {
	_, _, first, err := key.ParseShardSegment(r.Key)
	if err != nil {
		return err
	}
	x, err := runindex.DecodeRun(first, r.Value)
	if err != nil {
		return err
	}
	h := holding{s.ID, []stream.Position{first}}
	if whole {
		if h.firsts, err = m.runsIn(x.Segment, s.ID); err != nil {
			return err
		}
		h.firsts = append(h.firsts, first) // which is named no more if a purge before was not whole
	}
	m.removeRuns(b, x.Segment, h)
	return m.removeBlocks(b, x.Segment, s.ID)
}
