package operatorapi

import (
	"slices"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node/diagnosis"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func doctorFindingMessage(f diagnosis.Finding) *runnelv1.Finding {
	return &runnelv1.Finding{
		Check: f.Check, Result: string(f.Result), Seen: f.Seen, Remedy: f.Do, Kind: f.Kind, Node: f.Node, Subject: f.Subject,
	}
}

func nodeMessage(n *client.NodeStatus) *runnelv1.NodeHealth {
	return &runnelv1.NodeHealth{
		Id: n.ID, Zone: n.Zone, GrpcAddress: n.GRPC, Draining: n.State == client.NodeDraining, Supports: n.Supports,
		Reached: n.Reached, NotReady: n.NotReady, ClockSkewMs: n.ClockSkew.Milliseconds(),
	}
}

func groupMessages(s *client.ClusterStatus, keyValueGroups []uint32) (all []*runnelv1.GroupHealth) {
	for i := range s.Groups {
		g := &s.Groups[i]
		m := &runnelv1.GroupHealth{Id: g.ID, KeyValue: slices.Contains(keyValueGroups, g.ID), Shards: uint32(g.Shards), Leader: g.Leader}
		for j := range s.Nodes {
			if r := replicaMessage(g, &s.Nodes[j]); r != nil {
				m.Replicas = append(m.Replicas, r)
			}
		}
		all = append(all, m)
	}
	return all
}

// replicaMessage returns nil if the node neither has a replica of the group nor should have one.
func replicaMessage(g *client.GroupStatus, n *client.NodeStatus) *runnelv1.ReplicaHealth {
	member, isMember := g.Member(n.ID)
	r, open := n.Replica(g.ID)
	wanted := g.ID == 0 || slices.Contains(g.Wanted, n.ID)
	if n.State == client.NodeRemoved || !isMember && !open && !wanted {
		return nil
	}
	m := &runnelv1.ReplicaHealth{Node: n.ID, State: r.State}
	switch {
	case !n.Reached:
		m.State = "unreachable"
	case !open:
		m.State = "missing"
	case g.Leader != "" && r.Quarantined == "":
		// Nodes respond at different moments, so a follower can appear to be ahead.
		m.LagEntries = new(g.Last - min(g.Last, max(r.Last, r.Applied)))
		if isMember && !member.Voter {
			m.State = "learner"
		}
	}
	return m
}

// tierMessage returns nil if the cluster does not use tiered storage.
func tierMessage(reports []diagnosis.Report) *runnelv1.TierHealth {
	if !diagnosis.UsesTier(reports...) {
		return nil
	}
	m := &runnelv1.TierHealth{}
	for _, r := range reports {
		t := r.Tier
		m.LocalBytes += t.LocalBytes
		m.PendingBytes += t.PendingBytes
		m.RemoteBytes += t.RemoteBytes
		m.EvictedBytes += t.EvictedBytes
		m.Failing = m.Failing || t.FailingFor > 0 || t.Needed && !t.Enabled
	}
	return m
}
