package shardlog

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/broker/internal/reread"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// ConsumerGroup reads the row of a consumer group.
func (m *Machine) ConsumerGroup(of ConsumerGroup) (g GroupRecord, ok bool, err error) {
	v, ok, err := get(m.store, key.ConsumerGroup(m.group, of.Stream, of.Name))
	if err != nil || !ok {
		return g, false, err
	}
	g, err = decodeGroupRecord(v)
	g.ConsumerGroup = of
	return g, err == nil, err
}

// ConsumerGroups lists at most limit consumer groups behind one, by stream and name:
// those of its stream, or, if that is 0, of all.
func (m *Machine) ConsumerGroups(after ConsumerGroup, limit int) ([]GroupRecord, error) {
	lo, hi := key.AllConsumerGroupBounds(m.group)
	if after.Stream != 0 {
		_, hi = key.ConsumerGroupBounds(m.group, after.Stream)
		lo = append(key.ConsumerGroup(m.group, after.Stream, after.Name), 0)
	}
	var out []GroupRecord
	err := scan(m.store, lo, hi, func(k, v []byte) error {
		_, id, name, err := key.ParseConsumerGroup(k)
		if err != nil {
			return err
		}
		g, err := decodeGroupRecord(v)
		if err != nil {
			return err
		}
		g.ConsumerGroup = ConsumerGroup{id, name}
		if out = append(out, g); len(out) == limit {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return out, err
}

// Checkpoint reads how far a consumer group has come in a shard: nowhere, if its epoch is 0.
func (m *Machine) Checkpoint(of ConsumerGroup, shard uint32) (Checkpoint, error) {
	v, ok, err := get(m.store, key.Checkpoint(m.group, stream.ShardID{Stream: of.Stream, Index: shard}, of.Name))
	if err != nil || !ok {
		return Checkpoint{Shard: shard}, err
	}
	return decodeCheckpoint(shard, v)
}

// EachCheckpoint tells all checkpoints of the group by shard, until yield says no.
func (m *Machine) EachCheckpoint(yield func(ConsumerGroup, Checkpoint) bool) error {
	lo, hi := key.AllCheckpointBounds(m.group)
	err := scan(m.store, lo, hi, func(k, v []byte) error {
		_, shard, name, err := key.ParseCheckpoint(k)
		if err != nil {
			return err
		}
		p, err := decodeCheckpoint(shard.Index, v)
		if err == nil && !yield(ConsumerGroup{shard.Stream, name}, p) {
			err = errEnough
		}
		return err
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// Lag is what lies behind a checkpoint.
type Lag struct {
	Records   uint64 // exact if they are few or begin in an indexed run, else an upper bound
	ArrivedMs int64  // of the first of them, or of a nearby one if they are many and evicted; 0 if there is none
}

// How much is read to count records one by one.
const (
	lagBytes = 64 << 10
	lagPacks = 2
)

// Lag tells what a shard has from a position on that arrived at or after floorMs.
func (m *Machine) Lag(id stream.ShardID, next stream.Position, floorMs int64) (Lag, error) {
	return m.LagContext(context.Background(), id, next, floorMs)
}

// LagContext is like Lag, with a context as for ReadContext.
func (m *Machine) LagContext(ctx context.Context, id stream.ShardID, next stream.Position, floorMs int64) (Lag, error) {
	return reread.State(ctx, m.cfg.AwaitRepair, "count the records after a checkpoint", func() (Lag, error) { return m.lag(ctx, id, next, floorMs) })
}

func (m *Machine) lag(ctx context.Context, id stream.ShardID, next stream.Position, floorMs int64) (Lag, error) {
	if lag, err := m.evictedLag(ctx, id, next, floorMs); err != nil || lag.Records > 0 {
		return lag, err
	}
	blocks, after, err := m.readWithin(ctx, id, limit{lookup: true, from: next, floorMs: floorMs, records: allRows, bytes: lagBytes, packs: lagPacks})
	if err != nil || len(blocks) == 0 {
		return Lag{}, err
	}
	s, open, err := m.readable(id)
	if err != nil {
		return Lag{}, err
	}
	first := max(blocks[0].Header().First, next)
	lag := Lag{Records: uint64(blocks[0].Last() - first + 1), ArrivedMs: blocks[0].Header().ArrivedMs}
	for _, b := range blocks[1:] {
		lag.Records += uint64(b.Header().Count)
	}
	if after > s.LastPosition {
		return lag, nil
	}
	if rest := between(open.packs, after-1, s.LastPosition); len(rest) > 0 && after > open.first {
		lag.Records += uint64(rest[len(rest)-1].Records - rest[0].Records)
		return lag, nil
	}
	before, err := m.recordsBefore(id, first, s.LastPosition)
	if err != nil {
		return lag, err
	}
	remote, evicted, err := m.tiers().RecordsBefore(ctx, id, first) // second, in case it is being evicted
	if evicted {
		before = remote
	}
	lag.Records = max(lag.Records, min(s.Records-min(before, s.Records), uint64(s.LastPosition-first+1)))
	return lag, err
}

// recordsBefore returns how many of the shard's records precede the one at p. If its run lists no
// counts, the result is the number before that run.
func (m *Machine) recordsBefore(id stream.ShardID, p, last stream.Position) (_ uint64, err error) {
	runs, err := m.openRuns(id, limit{last: last})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, runs.close()) }()
	if ok, err := runs.locate(p, 0); err != nil || !ok {
		return 0, err
	}
	x := runs.current
	if i := firstFrom(x.Packs, p); isIndexed(x.Segment.Class) && p >= x.First && i < len(x.Packs) {
		return x.Before + uint64(x.Packs[i].Records) - uint64(locate(x.Packs, i).Last-p+1), nil
	}
	return x.Before, nil
}
