package mover

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// shardsCall asks a group about some shards. The response has an element for each.
type shardsCall struct {
	Group  uint32           `json:"Group"`
	Shards []stream.ShardID `json:"Shards"`
}

var callRead = cluster.Call[shardsCall, []stream.Position]{Name: "group.read-before", Idempotent: true}

// Retire hides the spans of a stream that ended before horizonMs or, behind a delivery stream, have been
// read. It returns the histories that are shorter for it, even if some groups fail.
//
// The span's own group has the last word. It knows of an increase of the retention before the metadata
// does, and distrusts a clock that has jumped.
func (m *Mover) Retire(ctx context.Context, s *metadata.Stream, horizonMs int64) (shorter []metadata.ShardHistory, err error) {
	read, err := m.readBefore(ctx, s)
	due := map[uint32][]handover.Retirement{}
	for _, sh := range s.Shards() {
		for _, span := range sh.History.Earlier() {
			if span.LastMs < horizonMs || span.Last < read[sh.ID] {
				due[span.Group] = append(due[span.Group], handover.Retirement{ID: sh.ID, LastMs: span.LastMs, Read: span.Last < read[sh.ID]})
			}
		}
	}
	type key struct {
		shard stream.ShardID
		group uint32
	}
	var mu sync.Mutex
	floorsMs := map[key]int64{}
	err = errors.Join(err, inParallel(due, func(group uint32, all []handover.Retirement) error {
		for some := range slices.Chunk(all, shardgroup.ShardsPerEntry) {
			byClock := slices.ContainsFunc(some, func(x handover.Retirement) bool { return !x.Read })
			a, err := m.groups.Do(ctx, group, shardlog.RetireSpans{Shards: some}, byClock)
			if err != nil && stream.CodeOf(err) != shardgroup.ErrClockUnconfirmed.Code {
				return err
			}
			mu.Lock()
			for _, sh := range a.Shards {
				floorsMs[key{sh.State.ID, group}] = shardstate.Stored(sh.State.ShardLife).FloorMs
			}
			mu.Unlock()
		}
		return nil
	}))
	for _, sh := range s.Shards() {
		h := sh.History
		for len(h.Earlier()) > 0 && h.Spans[0].LastMs < floorsMs[key{sh.ID, h.Spans[0].Group}] {
			h = h.Without(h.Spans[0].Last)
		}
		if h != sh.History {
			shorter = append(shorter, metadata.ShardHistory{Shard: sh.ID.Index, History: h})
		}
	}
	return shorter, err
}

// readBefore returns the positions before which the records of a delivery stream's moved shards may go.
// Only a shard's head has its current checkpoints.
func (m *Mover) readBefore(ctx context.Context, s *metadata.Stream) (map[stream.ShardID]stream.Position, error) {
	if !stream.BehindDelivery(s.Name) {
		return nil, nil
	}
	heads := map[uint32][]stream.ShardID{}
	for _, sh := range s.Shards() {
		if len(sh.History.Earlier()) > 0 {
			heads[sh.Group] = append(heads[sh.Group], sh.ID)
		}
	}
	var mu sync.Mutex
	read := map[stream.ShardID]stream.Position{}
	return read, inParallel(heads, func(group uint32, ids []stream.ShardID) error {
		positions, err := cluster.AtLeader(ctx, m.cluster, group, callRead, shardsCall{group, ids})
		mu.Lock()
		defer mu.Unlock()
		for i, p := range positions {
			read[ids[i]] = p
		}
		return err
	})
}

func (m *Mover) handleRead(ctx context.Context, c shardsCall) ([]stream.Position, error) {
	g, err := m.led(ctx, c.Group)
	if err != nil {
		return nil, err
	}
	positions, readers := make([]stream.Position, len(c.Shards)), g.Machine.Readers()
	for i, id := range c.Shards {
		if positions[i], err = readers.Before(id); err != nil {
			return nil, err
		}
	}
	return positions, nil
}
