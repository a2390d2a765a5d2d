package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
)

func caughtUp(found map[string]cluster.NodeStatus, group uint32, node string, lead cluster.GroupReport) bool {
	g, ok := found[node].Group(group)
	if planted.On(planted.EarlyPromotion) {
		return ok
	}
	return ok && g.Quarantined == "" && g.Last+maxLag >= lead.Last && g.Applied+maxLag >= lead.Applied && g.Last > 0
}

// replicate assigns a group to other nodes if its current assignment is no longer valid.
func (ctl *Controller) replicate(ctx context.Context, s *clusterView, i int) bool {
	g := s.groups[i]
	if len(g.Nodes) == int(s.topology.Replication) && slices.IsSorted(g.Nodes) && !slices.ContainsFunc(g.Nodes, func(n string) bool { return !s.active[n] }) {
		return false // Replicate would agree, but it looks at every group
	}
	want, why := s.sizes.Replicate(g, ctl.ofKind(s.groups, ctl.meta.GroupKind(g.Group)), s.nodes, int(s.topology.Replication), false)
	if slices.Equal(want, g.Nodes) {
		if why != "" {
			ctl.note("group %d: %s", g.Group, why)
		}
		return false
	}
	ctl.note("group %d: %s: target nodes %v", g.Group, why, want)
	return ctl.place(ctx, s, i, want)
}

func (ctl *Controller) place(ctx context.Context, s *clusterView, i int, want []string) bool {
	g := &s.groups[i]
	if _, err := ctl.cluster.ProposeMetadata(ctx, &metadata.Place{Group: g.Group, Was: g.Nodes, Nodes: want}); err != nil {
		ctl.log.Warn("cannot place a group; will retry", "group", g.Group, "error", err)
		return true
	}
	ctl.faultPoint(fault.GroupPlaced)
	ctl.log.Info("group placed", "group", g.Group, "from", g.Nodes, "to", want)
	s.assign(i, want)
	return true
}

// assign records a group's new nodes for the rest of the pass.
func (s *clusterView) assign(i int, nodes []string) {
	g := &s.groups[i]
	s.sizes.Disks = maps.Clone(s.sizes.Disks) // a published layout may share it
	s.reserve(g.Group, slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(g.Nodes, n) }))
	g.Nodes = nodes
}

// reconcileMembers moves a group's membership one step towards its assignment. New members are added,
// catch up and are promoted before old ones are removed.
func (ctl *Controller) reconcileMembers(ctx context.Context, s clusterView, g placement.Replicas) bool {
	leader, lead, ok := s.leaderOf(g.Group)
	if !ok {
		ctl.note("group %d has no leader", g.Group)
		return true
	}
	votes := map[string]bool{}
	member := map[string]bool{}
	for _, m := range lead.Members {
		member[m.Node], votes[m.Node] = true, m.Voter
	}
	if ctl.markComplete(ctx, s, g, leader) {
		return true
	}
	complete := true
	for _, n := range g.Nodes {
		switch {
		case votes[n]:
			continue
		case ctl.isHeld(replica{n, g.Group}):
			complete = false
			continue
		case !member[n]:
			return ctl.applyMemberChange(ctx, s, memberCall{g.Group, memberAdd, n, lead.Since})
		case caughtUp(s.status, g.Group, n, lead):
			return ctl.applyMemberChange(ctx, s, memberCall{g.Group, memberPromote, n, lead.Since})
		}
		complete = false
		ctl.note("group %d: node %s is catching up", g.Group, n)
	}
	for _, m := range lead.Members {
		if slices.Contains(g.Nodes, m.Node) || m.Voter && !complete {
			continue
		}
		if m.Node != leader {
			return ctl.applyMemberChange(ctx, s, memberCall{g.Group, memberRemove, m.Node, lead.Since})
		}
		for _, n := range s.preferred(g.Nodes) {
			if n != leader && caughtUp(s.status, g.Group, n, lead) {
				return ctl.applyMemberChange(ctx, s, memberCall{Group: g.Group, Action: memberTransfer, Node: n})
			}
		}
	}
	return !complete
}

// markComplete records that a group can take writes, once it has enough voters.
func (ctl *Controller) markComplete(ctx context.Context, s clusterView, g placement.Replicas, leader string) (busy bool) {
	if s.topology.Complete(g.Group) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	members, err := ctl.cluster.Members(ctx, leader, g.Group)
	if err != nil {
		ctl.note("group %d: cannot get the list of voters from its leader", g.Group)
		return true
	}
	c := &metadata.Complete{Group: g.Group}
	for _, m := range members {
		if m.Voter && slices.Contains(g.Nodes, m.Node) {
			c.Voters = append(c.Voters, m.Node)
		}
	}
	if need := s.topology.Enough(); len(c.Voters) < need {
		ctl.note("group %d cannot take writes yet: %d of %d replicas are voters", g.Group, len(c.Voters), need)
		return false // the missing voters are being added
	}
	if ctl.expectsMoreVoters(s, g.Group, len(c.Voters)) {
		ctl.note("group %d takes writes once its last replicas are voters", g.Group)
		return false
	}
	_, err = ctl.cluster.ProposeMetadata(ctx, c)
	ctl.faultPoint(fault.GroupCompleted)
	if err != nil {
		ctl.log.Warn("cannot mark a group as fully replicated; will retry", "group", g.Group, "error", err)
		return true
	}
	ctl.log.Info("data group is ready for writes", "group", g.Group, "voters", c.Voters)
	return true
}

// lastVotersGrace is how long a group with a majority of its voters waits for the others. Adding one
// to an empty group takes less than a second.
const lastVotersGrace = 5 * time.Second

// expectsMoreVoters reports whether a new group should still wait before it takes writes. With two of
// three voters it would be unavailable as soon as either failed. It does not wait for a node that is
// down, nor for long.
func (ctl *Controller) expectsMoreVoters(s clusterView, group uint32, voters int) bool {
	candidates := 0
	for _, n := range s.nodes {
		if _, responds := s.status[n.ID]; responds && n.State == placement.Active {
			candidates++
		}
	}
	if voters >= min(candidates, int(s.topology.Replication)) {
		return false
	}
	if _, ok := ctl.hasMajority[group]; !ok {
		ctl.hasMajority[group] = time.Now()
	}
	return time.Since(ctl.hasMajority[group]) < lastVotersGrace
}

// form marks the cluster as formed once it has its expected nodes and groups.
func (ctl *Controller) form(ctx context.Context, s clusterView) bool {
	if s.topology.Formed {
		return false
	}
	active := 0
	for _, n := range s.nodes {
		if n.State == placement.Active {
			active++
		}
	}
	if active < int(s.topology.Expect) || len(s.groups) < int(ctl.meta.Founded()) {
		ctl.note("the cluster is forming: %d of %d nodes have joined", active, s.topology.Expect)
		return true
	}
	err := ctl.cluster.UseNewestVersion(ctx)
	if err == nil {
		_, err = ctl.cluster.ProposeMetadata(ctx, &metadata.Formed{})
	}
	ctl.faultPoint(fault.ClusterFormed)
	if err != nil {
		ctl.log.Warn("cannot mark the cluster as formed; will retry", "error", err)
	} else {
		ctl.log.Info("the cluster has formed and is accepting records", "nodes", active, "groups", ctl.meta.Founded())
	}
	return true
}
