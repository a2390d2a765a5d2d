package controller

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
)

const (
	// maxGroups is where growth ends. The metadata allows 4,096 groups; the rest is left for other kinds.
	maxGroups = 3584
	// copyAfterJoin is how long no large group is copied for balance after a node has joined. If more
	// nodes follow, their new groups often make the copy unnecessary.
	copyAfterJoin = 30 * time.Second
	// hurryFor is how long an operator's request for balance suspends rebalanceDelay.
	hurryFor = time.Minute
)

// missingGroups returns how many groups of shards must be added so that every node can lead its number.
func (ctl *Controller) missingGroups(s clusterView) int {
	want := 0
	for _, n := range s.nodes {
		if _, reached := s.status[n.ID]; n.State != placement.Active || !reached {
			continue
		}
		if weight, ok := s.sizes.Weights[n.ID]; ok {
			want += weight
		} else {
			want += int(s.topology.PerNode)
		}
	}
	return min(want-len(ctl.meta.GroupsOfKind(metadata.KindShards)), maxGroups-int(ctl.meta.Founded()))
}

// grow adds a group of shards if one is missing.
func (ctl *Controller) grow(ctx context.Context, s clusterView) bool {
	have := int(ctl.meta.Founded())
	if !s.topology.Formed || len(s.groups) < have || ctl.missingGroups(s) <= 0 {
		return false
	}
	next, home := uint32(have+1), ctl.leastLoaded(s, metadata.KindShards)
	ctl.note("adding data group %d on node %s", next, home)
	_, err := ctl.cluster.ProposeMetadata(ctx, &metadata.Grow{Group: next, Home: home})
	ctl.faultPoint(fault.ClusterGrown)
	if err != nil {
		ctl.log.Warn("cannot add a data group; will retry", "group", next, "error", err)
	}
	return true
}

// duringCopy adds groups and spreads leaders while a large group is being copied. Both are cheap, and
// without them a new or restarted node would stay idle until the copy ends.
func (ctl *Controller) duringCopy(ctx context.Context, s clusterView) {
	if ctl.grow(ctx, s) || time.Since(ctl.transferred) < rebalanceDelay {
		return
	}
	if step, ok := ctl.layoutOf(s, metadata.KindShards).NextLeader(s.canLead); ok {
		ctl.applyMemberChange(ctx, s, memberCall{Group: step.Group, Action: memberTransfer, Node: step.To})
		ctl.transferred = time.Now()
	}
}

// rebalance moves one replica or leader if that evens out their numbers.
func (ctl *Controller) rebalance(ctx context.Context, s clusterView) {
	var kinds []uint8
	for _, g := range s.groups {
		kinds = append(kinds, ctl.meta.GroupKind(g.Group))
	}
	slices.Sort(kinds)
	ctl.skipDelay = false
	for _, kind := range slices.Compact(kinds) {
		l := ctl.layoutOf(s, kind)
		step, ok := l.NextReplica()
		if !ok || l.Copies(step) {
			// Leaders go before a long copy, because shards move only once the leaders are in place.
			if transfer, found := l.NextLeader(s.canLead); found {
				step, ok = transfer, true
			} else if ctl.expectsJoins(s) {
				continue
			}
		}
		if ok {
			_, measured := s.sizes.Bytes[step.Group]
			ctl.skipDelay = kind == metadata.KindShards && measured && step.Replica && !l.Copies(step)
			ctl.take(ctx, s, step)
			return
		}
	}
}

// expectsJoins reports whether a node has joined recently, and no operator has asked for balance since.
func (ctl *Controller) expectsJoins(s clusterView) bool {
	ctl.mu.Lock()
	recent := min(copyAfterJoin, time.Since(ctl.balanceUntil.Add(-hurryFor)))
	ctl.mu.Unlock()
	sinceMs := ctl.cluster.MetadataTimeMs() - recent.Milliseconds()
	return slices.ContainsFunc(s.topology.Nodes, func(n metadata.Node) bool { return n.JoinedMs > sinceMs })
}

// canLead reports whether a replica could take over its group at once.
func (s *clusterView) canLead(group uint32, node string) bool {
	_, lead, ok := s.leaderOf(group)
	votes := slices.Contains(lead.Members, raftlog.Member{Node: node, Voter: true})
	return ok && votes && !s.status[node].Full && !s.avoided[node] && caughtUp(s.status, group, node, lead) &&
		(s.links == nil || !s.links.Partial() || s.links.Group(votersOf(lead)).Strands(node) == 0)
}

func votersOf(lead cluster.GroupReport) (voters []string) {
	for _, m := range lead.Members {
		if m.Voter {
			voters = append(voters, m.Node)
		}
	}
	return voters
}

// preferred returns the nodes with the avoided ones last.
func (s *clusterView) preferred(nodes []string) []string {
	return slices.Concat(
		slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return s.avoided[n] }),
		slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return !s.avoided[n] }),
	)
}

// take begins a step, and postpones the next one by rebalanceDelay.
func (ctl *Controller) take(ctx context.Context, s clusterView, step layout.Step) {
	if step.Replica {
		i := s.indexOf(step.Group)
		ctl.place(ctx, &s, i, step.Replace(s.groups[i].Nodes))
	} else {
		ctl.applyMemberChange(ctx, s, memberCall{Group: step.Group, Action: memberTransfer, Node: step.To})
	}
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	ctl.pending, ctl.moved = nil, time.Now()
}

func (s *clusterView) indexOf(group uint32) int {
	return slices.IndexFunc(s.groups, func(r placement.Replicas) bool { return r.Group == group })
}

// Suggest asks the next pass to take steps for the load balancer. It takes them together, so that it
// never sees half of a swap and reverses it. It drops them if it has other work or one is outdated.
func (ctl *Controller) Suggest(steps []layout.Step) { ctl.suggested.Store(&steps) }

// Announce adds what the load balancer is doing to the status's list of pending work; "" removes it.
func (ctl *Controller) Announce(work string) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	ctl.announced = work
}

// takeSuggested takes all of the steps or none, and reports which.
func (ctl *Controller) takeSuggested(ctx context.Context, s clusterView, steps []layout.Step) bool {
	for _, step := range steps {
		nodes := s.topology.Replicas(step.Group)
		valid := s.leaders[step.Group] == step.From && s.canLead(step.Group, step.To)
		if step.Replica {
			valid = slices.Contains(nodes, step.From) && !slices.Contains(nodes, step.To)
		}
		if !valid {
			return false
		}
	}
	l := *ctl.Layout()
	l.Changing = "moving leaders or replicas"
	ctl.layout.Store(&l)
	for _, step := range steps {
		ctl.take(ctx, s, step)
	}
	return true
}
