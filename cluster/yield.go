package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog"
)

// A leader yields its group to a voter that links.Group finds better. It decides that itself, because the
// controller cannot give orders to a node that nobody can call.
//
// Invariant: leadership does not cycle while the ranks stand. A leader yields only to a strictly better
// node, and the controller hands leadership only to nodes than which none is better.

const (
	// yieldAfter is how long a better voter must have existed. After a fault or a repair, the nodes'
	// reports change at different times, and the ranks are misleading in between.
	yieldAfter = 4 * time.Second
	// yieldUrgentlyAfter replaces it while some node cannot call the leader, and so fails calls.
	yieldUrgentlyAfter = 2 * time.Second
	// maxYieldDelay bounds the delay, which doubles whenever a group comes back although this node is still
	// avoided. An older release's controller knows no ranks, and would return the group every few seconds.
	maxYieldDelay = 10 * time.Minute
	// maxSuccessorLag is how many entries a successor may lack. Writes wait while it catches up.
	maxSuccessorLag = 128
)

// yieldState is the history of one group since the links were last healthy.
type yieldState struct {
	since time.Time     // from when a better voter has existed; zero if none does
	delay time.Duration // if longer than yieldAfter
}

// yieldLeadership hands groups to better nodes until ctx ends.
func (c *Cluster) yieldLeadership(ctx context.Context) {
	states := map[uint32]*yieldState{}
	everyLinkCheck(ctx, func() {
		view := c.Links().View()
		if !view.Avoided(c.NodeID()) && !view.Partial() {
			clear(states)
			return
		}
		rank := view.Rank(c.NodeID())
		if planted.On(planted.UnreachableLeads) && rank.Uncallable || planted.On(planted.SlowLeads) && rank.Slow {
			return
		}
		var transfers sync.WaitGroup
		for _, g := range c.raftGroups() {
			s := states[g.ID()]
			if s == nil {
				s = &yieldState{}
				states[g.ID()] = s
			}
			var group links.Group // has no voters unless this node leads
			if leads, _ := g.Leadership(); leads {
				group = view.Group(voterIDs(g.Members()))
			}
			better, urgent := group.Better(c.NodeID()), rank.Uncallable || group.Strands(c.NodeID()) > 0
			if s.due(len(better) > 0, urgent) {
				transfers.Go(func() {
					if c.yield(ctx, g, group, better) && !urgent {
						s.since, s.delay = time.Time{}, min(2*max(s.delay, yieldAfter), maxYieldDelay)
					}
				})
			}
		}
		transfers.Wait()
	})
}

// due reports whether it is time to yield.
func (s *yieldState) due(betterExists, urgent bool) bool {
	switch {
	case !betterExists:
		s.since = time.Time{}
		return false
	case s.since.IsZero():
		s.since = time.Now()
	}
	if urgent {
		return time.Since(s.since) >= yieldUrgentlyAfter
	}
	return time.Since(s.since) >= max(s.delay, yieldAfter)
}

// transferAway hands a group to another voter. Raft chooses the one with the most entries, even if that
// one cannot call the others, so the best-connected voter is tried first if they differ.
func (c *Cluster) transferAway(ctx context.Context, g transferable) error {
	view, voters := c.Links().View(), voterIDs(g.Members())
	avoided := func(node string) bool { return node != c.NodeID() && view.Avoided(node) }
	if found := view.Group(voters).Successors(c.NodeID()); len(found) > 0 && slices.ContainsFunc(voters, avoided) && g.Transfer(ctx, found[0]) == nil {
		return nil
	}
	return g.Transfer(ctx, "")
}

// yield transfers a group to the first candidate that can take it at once, and reports whether it did.
func (c *Cluster) yield(ctx context.Context, g *raftlog.Group, group links.Group, candidates []string) bool {
	// Groups begin with different ones among the best, so that one node does not get them all.
	best := 1
	for best < len(candidates) && group.Compare(candidates[best], candidates[0]) == 0 {
		best++
	}
	first := int(g.ID()) % best
	candidates[0], candidates[first] = candidates[first], candidates[0]
	for _, node := range candidates {
		if !c.canTakeOver(ctx, g, node) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, transferTimeout)
		err := g.Transfer(ctx, node)
		cancel()
		if err == nil {
			c.log.Warn("handed a group to a node that is better connected or faster", "group", g.ID(), "node", node)
			return true
		}
		c.log.Debug("cannot hand a group to a better node", "group", g.ID(), "node", node, "error", err)
	}
	return false
}

// canTakeOver reports whether a voter is caught up, and whether the controller would let it keep the group.
func (c *Cluster) canTakeOver(ctx context.Context, g *raftlog.Group, node string) bool {
	t := c.meta.Topology()
	member, _ := t.Node(node)
	if member.State != metadata.NodeActive || g.ID() != raftlog.MetadataGroup && !slices.Contains(t.Replicas(g.ID()), node) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	last := g.Status().Last // before the call, so that a slow link does not look like lag
	status, err := AtNode(ctx, c, node, callStatus, Empty{})
	replica, open := status.Group(g.ID())
	return err == nil && open && !status.Full && replica.Quarantined == "" && replica.Last+maxSuccessorLag >= last
}
