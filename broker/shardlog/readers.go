package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Readers know up to where everybody has done the records of shards, as it was when each was
// first asked for. They belong to one goroutine.
type Readers struct {
	m    *Machine
	over *overlay
	done map[stream.ShardID]stream.Position
}

func (m *Machine) readers(over *overlay) *Readers {
	return &Readers{m: m, over: over, done: map[stream.ShardID]stream.Position{}}
}

// Readers tells of the checkpoints as they are.
func (m *Machine) Readers() *Readers { return m.readers(nil) }

// Before is the position before which every consumer group that reads the shard has done all:
// 0 if nobody reads it.
func (r *Readers) Before(id stream.ShardID) (least stream.Position, err error) {
	if p, known := r.done[id]; known {
		return p, nil
	}
	lo, hi := key.CheckpointBounds(r.m.group, id)
	rows, err := r.over.First(r.m.store, lo, hi, allRows)
	if err != nil {
		return 0, fmt.Errorf("checkpoints of shard %s: %w", id.Name(), err)
	}
	for i, row := range rows {
		p, err := decodeCheckpoint(id.Index, row.Value)
		if err != nil {
			return 0, err
		}
		if p.Finished {
			p.Next = stream.MaxPosition
		}
		if i == 0 || p.Next < least {
			least = p.Next
		}
	}
	r.done[id] = least
	return least, nil
}

// have tells whether the shard's records may go when they are read, and everybody who reads it
// has done those of the segment.
func (r *Readers) have(s ShardState, seg SegmentInfo) (bool, error) {
	if !s.UntilRead {
		return false, nil
	}
	if s.Phase == Moved && min(s.LastArrivalMs, seg.LastArrivalMs) < s.FloorMs {
		return true, nil // retired; the checkpoints here no longer advance
	}
	before, err := r.Before(s.ID)
	return before > min(s.LastPosition, seg.LastPosition), err
}

// Have tells whether some of the segment's records, or all, may go because they are read. It
// reads the store.
func (r *Readers) Have(id SegmentID) (some, all bool, err error) {
	info, ok := r.m.Segment(id)
	if !ok || Retention(id.Class) != ClassRead {
		return false, false, nil
	}
	holds, err := r.m.holders(id, nil)
	all = true
	for _, h := range holds {
		if h.isPacks() {
			continue
		}
		read := true
		if s, ok := r.m.Shard(h.shard); ok && s.Phase != Deleting {
			if read, err = r.have(s, info); err != nil {
				break
			}
		}
		some, all = some || read, all && read
	}
	return some, all && err == nil, err
}

// removeRead deletes the blocks of those shards of a segment that are read, if that is enough
// for them: one reader that is far behind does not keep what others have done. It tells whether
// the segment has to stay for others. The current one only goes as a whole: its shards may get more.
func (m *Machine) removeRead(b *storage.Batch, seg *segment, holds []holding, by *Readers) (unread bool, err error) {
	var read []holding
	for _, h := range holds {
		if h.isPacks() {
			continue
		}
		s := m.shards[h.shard]
		if s != nil && s.Phase != Deleting {
			if is, err := by.have(s.state(), seg.SegmentInfo); err != nil {
				return false, err
			} else if !is {
				unread = true
				continue
			}
		}
		read = append(read, h)
	}
	if !unread || Retention(seg.Class) != ClassRead || seg.Segment == m.state.current[seg.Class] {
		return unread, nil
	}
	for _, h := range read {
		m.removeRuns(b, seg.SegmentID, h)
		if err := m.removeBlocks(b, seg.SegmentID, h.shard); err != nil {
			return false, err
		}
	}
	return true, nil
}
