package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// catchUpTimeout is how long a replica may take to reach the index that its leader reported. A replica
	// that keeps up needs milliseconds; after longer than this, the leader has moved on.
	catchUpTimeout = 500 * time.Millisecond
	// lostAfter is how long after startup a node waits for a data group without a leader. A group that has
	// lost its majority must not keep the node from serving the others.
	lostAfter = time.Minute
)

// CaughtUp waits until every voting replica on this node has reached its leader's recent index. Before
// that, writes would stall if another node failed. Once it has returned nil it always does, so later
// load cannot make the node unready.
func (c *Cluster) CaughtUp(ctx context.Context) error {
	for !c.Standalone() && !c.caughtUp.Load() {
		err := c.catchUpRound(ctx)
		if err == nil {
			c.caughtUp.Store(true)
			return nil
		}
		if !retry.Sleep(ctx, RetryInterval) {
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
	return nil
}

// catchUpRound asks each leader for its applied index and waits for the local replica to reach it.
func (c *Cluster) catchUpRound(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	told := map[string]NodeStatus{}
	for _, g := range c.raftGroups() {
		leader := g.LeaderID()
		if leader == c.NodeID() || leader == "" && c.lost(g.ID()) {
			continue
		}
		if leader == "" {
			return fmt.Errorf("group %d has no leader", g.ID())
		}
		if _, asked := told[leader]; !asked {
			s, err := AtNode(ctx, c, leader, callStatus, Empty{})
			if err != nil {
				return fmt.Errorf("get the log position of the leader of group %d: %w", g.ID(), err)
			}
			told[leader] = s
		}
		lead, _ := told[leader].Group(g.ID())
		if err := c.waitForLeaderIndex(ctx, g, lead); err != nil {
			return err
		}
	}
	return nil
}

// waitForLeaderIndex waits until a replica has applied the index in its leader's report.
func (c *Cluster) waitForLeaderIndex(ctx context.Context, g *raftlog.Group, lead GroupReport) error {
	if lead.State != "leader" {
		return fmt.Errorf("group %d has a new leader", g.ID())
	}
	if !slices.Contains(lead.Members, raftlog.Member{Node: c.NodeID(), Voter: true}) {
		return nil // not a voter, so writes do not wait for it
	}
	for {
		applied := g.Applied()
		if applied >= lead.Applied {
			return nil
		}
		if !retry.Sleep(ctx, RetryInterval) {
			return fmt.Errorf("group %d is %d entries behind its leader", g.ID(), lead.Applied-applied)
		}
	}
}

// lost reports whether to stop waiting for a group that has no leader: it is a data group, and this
// node has caught up before or has waited for lostAfter.
func (c *Cluster) lost(group uint32) bool {
	return group != raftlog.MetadataGroup && (c.caughtUp.Load() || c.cfg.Elapsed()-c.began >= lostAfter)
}

// raftGroups returns this node's Raft groups, the metadata group first.
func (c *Cluster) raftGroups() []*raftlog.Group {
	all := []*raftlog.Group{c.metaGroup()}
	for _, g := range c.Replicas() {
		all = append(all, g.Raft)
	}
	return all
}
