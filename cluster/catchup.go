package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/raftlog"
)

const (
	// catchUpTimeout is how long a replica may take to get what its leader had when
	// it was asked. One that keeps up takes milliseconds; one that takes longer is
	// behind, and by then its leader has more.
	catchUpTimeout = 500 * time.Millisecond
	// lostAfter is how long after its start a node waits for a data group that has no
	// leader. One that has lost its majority must not keep the node from serving others.
	lostAfter = time.Minute
)

// CaughtUp returns when what this node missed before its start is here: each replica
// that counts for a majority is as far as its leader was a moment ago. Until then writes
// would have to wait for it if another node went. Once it has returned nil it always
// does: load that comes later makes no node unready.
func (c *Cluster) CaughtUp(ctx context.Context) error {
	for !c.Standalone() && !c.caughtUp.Load() {
		err := c.catchUpRound(ctx)
		if err == nil {
			c.caughtUp.Store(true)
			return nil
		}
		select {
		case <-time.After(RetryInterval):
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), err)
		}
	}
	return nil
}

// catchUpRound is one round: it asks the leaders how far they are, and waits for that.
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

// waitForLeaderIndex waits until a replica has what its leader had.
func (c *Cluster) waitForLeaderIndex(ctx context.Context, g *raftlog.Group, lead GroupReport) error {
	if lead.State != "leader" {
		return fmt.Errorf("group %d has a new leader", g.ID())
	}
	if !slices.Contains(lead.Members, raftlog.Member{Node: c.NodeID(), Voter: true}) {
		return nil // nobody waits for it
	}
	for {
		applied := g.Applied()
		if applied >= lead.Applied {
			return nil
		}
		select {
		case <-time.After(RetryInterval):
		case <-ctx.Done():
			return fmt.Errorf("group %d is %d entries behind its leader", g.ID(), lead.Applied-applied)
		}
	}
}

// lost tells whether a group without a leader is no longer waited for: it is a data
// group, and this node has served before, or had the time to.
func (c *Cluster) lost(group uint32) bool {
	return group != raftlog.MetadataGroup && (c.caughtUp.Load() || c.cfg.Elapsed()-c.began >= lostAfter)
}

// raftGroups are this node's, that of the metadata first.
func (c *Cluster) raftGroups() []*raftlog.Group {
	all := []*raftlog.Group{c.metaGroup()}
	for _, g := range c.Replicas() {
		all = append(all, g.Raft)
	}
	return all
}
