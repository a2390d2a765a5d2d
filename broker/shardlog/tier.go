package shardlog

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Tier changes the state of tiered storage. It needs format version 5. Answer.Refused counts the
// objects, or the segment, for which it had no effect.
type Tier struct{ tierstate.Command }

func (Tier) kind() kind { return kindTier }

func (c Tier) encode(dst []byte) []byte { return c.Append(dst) }

// Tierable reports whether the segments of a class may go to tiered storage. Records that are
// removed as soon as they are read stay local.
func Tierable(class uint8) bool { return Retention(class) != ClassRead }

func (c Tier) apply(m *Machine, b *storage.Batch) (any, error) {
	if c.Op == tierstate.Close || c.Op == tierstate.Evict {
		return c.applyToSegment(m, b)
	}
	horizons := tierstate.Horizons{}
	if c.Op == tierstate.Expire {
		for _, s := range m.shards { // a minimum does not depend on the order
			if s.Phase != Deleting {
				horizons.Add(s.ID.Stream, shardstate.Stored(s.ShardLife).HorizonMs(min(c.NowMs, m.state.timeMs)))
			}
		}
	}
	var a Answer
	u := m.updateTier(b)
	for _, o := range c.Objects {
		var done bool
		switch c.Op {
		case tierstate.Begin:
			seg := m.segments[SegmentID(o.Segment)]
			done = seg != nil && Tierable(seg.Class) && m.filling[seg.Class] != seg && u.Begin(o)
		case tierstate.Commit:
			done = u.Commit(o)
		case tierstate.Discard:
			done = u.Discard(o)
		case tierstate.Expire:
			done = u.Expire(o, horizons)
		case tierstate.Lose:
			done = u.Lose(o)
		case tierstate.Forget:
			done = u.Forget(o, m.state.timeMs)
		}
		if !done {
			a.Refused++
		}
	}
	return a, u.Finish()
}

func (c Tier) applyToSegment(m *Machine, b *storage.Batch) (any, error) {
	switch seg := m.segments[SegmentID(c.Segment)]; {
	case seg == nil || !Tierable(seg.Class):
	case c.Op == tierstate.Close && m.filling[seg.Class] == seg:
		m.endSegment(b, seg.Class)
		return Answer{}, nil
	case c.Op == tierstate.Evict && m.filling[seg.Class] != seg:
		return m.evict(b, seg)
	}
	return Answer{Refused: 1}, nil
}

// evict removes a closed segment exactly as Trim does, so snapshots and catch-up need no rule for
// it. Only the rows of its objects remain.
func (m *Machine) evict(b *storage.Batch, seg *segment) (any, error) {
	holds, err := m.holders(seg.SegmentID, &m.batch.rows)
	if err != nil {
		return nil, err
	}
	var live []stream.ShardID
	for _, h := range holds {
		if s := m.shards[h.shard]; s != nil && s.Phase != Deleting {
			live = append(live, h.shard)
		}
	}
	u := m.updateTier(b)
	complete := u.Evict(tierstate.SegmentID(seg.SegmentID), live)
	if err := u.Finish(); err != nil || !complete {
		return Answer{Refused: 1}, err
	}
	return Answer{Trimmed: 1}, m.removeSegment(b, seg, holds)
}

// dropUploads queues the objects of a removed segment for deletion, except evicted ones.
func (m *Machine) dropUploads(b *storage.Batch, id SegmentID) error {
	u := m.updateTier(b)
	u.DropSegment(tierstate.SegmentID(id))
	return u.Finish()
}

// disownUploads is the part of Raise that concerns tiered storage.
func (m *Machine) disownUploads(b *storage.Batch) error {
	u := m.updateTier(b)
	u.Disown()
	return u.Finish()
}

// farChunks is the lag, in chunks of an object, from which an error of one chunk does not matter.
const farChunks = 16

// evictedLag estimates the lag of a reader that is far behind from an object's index, so that
// watching a stalled consumer downloads no records. For other readers it returns the zero Lag.
func (m *Machine) evictedLag(ctx context.Context, id stream.ShardID, next stream.Position, floorMs int64) (Lag, error) {
	s, open, err := m.readable(id)
	if err != nil || m.cfg.Tier == nil {
		return Lag{}, err
	}
	q := tierstate.Range{Shard: id, From: max(next, s.FirstPosition, 1), Last: s.LastPosition, FloorMs: max(floorMs, s.FloorMs)}
	chunk, err := m.tiers().Locate(ctx, q, func(from, last stream.Position) ([]stream.Block, error) {
		return m.readStore(ctx, id, limit{lookup: true, from: from, last: last, open: open, floorMs: q.FloorMs, records: 1, bytes: 1})
	})
	if err != nil || chunk.Records == 0 || s.Records < chunk.Before+farChunks*uint64(chunk.Records) {
		return Lag{}, err
	}
	return Lag{Records: s.Records - chunk.Before, ArrivedMs: chunk.LastArrivedMs}, nil
}

func (m *Machine) tiers() tierstate.Reader {
	return tierstate.Reader{Store: m.store, Group: m.group, Client: m.cfg.Tier}
}

func (m *Machine) updateTier(b *storage.Batch) *tierstate.Update {
	return tierstate.NewUpdate(tierRows{m, b}, m.group)
}

// tierRows implements tierstate.Rows.
type tierRows struct {
	m *Machine
	b *storage.Batch
}

func (r tierRows) Get(k []byte) ([]byte, bool, error) { return r.m.batch.rows.Get(r.m.store, k) }
func (r tierRows) Set(k, v []byte)                    { r.m.batch.rows.Set(r.b, k, v) }
func (r tierRows) Delete(k []byte)                    { r.m.batch.rows.Delete(r.b, k) }

func (r tierRows) Values(lo, hi []byte) (values [][]byte, err error) {
	rows, err := r.m.batch.rows.First(r.m.store, lo, hi, allRows)
	for _, row := range rows {
		values = append(values, row.Value)
	}
	return values, err
}
