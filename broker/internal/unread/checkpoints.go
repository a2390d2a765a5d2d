package unread

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// checkpoint is a consumer group's position in a shard. One without a Name says that the response lists
// every checkpoint of the shard, so that other groups have never been assigned it.
type checkpoint struct {
	Name     string          `json:"Name"`
	Shard    stream.ShardID  `json:"Shard"`
	Next     stream.Position `json:"Next"`
	Finished bool            `json:"Finished,omitzero"`
	// ResetMs is when the group was set to the trim horizon, if it has stored nothing since.
	ResetMs int64 `json:"ResetMs,omitzero"`
}

// checkpointsCall asks a data group's leader for the checkpoints of shards whose head it has.
type checkpointsCall struct {
	Group  uint32           `json:"Group"`
	Shards []stream.ShardID `json:"Shards"`
	// All asks for finished checkpoints too, and for those without a name. Older nodes ignore it.
	All bool `json:"All,omitzero"`
}

var callCheckpoints = cluster.Call[checkpointsCall, []checkpoint]{Name: "cap.checkpoints", Idempotent: true}

// checkpointsOf returns the checkpoints of shards, by name. Only a shard's head has its current checkpoints,
// and that may be another group. It may return some of them together with an error.
func (svc *Service) checkpointsOf(ctx context.Context, shards []shardlog.ShardState) (map[stream.ShardID]map[string]checkpoint, error) {
	byHead := map[uint32][]stream.ShardID{}
	for _, s := range shards {
		if sh, ok := svc.shard(s.ID); ok {
			byHead[sh.Group] = append(byHead[sh.Group], s.ID)
		}
	}
	var mu sync.Mutex
	all := map[stream.ShardID]map[string]checkpoint{}
	err := inParallel(slices.Collect(maps.Keys(byHead)), func(group uint32) error {
		some, err := cluster.AtLeader(ctx, svc.cluster, group, callCheckpoints, checkpointsCall{group, byHead[group], true})
		mu.Lock()
		defer mu.Unlock()
		for _, p := range some {
			if all[p.Shard] == nil {
				all[p.Shard] = map[string]checkpoint{}
			}
			all[p.Shard][p.Name] = p
		}
		return err
	})
	return all, err
}

func (svc *Service) handleCheckpoints(_ context.Context, c checkpointsCall) (all []checkpoint, err error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	wanted := make(map[stream.ShardID]bool, len(c.Shards))
	for _, id := range c.Shards {
		wanted[id] = true
		if s, _ := g.Machine.Shard(id); c.All && (s.Phase == shardlog.Open || s.Phase == shardlog.Closed) {
			all = append(all, checkpoint{Shard: id})
		}
	}
	err = g.Machine.EachCheckpoint(func(of shardlog.ConsumerGroup, p shardlog.Checkpoint) bool {
		if id := (stream.ShardID{Stream: of.Stream, Index: p.Shard}); wanted[id] && (c.All || !p.Finished) {
			one := checkpoint{Name: of.Name, Shard: id, Next: p.Next, Finished: p.Finished}
			if p.Next == 0 && len(p.Note) == 0 {
				one.ResetMs = p.SavedMs
			}
			all = append(all, one)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
