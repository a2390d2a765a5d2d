package controller

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// quarantineCall asks a node to quarantine its replica of a group.
type quarantineCall struct {
	Group  uint32 `json:"Group"`
	Reason string `json:"Reason"`
}

func (ctl *Controller) handleQuarantine(_ context.Context, c quarantineCall) (cluster.Empty, error) {
	ctl.cluster.Quarantine(c.Group, stream.Errorf(stream.CodeCorrupt, "%s", c.Reason))
	return cluster.Empty{}, nil
}

// quarantineDiverged compares the replicas of each group, which must have the same hash after the same
// entry. It quarantines one that differs from two others.
func (ctl *Controller) quarantineDiverged(ctx context.Context, s clusterView) {
	for _, g := range s.groups {
		odd, entries := divergedReplica(g, s.status)
		if odd == "" {
			continue
		}
		reason := fmt.Sprintf("the state of group %d on node %s differs from that of the other replicas after %d entries", g.Group, odd, entries)
		ctl.log.Error("replica has diverged from the others; quarantining it", "group", g.Group, "node", odd, "entries", entries)
		_, err := cluster.AtNode(ctx, ctl.cluster, odd, callQuarantine, quarantineCall{g.Group, reason})
		if err != nil && ctx.Err() == nil {
			ctl.log.Warn("cannot quarantine a replica; will retry", "group", g.Group, "node", odd, "error", err)
		}
	}
}

// divergedReplica returns the node whose replica alone differs from at least two that agree, or "".
func divergedReplica(g placement.Replicas, found map[string]cluster.NodeStatus) (node string, entries uint64) {
	hashes := map[uint64]map[uint64][]string{} // by entries and hash
	for _, n := range g.Nodes {
		r, ok := found[n].Group(g.Group)
		if !ok || r.Mark.Entries == 0 || r.Quarantined != "" {
			continue
		}
		if hashes[r.Mark.Entries] == nil {
			hashes[r.Mark.Entries] = map[uint64][]string{}
		}
		hashes[r.Mark.Entries][r.Mark.Hash] = append(hashes[r.Mark.Entries][r.Mark.Hash], n)
	}
	for at, by := range hashes {
		agreed := false
		for _, nodes := range by {
			agreed = agreed || len(nodes) > 1
		}
		for _, nodes := range by {
			if agreed && len(by) == 2 && len(nodes) == 1 {
				return nodes[0], at
			}
		}
	}
	return "", 0
}
