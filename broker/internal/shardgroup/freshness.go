package shardgroup

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/cluster"
)

// freshnessInterval is how often a replica that serves subscriptions asks how far its leader is.
const freshnessInterval = 500 * time.Millisecond

// followerFreshness tells how far a replica has come, against its leader: once it has applied what the
// leader had at some time, it has all that was acknowledged until then. That a replica hears
// its leader would not say as much.
type followerFreshness struct {
	mu     sync.Mutex
	has    appliedMark
	awaits appliedMark // what the leader was last asked for; as far as has, if that is here
	asked  time.Duration
	asking bool
}

// appliedMark is the index that a leader had applied at a time, or later.
type appliedMark struct {
	index uint64
	at    time.Duration
}

// FreshAsOf is the time, on the node's own clock, up to which this node's replica surely has
// everything; ok is false if that can not be said. While somebody wants to know, the leader
// is asked, by a goroutine.
func (svc *Service) FreshAsOf(g *Group) (at time.Duration, ok bool) {
	now, applied := svc.cluster.Elapsed(), g.Raft.Applied()
	t := &g.freshness
	t.mu.Lock()
	defer t.mu.Unlock()
	if applied >= t.awaits.index {
		t.has = t.awaits
	}
	// What is awaited comes: to ask for more meanwhile would never end while records flow.
	if !t.asking && t.has == t.awaits && (t.asked == 0 || now-t.asked >= freshnessInterval) && svc.cluster.Context().Err() == nil {
		t.asking, t.asked = true, now
		svc.cluster.Go(func() { svc.askLeaderIndex(g, now) })
	}
	return t.has.at, t.has.index > 0 && applied >= t.has.index // less if it was made anew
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

// handleIndex is the index of a group's log up to which everything is known here, where it is led.
func (svc *Service) handleIndex(ctx context.Context, group uint32) (uint64, error) {
	g := svc.Get(group)
	if g == nil || !g.Coalescer.Serving() { // a new leader may not have applied yet what the last one has acknowledged
		return 0, cluster.ErrNoLeader
	}
	if err := cluster.VerifyLeader(ctx, g.Raft); err != nil {
		return 0, err
	}
	return g.Raft.Applied(), nil
}
