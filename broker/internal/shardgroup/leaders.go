package shardgroup

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
)

// leaderTrust is how long clients are given the cached leader of a group that has no replica on this node.
const leaderTrust = 500 * time.Millisecond

// LeadersOf returns the leader of each shard's head, or "" where it is unknown.
//
// A node notices a new leader of a group without a local replica only when a call to the old one fails.
// Clients that call leaders directly cause no such calls, so the replicas are asked again.
func (svc *Service) LeadersOf(ctx context.Context, shards []*metadata.Shard) []string {
	byGroup, now := map[uint32]*string{}, svc.cluster.Elapsed()
	var all sync.WaitGroup
	for _, sh := range shards {
		if byGroup[sh.Group] != nil {
			continue
		}
		if asked, ok := svc.leaderAsked.Load(sh.Group); !ok || now-asked.(time.Duration) > leaderTrust {
			svc.leaderAsked.Store(sh.Group, now)
			svc.cluster.ForgetLeader(sh.Group, svc.cluster.KnownLeader(sh.Group))
		}
		leader := new(string)
		byGroup[sh.Group] = leader
		all.Go(func() { *leader = svc.cluster.Leader(ctx, sh.Group) })
	}
	all.Wait()
	leaders := make([]string, len(shards))
	for i, sh := range shards {
		leaders[i] = *byGroup[sh.Group]
	}
	return leaders
}
