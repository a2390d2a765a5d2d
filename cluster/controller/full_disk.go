package controller

import (
	"context"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/raftlog"
)

// relieveFullDisks transfers leadership away from nodes with full disks, which reject writes that
// other replicas could store. It does not wait for rebalanceDelay.
func (ctl *Controller) relieveFullDisks(ctx context.Context, s clusterView) (busy bool) {
	groups := []uint32{raftlog.MetadataGroup}
	for _, g := range s.groups {
		groups = append(groups, g.Group)
	}
	for _, id := range groups {
		if leader, _, _ := s.leaderOf(id); !s.status[leader].Full {
			continue
		}
		if to, ok := successor(s.status, ctl.cluster.Links().View(), id); ok {
			busy = ctl.applyMemberChange(ctx, s, memberCall{Group: id, Action: memberTransfer, Node: to})
		}
	}
	return busy
}

// successor returns a replica that can take over from a leader whose disk is full.
func successor(found map[string]cluster.NodeStatus, view *links.View, group uint32) (node string, ok bool) {
	leader, lead, ok := leaderOf(found, group)
	if !ok || !found[leader].Full {
		return "", false
	}
	for _, node := range view.Group(votersOf(lead)).Successors(leader) {
		if !found[node].Full && caughtUp(found, group, node, lead) {
			return node, true
		}
	}
	return "", false
}
