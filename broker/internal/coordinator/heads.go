package coordinator

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/leaderwait"
	"github.com/runnel-io/runnel/stream"
)

// headCall acts on the checkpoints of shards in one data group, and returns the shards that have left it.
type headCall func(ctx context.Context, group uint32, shards []uint32) (left []uint32, err error)

// movePoll is how often a call is repeated without news in the metadata. None comes if the call has
// reached a deposed leader, which has not seen the shard return.
const movePoll = 250 * time.Millisecond

// atHeads calls f for the shards of each data group, in parallel, and follows those that move. It waits
// for a move as long as for a leader. A failure does not cancel the other calls, or one leaderless group
// would block all shards.
func (svc *Service) atHeads(ctx context.Context, s *metadata.Stream, shards []uint32, f headCall) error {
	timeout := svc.cluster.LeaderTimeout()
	if leaderwait.IsBrief(ctx) {
		timeout = min(timeout, cluster.QueryTimeout)
	}
	return svc.atHeadsUntil(ctx, time.Now().Add(timeout), s, shards, f)
}

func (svc *Service) atHeadsUntil(ctx context.Context, deadline time.Time, s *metadata.Stream, shards []uint32, f headCall) error {
	parts := make(map[uint32][]uint32)
	for _, index := range shards {
		if sh, ok := s.Shard(index); ok {
			parts[sh.Group] = append(parts[sh.Group], index)
		}
	}
	var all errgroup.Group
	for group, mine := range parts {
		all.Go(func() error {
			var moving []uint32
			for part := range slices.Chunk(mine, shardgroup.ShardsPerEntry) {
				left, err := f(ctx, group, part)
				if err != nil {
					return err
				}
				moving = append(moving, left...)
			}
			if len(moving) == 0 {
				return nil
			}
			newer, ok := svc.awaitChange(ctx, deadline, s)
			if !ok {
				return shardlog.Moving(stream.ShardID{Stream: s.ID, Index: moving[0]})
			}
			return svc.atHeadsUntil(ctx, deadline, newer, moving, f)
		})
	}
	return all.Wait()
}

// awaitChange returns the stream once it has changed or movePoll has passed. It returns false if the
// time is up or the stream is gone.
func (svc *Service) awaitChange(ctx context.Context, deadline time.Time, s *metadata.Stream) (*metadata.Stream, bool) {
	if !time.Now().Before(deadline) {
		return nil, false
	}
	select {
	case <-s.Superseded():
	case <-time.After(movePoll):
	case <-ctx.Done():
		return nil, false
	}
	return svc.meta.StreamByID(s.ID)
}

// hasLeft reports whether a command was rejected because its shard has left the group. The only other
// rejection with that code is by a fence, and has the epoch that reached the fence.
func hasLeft(a *shardlog.CheckpointAnswer) bool {
	return a.Refused != nil && a.Refused.Code == stream.CodeUnavailable && a.Epoch == 0
}

// leftShards returns the shards for which hasLeft is true.
func leftShards(answers []shardlog.CheckpointAnswer) (left []uint32) {
	for i := range answers {
		if hasLeft(&answers[i]) {
			left = append(left, answers[i].Shard)
		}
	}
	return left
}
