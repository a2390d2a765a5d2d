package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/raftlog"
)

const (
	// deposedTimeout is how long what was forwarded to a leader is waited for when
	// another has taken its place: a leader that lives knows by then that it is none,
	// and has said so.
	deposedTimeout = 500 * time.Millisecond
	// leaderlessTimeout is the same for when nobody has taken its place.
	leaderlessTimeout = 2 * time.Second
)

// tenure is the time in which a node leads a group, as this node sees it.
type tenure struct {
	node string
	ctx  context.Context // ends soon after the reign does
	end  context.CancelFunc
}

// tenureTracker follows who leads a group of which this node has a replica. A leader that
// is frozen, cut off or waits for a hung disk never answers what was forwarded to
// it, and the connection may look sound for long: but the replica hears when
// another leads.
type tenureTracker struct{ current atomic.Pointer[tenure] }

// leaderSource is what reigns need of a group.
type leaderSource interface {
	LeaderID() string
	// Changed is closed with the next change of LeaderID.
	Changed() <-chan struct{}
}

var _ leaderSource = (*raftlog.Group)(nil)

// follow keeps up with the group until ctx ends.
func (r *tenureTracker) follow(ctx context.Context, g leaderSource) {
	current := newTenure(ctx, "")
	var vacant time.Time // since when nobody leads
	for {
		changed := g.Changed()
		leader := g.LeaderID()
		var late <-chan time.Time
		var timer *time.Timer
		switch {
		case leader == current.node:
			vacant = time.Time{}
		case leader == "":
			if vacant.IsZero() { // candidates may come and go
				vacant = time.Now()
			}
			timer = time.NewTimer(leaderlessTimeout - time.Since(vacant))
			late = timer.C
		default:
			vacant = time.Time{}
			time.AfterFunc(deposedTimeout, current.end)
			current = newTenure(ctx, leader)
			r.current.Store(current)
		}
		select {
		case <-changed:
		case <-late:
			current.end()
			current = newTenure(ctx, "")
			r.current.Store(current)
		case <-ctx.Done():
			current.end()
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

// while makes a context for what is forwarded to a node because it leads: it ends
// soon after the node's reign. cancel must be called.
func (r *tenureTracker) while(ctx context.Context, node string) (context.Context, context.CancelFunc) {
	now := r.current.Load()
	if now == nil || now.node != node { // it has just begun, or ended
		return context.WithTimeout(ctx, leaderlessTimeout)
	}
	ctx, end := context.WithCancel(ctx)
	stop := context.AfterFunc(now.ctx, end)
	return ctx, func() {
		stop()
		end()
	}
}

// WhileLeader is reigns.while. Of a group that has no replica here others are asked.
func (c *Cluster) WhileLeader(ctx context.Context, group uint32, node string) (context.Context, context.CancelFunc) {
	if group == raftlog.MetadataGroup {
		return c.metaTenure.while(ctx, node)
	}
	if g := c.Replica(group); g != nil {
		return g.tenure.while(ctx, node)
	}
	return c.remote.while(ctx, c, group, node)
}
