package shardgroup

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/cluster"
)

// freshnessInterval is how often a follower that serves subscriptions asks for its leader's applied
// index.
const freshnessInterval = 500 * time.Millisecond

// followerFreshness tracks how fresh a follower is. Once it has applied the index that the leader had
// at some time, it has everything acknowledged until then. Heartbeats alone would not prove that.
type followerFreshness struct {
	mu     sync.Mutex
	has    appliedMark
	awaits appliedMark // the leader's latest mark; equal to has once it is applied
	asked  time.Duration
	asking bool
}

// appliedMark is an index that the leader had applied at or after a given time.
type appliedMark struct {
	index uint64
	at    time.Duration
}

// FreshAsOf returns the monotonic time up to which this node's replica certainly has every record. ok
// is false if that is unknown. Calling it starts a background query to the leader when one is due.
func (svc *Service) FreshAsOf(g *Group) (at time.Duration, ok bool) {
	now, applied := svc.cluster.Elapsed(), g.Raft.Applied()
	t := &g.freshness
	t.mu.Lock()
	defer t.mu.Unlock()
	if applied >= t.awaits.index {
		t.has = t.awaits
	}
	// Ask again only once the last mark is applied, or a follower under constant load would never reach
	// one.
	if !t.asking && t.has == t.awaits && (t.asked == 0 || now-t.asked >= freshnessInterval) && svc.cluster.Context().Err() == nil {
		t.asking, t.asked = true, now
		svc.cluster.Go(func() { svc.askLeaderIndex(g, now) })
	}
	return t.has.at, t.has.index > 0 && applied >= t.has.index // applied is lower after a rebuild
}

func (svc *Service) askLeaderIndex(g *Group, now time.Duration) {
	ctx, cancel := context.WithTimeout(svc.cluster.Context(), cluster.QueryTimeout)
	defer cancel()
	index, err := uint64(0), error(cluster.ErrNoLeader)
	if leader := svc.cluster.KnownLeader(g.ID); leader != "" {
		index, err = cluster.AtNode(ctx, svc.cluster, leader, callGroupIndex, g.ID)
	}
	g.freshness.mu.Lock()
	defer g.freshness.mu.Unlock()
	g.freshness.asking = false
	if err == nil {
		g.freshness.awaits = appliedMark{index, now}
	}
}

// handleIndex verifies that this node leads a group and returns its applied index.
func (svc *Service) handleIndex(ctx context.Context, group uint32) (uint64, error) {
	g := svc.Get(group)
	if g == nil || !g.Coalescer.Serving() { // a new leader may not have applied its predecessor's entries yet
		return 0, cluster.ErrNoLeader
	}
	if err := cluster.VerifyLeader(ctx, g.Raft); err != nil {
		return 0, err
	}
	return g.Raft.Applied(), nil
}
