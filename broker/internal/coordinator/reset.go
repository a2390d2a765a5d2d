package coordinator

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/leaderwait"
	"github.com/runnel-io/runnel/stream"
)

// fences holds, by shard, an epoch above that of its lease at some point, and not above that of any later
// lease. Shards that were read together share a fence, so that one command serves them all. It remains
// valid when a shard moves, because the target's epochs continue above the source's.
type fences map[uint32]shardlog.Fence

// fences must be called before checkpoints are reset or dropped, and before the log confirms this
// node's leadership. Any lease granted by a later coordinator then reaches its fence.
func (t *session) fences(ctx context.Context, shards []uint32) (fences, error) {
	known, err := t.progress(ctx, shards)
	seen := fences{}
	for _, p := range known {
		seen[p.Shard] = p.fence
	}
	return seen, err
}

// fencedCall changes the checkpoints of shards that have the same head and the same fence.
type fencedCall func(ctx context.Context, group uint32, shards []uint32, fence shardlog.Fence) ([]shardlog.CheckpointAnswer, error)

// withFences calls f for all shards in seen, and fails if one has been leased since.
func (t *session) withFences(ctx context.Context, seen fences, f fencedCall) error {
	return t.svc.atHeads(ctx, t.s, slices.Sorted(maps.Keys(seen)), func(ctx context.Context, group uint32, shards []uint32) (left []uint32, _ error) {
		parts := map[shardlog.Fence][]uint32{}
		for _, index := range shards {
			parts[seen[index]] = append(parts[seen[index]], index)
		}
		for fence, part := range parts {
			answers, err := f(ctx, group, part, fence)
			if err := cmp.Or(err, firstRefusal(answers)); err != nil {
				return nil, err
			}
			left = append(left, leftShards(answers)...)
		}
		return left, nil
	})
}

// firstRefusal returns the first rejection, ignoring shards that no longer exist or have left the group.
func firstRefusal(answers []shardlog.CheckpointAnswer) error {
	for _, a := range answers {
		if a.Refused != nil && a.Refused.Code != stream.CodeNotFound && !hasLeft(&a) {
			return a.Refused
		}
	}
	return nil
}

// drop deletes the checkpoints that have not been leased since seen was read.
func (t *session) drop(ctx context.Context, seen fences) error {
	return t.withFences(ctx, seen, func(ctx context.Context, group uint32, shards []uint32, fence shardlog.Fence) ([]shardlog.CheckpointAnswer, error) {
		a, err := t.svc.groups.Do(ctx, group, shardlog.DropCheckpoints{Of: t.of, Shards: shards, Fence: fence}, false)
		return a.Checkpoints, err
	})
}

// reset sets the position in the shards that have not been leased since seen was read, and returns the new
// checkpoints in no particular order. Like progress, it waits for no election.
func (t *session) reset(ctx context.Context, to stream.From, seen fences) ([]shardlog.Checkpoint, error) {
	var mu sync.Mutex
	var all []shardlog.Checkpoint
	ctx = leaderwait.Brief(ctx)
	err := t.withFences(ctx, seen, func(ctx context.Context, group uint32, shards []uint32, fence shardlog.Fence) ([]shardlog.CheckpointAnswer, error) {
		c := moveCall{Group: group, Of: t.of, Shards: shards, To: to, Fence: fence}
		answers, err := cluster.AtLeader(ctx, t.svc.cluster, group, callMoveGroups, c)
		if err != nil {
			return nil, err
		}
		mu.Lock()
		defer mu.Unlock()
		for _, a := range answers {
			if a.Refused == nil {
				all = append(all, a.Checkpoint)
			}
		}
		return answers, nil
	})
	return all, err
}

// moveCall asks a data group's leader to set a consumer group's position in some shards.
type moveCall struct {
	Group  uint32                 `json:"Group"`
	Of     shardlog.ConsumerGroup `json:"Of"`
	Shards []uint32               `json:"Shards"`
	To     stream.From            `json:"To"`
	Fence  shardlog.Fence         `json:"Fence"`
}

func (svc *Service) handleMove(ctx context.Context, c moveCall) ([]shardlog.CheckpointAnswer, error) {
	g := svc.groups.Get(c.Group)
	if g == nil || !g.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	command := shardlog.MoveCheckpoints{Of: c.Of, Fence: c.Fence}
	var left []shardlog.CheckpointAnswer
	for _, index := range c.Shards {
		id := stream.ShardID{Stream: c.Of.Stream, Index: index}
		next, err := svc.placeOf(ctx, g, id, c.To)
		if s, _ := g.Machine.Shard(id); s.Phase == shardlog.Moved { // only the head can resolve a timestamp
			left = append(left, shardlog.CheckpointAnswer{Checkpoint: shardlog.Checkpoint{Shard: index}, Refused: shardlog.Moving(id)})
			continue
		}
		if stream.CodeOf(err) == stream.CodeNotFound && err != nil {
			continue // it has expired
		}
		if err != nil {
			return nil, err
		}
		command.To = append(command.To, shardlog.Place{Shard: index, Next: next})
	}
	a, err := g.Coalescer.Do(ctx, command)
	return append(left, a.Checkpoints...), asRetryable(err)
}

// placeOf resolves a starting position to the form that MoveCheckpoints takes.
func (svc *Service) placeOf(ctx context.Context, g *shardgroup.Group, id stream.ShardID, to stream.From) (stream.Position, error) {
	switch to.Kind {
	case stream.TrimHorizon:
		return 0, nil
	case stream.Latest:
		return stream.MaxPosition, nil
	}
	return svc.fetch.Position(ctx, g, id, to, "ResetGroup")
}
