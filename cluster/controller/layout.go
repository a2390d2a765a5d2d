package controller

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
)

// Layout returns the groups of shards as the last pass found them, or nil unless this node leads the
// metadata. The caller must not change it.
func (ctl *Controller) Layout() *layout.Layout { return ctl.layout.Load() }

// index fills in what a pass looks up for every group.
func (s *clusterView) index() {
	s.leaders = map[uint32]string{}
	terms := map[uint32]uint64{}
	for node, status := range s.status {
		for _, g := range status.Groups {
			if g.State == "leader" && g.Term >= terms[g.ID] {
				s.leaders[g.ID], terms[g.ID] = node, g.Term
			}
		}
	}
	// Until the upgrade is final, an older release may lead the metadata and undo what sizes decided.
	if s.topology.Version < metadata.VersionRepair {
		return
	}
	s.sizes = placement.Sizes{Weights: map[string]int{}, Disks: map[string]placement.Disk{}, Bytes: map[uint32]int64{}}
	for node, status := range s.status {
		s.sizes.Weights[node] = cmp.Or(status.GroupsPerNode, int(s.topology.PerNode))
		s.sizes.Disks[node] = placement.Disk{UsedBytes: status.DiskUsedBytes, TotalBytes: status.DiskTotalBytes, Full: status.Full}
		for _, g := range status.Groups {
			s.sizes.Bytes[g.ID] = max(s.sizes.Bytes[g.ID], g.StoredBytes)
		}
	}
	for _, g := range s.groups {
		s.reserve(g.Group, g.Nodes)
	}
}

// reserve counts a group's bytes as used on those of the nodes that still have to copy it, so that
// their space is not given away twice. What has arrived counts double until the copy ends.
func (s *clusterView) reserve(group uint32, nodes []string) {
	_, lead, _ := s.leaderOf(group)
	for _, n := range nodes {
		if !slices.Contains(lead.Members, raftlog.Member{Node: n, Voter: true}) {
			s.sizes.Store(n, s.sizes.Bytes[group])
		}
	}
}

// leaderOf returns the leader of a group and its report.
func (s *clusterView) leaderOf(group uint32) (node string, lead cluster.GroupReport, ok bool) {
	if s.leaders == nil {
		return leaderOf(s.status, group)
	}
	node = s.leaders[group]
	lead, ok = s.status[node].Group(group)
	return node, lead, ok
}

// layoutOf returns the layout of one kind of group.
func (ctl *Controller) layoutOf(s clusterView, kind uint8) *layout.Layout {
	l := &layout.Layout{
		Topology: s.topology, Nodes: slices.Clone(s.nodes), Groups: ctl.ofKind(s.groups, kind),
		Leaders: s.leaders, Sizes: s.sizes, Full: map[string]bool{}, Avoided: s.avoided,
	}
	for i, n := range l.Nodes {
		status, reached := s.status[n.ID]
		if !reached && n.State != placement.Removed {
			l.Nodes[i].State = placement.Lost // its size is unknown, and it could not take a replica
		}
		l.Full[n.ID] = status.Full
	}
	return l
}

// publishLayout records the outcome of a pass for the load balancer.
func (ctl *Controller) publishLayout(s clusterView) {
	l := ctl.layoutOf(s, metadata.KindShards)
	l.Changing, l.Copying = ctl.changes(s)
	if l.Changing == "" && ctl.missingGroups(s) > 0 {
		l.Changing = "adding data groups"
	}
	l.Hurried = ctl.hurried()
	ctl.layout.Store(l)
}

// changes describes a change to the groups of shards that should end within seconds, and a copy that
// may take hours. Each is empty if there is none.
func (ctl *Controller) changes(s clusterView) (brief, copying string) {
	groups := ctl.ofKind(s.groups, metadata.KindShards)
	if !s.topology.Formed || len(groups) < len(ctl.meta.GroupsOfKind(metadata.KindShards)) {
		return "creating data groups", ""
	}
	for _, g := range groups {
		_, lead, ok := s.leaderOf(g.Group)
		misplaced := func(m raftlog.Member) bool { return !m.Voter || !slices.Contains(g.Nodes, m.Node) }
		switch {
		case !ok:
			brief = fmt.Sprintf("group %d has no leader", g.Group)
		case !s.topology.Complete(g.Group):
			brief = fmt.Sprintf("group %d is getting its replicas", g.Group)
		case len(lead.Members) == len(g.Nodes) && !slices.ContainsFunc(lead.Members, misplaced):
		case s.sizes.Bytes[g.Group] < placement.SmallBytes:
			brief = fmt.Sprintf("moving a replica of group %d", g.Group)
		default:
			copying = fmt.Sprintf("copying a replica of group %d", g.Group)
		}
	}
	return brief, copying
}

// hurried reports whether an operator has asked for balance without pauses.
func (ctl *Controller) hurried() bool {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	return time.Now().Before(ctl.balanceUntil)
}
