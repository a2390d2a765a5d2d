package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/raftlog"
)

const (
	// deposedTimeout is how long a forwarded call may continue after another node has become leader. A
	// live leader has noticed by then and responded.
	deposedTimeout = 500 * time.Millisecond
	// leaderlessTimeout is the same limit when the group has no new leader.
	leaderlessTimeout = 2 * time.Second
)

// tenure is the period during which one node leads a group, as seen from this node.
type tenure struct {
	node string
	ctx  context.Context // canceled soon after the tenure ends
	end  context.CancelFunc
}

// tenureTracker follows the leader of a group that has a local replica. A leader that is frozen,
// partitioned or blocked on its disk never responds to forwarded calls, and its connection can look
// healthy for a long time. The local replica learns of its successor much sooner.
type tenureTracker struct {
	current     atomic.Pointer[tenure]
	vacantSince atomic.Pointer[time.Time] // nil while the group has a leader
}

// vacantFor returns how long the group has been leaderless.
func (r *tenureTracker) vacantFor() time.Duration {
	if since := r.vacantSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// leaderSource is the part of a Raft group that tenureTracker uses.
type leaderSource interface {
	LeaderID() string
	// Changed returns a channel that is closed when LeaderID next changes.
	Changed() <-chan struct{}
}

var _ leaderSource = (*raftlog.Group)(nil)

// follow tracks the group's leader until ctx ends.
func (r *tenureTracker) follow(ctx context.Context, g leaderSource) {
	detached := context.WithoutCancel(ctx)
	current := newTenure(detached, "")
	for {
		changed := g.Changed()
		leader := g.LeaderID()
		if leader != "" {
			r.vacantSince.Store(nil)
		} else {
			r.vacantSince.CompareAndSwap(nil, new(time.Now())) // candidates may come and go
		}
		var late <-chan time.Time
		var timer *time.Timer
		switch leader {
		case current.node:
		case "":
			timer = time.NewTimer(leaderlessTimeout - r.vacantFor())
			late = timer.C
		default:
			time.AfterFunc(deposedTimeout, current.end)
			current = newTenure(detached, leader)
			r.current.Store(current)
		}
		select {
		case <-changed:
		case <-late:
			current.end()
			current = newTenure(detached, "")
			r.current.Store(current)
		case <-ctx.Done():
			// The replica is closing, perhaps because it has moved to another node. The leader is likely to be
			// healthy, and canceling the calls in flight would leave their outcome unknown.
			time.AfterFunc(leaderlessTimeout, current.end)
			r.current.Store(nil)
			return
		}
		if timer != nil {
			timer.Stop()
		}
	}
}

func newTenure(ctx context.Context, node string) *tenure {
	r := &tenure{node: node}
	r.ctx, r.end = context.WithCancel(ctx)
	return r
}

// while returns a context for a call forwarded to node as the leader. It is canceled soon after that
// node's tenure ends. The caller must call the cancel function.
func (r *tenureTracker) while(ctx context.Context, node string) (context.Context, context.CancelFunc) {
	now := r.current.Load()
	if now == nil || now.node != node { // the tenure has just begun or ended
		return context.WithTimeout(ctx, leaderlessTimeout)
	}
	ctx, end := context.WithCancel(ctx)
	stop := context.AfterFunc(now.ctx, end)
	return ctx, func() {
		stop()
		end()
	}
}

// WhileLeader returns a context for a call forwarded to node as the leader of a group. It is canceled
// soon after the node loses leadership. The caller must call the cancel function.
func (c *Cluster) WhileLeader(ctx context.Context, group uint32, node string) (context.Context, context.CancelFunc) {
	if group == raftlog.MetadataGroup {
		return c.metaTenure.while(ctx, node)
	}
	if g := c.Replica(group); g != nil {
		return g.tenure.while(ctx, node)
	}
	return c.remote.while(ctx, c, group, node)
}
