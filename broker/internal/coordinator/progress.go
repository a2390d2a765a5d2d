package coordinator

import (
	"context"
	"sync"

	"github.com/runnel-io/runnel/broker/internal/reread"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// progressCall asks a data group's leader for a consumer group's progress in some shards.
type progressCall struct {
	Group  uint32                 `json:"Group"`
	Of     shardlog.ConsumerGroup `json:"Of"`
	Shards []uint32               `json:"Shards"`
	Lag    bool                   `json:"Lag"`
}

type progress struct {
	shardlog.Checkpoint
	LagRecords uint64 `json:"LagRecords"`
	LagMs      int64  `json:"LagMs"`
	Closed     bool   `json:"Closed"`         // according to the shard's data group
	Moved      bool   `json:"Moved,omitzero"` // the shard has left the group, and only Shard is set

	fence shardlog.Fence // see fences
}

// progress returns a consumer group's progress in the given shards, in no particular order.
func (svc *Service) progress(ctx context.Context, s *metadata.Stream, of shardlog.ConsumerGroup, shards []uint32, lag bool) ([]progress, error) {
	var mu sync.Mutex
	var all []progress
	err := svc.atHeads(ctx, s, shards, func(ctx context.Context, group uint32, mine []uint32) (left []uint32, _ error) {
		c := progressCall{Group: group, Of: of, Shards: mine, Lag: lag}
		reports, err := cluster.AtLeader(ctx, svc.cluster, group, callProgress, c)
		if err != nil {
			return nil, err
		}
		var highest uint64
		for i := range reports {
			highest = max(highest, reports[i].Epoch)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, p := range reports {
			if p.fence = shardlog.Fence(highest + 1); p.Moved {
				left = append(left, p.Shard)
			} else {
				all = append(all, p)
			}
		}
		return left, nil
	})
	return all, err
}

func (svc *Service) handleProgress(ctx context.Context, c progressCall) ([]progress, error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	out, err := readProgress(ctx, g, c.Of, c.Shards)
	if err == nil && c.Lag {
		err = svc.addLags(ctx, g, c.Of.Stream, out)
	}
	return out, err
}

// readProgress reads checkpoints from a local replica. A group keeps an outdated copy for a shard that has
// left it, so a checkpoint counts only if its shard was here from before it was read until after the last
// was. Fences rely on the latter.
func readProgress(ctx context.Context, g *shardgroup.Group, of shardlog.ConsumerGroup, shards []uint32) (_ []progress, err error) {
	out, moves := make([]progress, len(shards)), make([]uint32, len(shards))
	for i, index := range shards {
		s, _ := g.Machine.Shard(stream.ShardID{Stream: of.Stream, Index: index})
		out[i].Moved, moves[i] = s.Phase == shardlog.Moved, s.History().Count()
		out[i].Checkpoint, err = reread.State(ctx, g.AwaitRepair, "read a checkpoint", func() (shardlog.Checkpoint, error) {
			return g.Machine.Checkpoint(of, index)
		})
		if err != nil {
			return nil, err
		}
	}
	for i, index := range shards {
		s, _ := g.Machine.Shard(stream.ShardID{Stream: of.Stream, Index: index})
		out[i].Closed = s.Phase == shardlog.Closed
		if out[i].Moved || s.History().Count() != moves[i] {
			out[i] = progress{Checkpoint: shardlog.Checkpoint{Shard: index}, Moved: true}
		}
	}
	return out, nil
}

// addLags sets the lag of the unfinished shards.
func (svc *Service) addLags(ctx context.Context, g *shardgroup.Group, of stream.StreamID, shards []progress) error {
	bounded, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	counts := make([]lagCount, len(shards))
	for i, p := range shards {
		if p.Finished || p.Moved {
			continue
		}
		q := lagQuery{ID: stream.ShardID{Stream: of, Index: p.Shard}, Next: p.Next}
		var err error
		if counts[i], err = svc.lagIn(bounded, g, q); err != nil && bounded.Err() != nil {
			counts[i], err = svc.lagIn(ctx, g, q) // the records are local, and a busy disk is worth waiting for
		}
		if err != nil {
			return err
		}
	}
	svc.addEarlierSpans(ctx, counts)
	for i := range counts {
		shards[i].LagRecords, shards[i].LagMs = counts[i].Records, counts[i].Ms
	}
	return nil
}
