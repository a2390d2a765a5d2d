package capping

import (
	"context"
	"errors"
	"sync"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// checkpoint is a consumer group's position in a shard that it has not finished.
type checkpoint struct {
	Name  string          `json:"Name"`
	Shard stream.ShardID  `json:"Shard"`
	Next  stream.Position `json:"Next"`
}

// checkpointsCall asks a data group's leader for the checkpoints of shards whose head it has.
type checkpointsCall struct {
	Group  uint32           `json:"Group"`
	Shards []stream.ShardID `json:"Shards"`
}

var callCheckpoints = cluster.Call[checkpointsCall, []checkpoint]{Name: "cap.checkpoints", Idempotent: true}

// checkpointsFor returns the checkpoints of the streams' shards that have unexpired records in g. Only a
// shard's head has its current checkpoints, and that may be another group. It may return some of them
// together with an error.
func (svc *Service) checkpointsFor(ctx context.Context, g *replica, streams []stream.StreamID) (all []checkpoint, err error) {
	byHead, nowMs := map[uint32][]stream.ShardID{}, g.Coalescer.ExpiryMs()
	for _, id := range streams {
		s, ok := svc.meta.StreamByID(id)
		if !ok {
			continue
		}
		g.Machine.EachShardOf(id, func(st shardlog.ShardState) {
			if sh, ok := s.Shard(st.ID.Index); ok && st.LastArrivalMs >= st.HorizonMs(nowMs) {
				byHead[sh.Group] = append(byHead[sh.Group], st.ID)
			}
		})
	}
	ctx, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for group, shards := range byHead {
		calls.Go(func() {
			some, callErr := cluster.AtLeader(ctx, svc.cluster, group, callCheckpoints, checkpointsCall{group, shards})
			mu.Lock()
			defer mu.Unlock()
			all, err = append(all, some...), errors.Join(err, callErr)
		})
	}
	calls.Wait()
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
	}
	err = g.Machine.EachCheckpoint(func(of shardlog.ConsumerGroup, p shardlog.Checkpoint) bool {
		if id := (stream.ShardID{Stream: of.Stream, Index: p.Shard}); wanted[id] && !p.Finished {
			all = append(all, checkpoint{of.Name, id, p.Next})
		}
		return true
	})
	return all, err
}
