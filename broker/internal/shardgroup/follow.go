package shardgroup

import (
	"context"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Head stands for a position in the group that takes a shard's new records.
const Head = stream.MaxPosition

// Current returns r as this node's metadata has it now, or r itself if the shard is gone.
func (svc *Service) Current(r ShardRef) ShardRef {
	select {
	case <-r.Stream.Superseded():
	default:
		return r
	}
	if s, ok := svc.meta.StreamByID(r.Stream.ID); ok {
		if sh, ok := s.Shard(r.Shard.ID.Index); ok {
			return ShardRef{Stream: s, Shard: sh}
		}
	}
	return r
}

// WithLeader is Cluster.WithLeader or Cluster.WithLeaderUntilStale.
type WithLeader func(ctx context.Context, group uint32, f func(ctx context.Context, node string) error) error

// WithHolder calls f for the leader of the group that has a position of a shard. While f fails with
// CodeUnavailable, it follows the shard's moves. It returns the last group that it tried.
func (svc *Service) WithHolder(ctx context.Context, r ShardRef, p stream.Position, with WithLeader, f func(ctx context.Context, node string) error) (uint32, error) {
	for {
		r = svc.Current(r)
		group, moved := r.Shard.GroupAt(p), false
		err := with(ctx, group, func(ctx context.Context, node string) error {
			if moved = svc.Current(r).Shard.GroupAt(p) != group; moved {
				return nil
			}
			return f(ctx, node)
		})
		if !moved && (stream.CodeOf(err) != stream.CodeUnavailable || !svc.movedSince(ctx, r)) {
			return group, err
		}
	}
}

// movedSince reports whether the shard has moved since r. On a standalone node, where calls are not
// retried, it waits for a move in progress.
func (svc *Service) movedSince(ctx context.Context, r ShardRef) bool {
	now := svc.Current(r)
	if svc.cluster.Standalone() {
		retry := svc.cluster.NewRetry(ctx)
		defer retry.Stop()
		for now.Shard.MovingTo != 0 && now.Shard.History == r.Shard.History && retry.Wait() {
			now = svc.Current(now)
		}
	}
	return now.Shard.History.Count() != r.Shard.History.Count() && ctx.Err() == nil
}

// AtHead is cluster.AtLeader for the head of a shard, which it also returns. The call must be idempotent.
func AtHead[Q, A any](ctx context.Context, svc *Service, r ShardRef, with WithLeader, call cluster.Call[Q, A], q Q) (answer A, group uint32, err error) {
	group, err = svc.WithHolder(ctx, r, Head, with, func(ctx context.Context, node string) (err error) {
		answer, err = cluster.AtNode(ctx, svc.cluster, node, call, q)
		return err
	})
	return answer, group, err
}
