// Package layout describes where the replicas and leaders of one kind of group are. The controller and
// the load balancer both decide from it, so the balancer knows what the controller will do next.
package layout

import (
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
)

// Layout is immutable once it is shared.
type Layout struct {
	Topology *metadata.Topology // from which it was derived
	Nodes    []placement.Node   // by ID; a node that did not respond is Lost
	Groups   []placement.Replicas
	Leaders  map[uint32]string
	Sizes    placement.Sizes
	Full     map[string]bool // nodes whose disks are too full to lead
	Avoided  map[string]bool // nodes that are slower or worse connected than others

	// Changing describes a change to the groups that should end within seconds, and Copying a copy of a
	// large group. Each is empty if there is none.
	Changing, Copying string
	// Hurried is set while an operator waits for the cluster to be balanced.
	Hurried bool
}

// Step moves a group's leadership, or one of its replicas, to another node.
type Step struct {
	Replica  bool
	Group    uint32
	From, To string
}

// NextReplica returns the next move that spreads replicas over zones, or in proportion to the nodes' weights.
func (l *Layout) NextReplica() (Step, bool) {
	group, from, to, ok := l.Sizes.Rebalance(l.Groups, l.Leaders, l.Nodes)
	return Step{Replica: true, Group: group, From: from, To: to}, ok
}

// NextLeader returns the next transfer that spreads leaders in proportion to the nodes' weights. If
// caughtUp is nil, every replica is taken to be caught up.
func (l *Layout) NextLeader(caughtUp func(group uint32, node string) bool) (Step, bool) {
	group, to, ok := l.Sizes.Lead(l.Groups, l.Leaders, l.Nodes, func(group uint32, node string) bool {
		return !l.Full[node] && !l.Avoided[node] && (caughtUp == nil || caughtUp(group, node))
	})
	return Step{Group: group, From: l.Leaders[group], To: to}, ok
}

// Copies reports whether a step copies enough data to take time.
func (l *Layout) Copies(s Step) bool {
	return s.Replica && l.Sizes.Bytes[s.Group] >= placement.SmallBytes
}

// Slow reports whether a step is a long copy or must wait for one. The controller moves no other replica
// for balance during a copy.
func (l *Layout) Slow(s Step) bool { return l.Copies(s) || s.Replica && l.Copying != "" }

// Replace returns a group's nodes after a replica has moved, sorted.
func (s Step) Replace(nodes []string) []string {
	nodes = append(slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == s.From }), s.To)
	slices.Sort(nodes)
	return nodes
}

// After returns the layout that a step leads to. A leader whose replica moves stays the leader until
// NextLeader replaces it.
func (l *Layout) After(s Step) *Layout {
	next := *l
	if !s.Replica {
		next.Leaders = maps.Clone(l.Leaders)
		next.Leaders[s.Group] = s.To
		return &next
	}
	next.Groups, next.Sizes.Disks = slices.Clone(l.Groups), maps.Clone(l.Sizes.Disks)
	for i, g := range next.Groups {
		if g.Group == s.Group {
			next.Groups[i].Nodes = s.Replace(g.Nodes)
		}
	}
	next.Sizes.Store(s.From, -l.Sizes.Bytes[s.Group])
	next.Sizes.Store(s.To, l.Sizes.Bytes[s.Group])
	return &next
}
