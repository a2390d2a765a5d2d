package controller

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// dropLeftovers erases replicas that no longer belong to their groups.
func (ctl *Controller) dropLeftovers(ctx context.Context, s clusterView) {
	for node, status := range s.status {
		for _, g := range status.Groups {
			_, lead, ok := s.leaderOf(g.ID)
			isMember := slices.ContainsFunc(lead.Members, func(m raftlog.Member) bool { return m.Node == node })
			if g.ID == raftlog.MetadataGroup || !ok || isMember || slices.Contains(ctl.meta.Topology().Replicas(g.ID), node) {
				continue
			}
			ctl.note("group %d: removing the leftover replica on node %s", g.ID, node)
			if err := ctl.callReplica(ctx, node, callDrop, g.ID); err != nil && ctx.Err() == nil {
				ctl.log.Warn("cannot remove a leftover replica; will retry", "group", g.ID, "node", node, "error", err)
			}
			ctl.faultPoint(fault.ReplicaDropped)
		}
	}
}

// callReplica asks a node to act on its replica of a group.
func (ctl *Controller) callReplica(ctx context.Context, node string, call replicaCall, group uint32) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	_, err := cluster.AtNode(ctx, ctl.cluster, node, call, group)
	return err
}

// restartStalled restarts replicas that hear their leader but make no progress. Nodes decline to
// restart those that wait for disk space.
func (ctl *Controller) restartStalled(ctx context.Context, s clusterView) {
	now := time.Now()
	standing := make(map[replica]stall)
	for node, status := range s.status {
		if slices.ContainsFunc(status.Groups, func(g cluster.GroupReport) bool { return g.Receiving }) {
			continue // a snapshot can delay the node's other groups
		}
		for _, g := range status.Groups {
			leader, lead, ok := s.leaderOf(g.ID)
			if !ok || node == leader || !lags(g, leader, lead) {
				continue
			}
			at := ctl.stalled[replica{node, g.ID}]
			if at.since.IsZero() || at.last != g.Last+g.Applied {
				at = stall{g.Last + g.Applied, now}
			}
			if now.Sub(at.since) < stallTimeout {
				standing[replica{node, g.ID}] = at
				continue
			}
			switch err := ctl.callReplica(ctx, node, callRestart, g.ID); {
			case err == nil:
				ctl.log.Warn("replica is stalled; restarted it", "node", node, "group", g.ID, "last", g.Last, "leader has", lead.Last)
			case stream.CodeOf(err) != stream.CodeDiskFull && ctx.Err() == nil:
				ctl.log.Warn("cannot restart a stalled replica; will retry", "node", node, "group", g.ID, "error", err)
			}
		}
	}
	ctl.stalled = standing
}

// lags reports whether a healthy replica that hears its leader lacks a log entry, or has applied so
// few that a late commit index cannot explain it.
func lags(r cluster.GroupReport, leader string, lead cluster.GroupReport) bool {
	return r.Quarantined == "" && r.Leader == leader && (r.Last < lead.Last || r.Applied+maxLag < lead.Applied)
}
