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

// A leader yields (transfers leadership of) its group when links.Group ranks another voter higher, because
// that voter is better connected or faster. The leader makes this decision itself, because the controller
// cannot send a request to a node that is unreachable.
//
// Invariant: leadership does not cycle while the ranks are unchanged. A leader yields only to a strictly
// better node, and the controller transfers leadership only to nodes of the best rank.

const (
	// yieldAfter is how long a better voter must exist before the leader yields. After a link fails or
	// recovers, nodes update their reports at different times, and the ranks are unreliable until all have.
	yieldAfter = 4 * time.Second
	// yieldUrgentlyAfter replaces yieldAfter while some node cannot call the leader, because that node's
	// requests fail until leadership moves.
	yieldUrgentlyAfter = 2 * time.Second
	// maxYieldDelay caps the backoff, which doubles after each non-urgent transfer of a group. A controller
	// that runs an older release ignores ranks, and would move leadership back to this node every few seconds.
	maxYieldDelay = 10 * time.Minute
	// maxSuccessorLag is the number of log entries by which a transfer target may trail the leader. Writes
	// are blocked while the target catches up.
	maxSuccessorLag = 128
)

// yieldState holds the transfer timing of one group. It is discarded when the links are healthy again.
type yieldState struct {
	betterSince time.Time     // when a better voter was first seen; zero if there is none
	backoff     time.Duration // replaces yieldAfter if it is longer
}

// yieldLeadership periodically transfers the groups that this node leads to better voters, until ctx is done.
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
						s.betterSince, s.backoff = time.Time{}, min(2*max(s.backoff, yieldAfter), maxYieldDelay)
					}
				})
			}
		}
		transfers.Wait()
	})
}

// due records whether a better voter exists, and reports whether one has existed for long enough that the
// leader should yield.
func (s *yieldState) due(betterExists, urgent bool) bool {
	switch {
	case !betterExists:
		s.betterSince = time.Time{}
		return false
	case s.betterSince.IsZero():
		s.betterSince = time.Now()
	}
	if urgent {
		return time.Since(s.betterSince) >= yieldUrgentlyAfter
	}
	return time.Since(s.betterSince) >= max(s.backoff, yieldAfter)
}

// transferAway transfers leadership of g to another voter. By default Raft chooses the voter with the longest
// log, even if that voter cannot call the others. So if any other voter ranks below the best node,
// transferAway tries the best-ranked voter first, and falls back to Raft's choice.
func (c *Cluster) transferAway(ctx context.Context, g transferable) error {
	view, voters := c.Links().View(), voterIDs(g.Members())
	avoided := func(node string) bool { return node != c.NodeID() && view.Avoided(node) }
	if targets := view.Group(voters).Successors(c.NodeID()); len(targets) > 0 && slices.ContainsFunc(voters, avoided) && g.Transfer(ctx, targets[0]) == nil {
		return nil
	}
	return g.Transfer(ctx, "")
}

// yield transfers leadership of g to the first candidate that can take over immediately, and reports whether
// it succeeded. candidates must be non-empty and sorted best first; yield may reorder it.
func (c *Cluster) yield(ctx context.Context, g *raftlog.Group, group links.Group, candidates []string) bool {
	// Break ties between the best candidates by group ID, so that one node does not receive every group.
	tied := 1
	for tied < len(candidates) && group.Compare(candidates[tied], candidates[0]) == 0 {
		tied++
	}
	first := int(g.ID()) % tied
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

// canTakeOver reports whether node is a suitable transfer target for g. Its replica must be healthy and caught
// up, and the node must be active and assigned to g, or the controller would move leadership away again.
func (c *Cluster) canTakeOver(ctx context.Context, g *raftlog.Group, node string) bool {
	t := c.meta.Topology()
	member, _ := t.Node(node)
	if member.State != metadata.NodeActive || g.ID() != raftlog.MetadataGroup && !slices.Contains(t.Replicas(g.ID()), node) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	last := g.Status().Last // read before the call, so that link latency is not mistaken for replication lag
	status, err := AtNode(ctx, c, node, callStatus, Empty{})
	replica, open := status.Group(g.ID())
	return err == nil && open && !status.Full && replica.Quarantined == "" && replica.Last+maxSuccessorLag >= last
}
