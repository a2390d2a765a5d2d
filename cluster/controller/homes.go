package controller

import (
	"cmp"
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/internal/lib/fault"
)

// lostHomeAfter is how long the home of an uncreated group may be unreachable before the group is
// reassigned.
const lostHomeAfter = 10 * time.Second

// reassignUncreated gives uncreated groups a new home if theirs is unreachable or no longer active.
func (ctl *Controller) reassignUncreated(ctx context.Context, s clusterView) (busy bool) {
	for id := uint32(1); id <= ctl.meta.Founded(); id++ {
		was := s.topology.Replicas(id)
		if ctl.meta.Bootstrapped(id) || len(was) == 0 {
			continue
		}
		busy = true
		ctl.note("group %d is being created on node %s", id, was[0])
		home := was[0]
		if ctl.canCreate(s, home) || ctl.meta.Bootstrapped(id) {
			continue
		}
		next := ctl.leastLoaded(s, ctl.meta.GroupKind(id))
		if next == "" || next == home {
			continue
		}
		if _, err := ctl.cluster.ProposeMetadata(ctx, &metadata.Place{Group: id, Was: was, Nodes: []string{next}}); err != nil {
			ctl.log.Warn("cannot reassign an uncreated group; will retry", "group", id, "error", err)
			continue
		}
		ctl.faultPoint(fault.GroupPlaced)
		ctl.log.Info("reassigning an uncreated group to another node", "group", id, "from", home, "to", next)
	}
	return busy
}

// canCreate reports whether a node can be expected to create a group.
func (ctl *Controller) canCreate(s clusterView, node string) bool {
	for _, n := range s.nodes {
		if n.ID == node {
			return n.State == placement.Active && ctl.lostFor(node) < lostHomeAfter
		}
	}
	return false
}

// leastLoaded returns the active, reachable node that most needs a group of a kind to lead, and then
// a replica. It returns "" if there is none.
func (ctl *Controller) leastLoaded(s clusterView, kind uint8) (home string) {
	leads, holds := map[string]int{}, map[string]int{}
	for _, g := range ctl.ofKind(s.groups, kind) {
		leads[s.leaders[g.Group]]++
		for _, n := range g.Nodes {
			holds[n]++
		}
	}
	compare := func(count map[string]int, a, b string) int {
		return cmp.Compare(s.sizes.Cost(a, count[a]+1), s.sizes.Cost(b, count[b]+1))
	}
	for _, n := range s.nodes {
		if _, reached := s.status[n.ID]; n.State != placement.Active || !reached {
			continue
		}
		if home == "" || cmp.Or(compare(leads, n.ID, home), compare(holds, n.ID, home)) < 0 {
			home = n.ID
		}
	}
	return home
}
