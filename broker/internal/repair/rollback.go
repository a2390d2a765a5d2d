package repair

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// This file reports the replicas that raftlog has found to be affected by a rolled-back disk, and keeps
// repair from erasing one that may hold the only copy of acknowledged entries.

// reportCaughtUpFor is how long the alarm outlasts a rollback that has healed. Healing takes seconds,
// which no scrape and no operator would see.
const reportCaughtUpFor = 10 * time.Minute

// rollbacks implements health.Source.
func (s *Service) rollbacks() (all []health.Condition) {
	groups := []*raftlog.Group{s.cluster.Raft(raftlog.MetadataGroup)}
	for _, r := range s.cluster.Replicas() {
		groups = append(groups, r.Raft)
	}
	for _, g := range groups {
		if g == nil {
			continue
		}
		if r := g.Rollback(); r.Reason != "" && (r.CaughtUp.IsZero() || time.Since(r.CaughtUp) < reportCaughtUpFor) {
			all = append(all, rollbackCondition(s.cluster.NodeID(), g.ID(), r))
		}
	}
	return all
}

func rollbackCondition(node string, group uint32, r raftlog.Rollback) health.Condition {
	name, discard := fmt.Sprintf("group %d", group), fmt.Sprintf("runnel cluster rebuild %d %s", group, node)
	if group == raftlog.MetadataGroup {
		name, discard = "the metadata group", "runnel cluster replace "+node
	}
	c := health.Condition{Kind: health.ReplicaRolledBack, Subject: name}
	switch {
	case r.Diverged:
		c.Message = fmt.Sprintf("the replica of %s has diverged, probably because another node ran on an older copy of its disk: %s", name, r.Reason)
		c.Remedy = fmt.Sprintf(`This node may hold the only copy of acknowledged writes. Stop it and copy its data directory. Then start it and discard those writes with "%s".`, discard)
	case r.CaughtUp.IsZero():
		c.Message = fmt.Sprintf("the replica of %s was rolled back, and does not vote until it has caught up: %s", name, r.Reason)
		c.Remedy = `Start the group's other nodes on their current disks. If they are gone, use "runnel cluster recover" on the node with the most entries.`
	default:
		c.Message = fmt.Sprintf("the replica of %s was rolled back, and has caught up with its leader: %s", name, r.Reason)
		c.Remedy = "Check that no other node reports a diverged replica, and do not start nodes from older copies of their disks. This alarm ends ten minutes after the replica caught up."
	}
	return c
}

// keepDiverged returns an error if this node's replica of a group holds committed entries that the
// others lack. No verification of their copies makes up for those, so only an operator may erase it.
func (s *Service) keepDiverged(group uint32) error {
	if g := s.cluster.Raft(group); g == nil || !g.Rollback().Diverged || planted.On(planted.RolledBackErased) {
		return nil
	}
	return stream.Errorf(stream.CodeInUse, "the replica of group %d has diverged and may hold the only copy of acknowledged writes, so it is kept", group)
}
