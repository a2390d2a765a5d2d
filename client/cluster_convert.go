package client

import (
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

var nodeStates = map[runnelv1.NodeState]NodeState{
	runnelv1.NodeState_NODE_STATE_ACTIVE:   NodeActive,
	runnelv1.NodeState_NODE_STATE_DRAINING: NodeDraining,
	runnelv1.NodeState_NODE_STATE_REMOVED:  NodeRemoved,
}

func clusterNode(m *runnelv1.ClusterNode) ClusterNode {
	return ClusterNode{
		ID: m.GetId(), State: nodeStates[m.GetState()], Zone: m.GetZone(), Peer: m.GetPeerAddress(), HTTP: m.GetHttpAddress(),
		GRPC: m.GetGrpcAddress(), Admin: m.GetAdminAddress(), Joined: timeOf(m.GetJoinedMs()), Supports: m.GetSupports(),
	}
}

func clusterStatus(m *runnelv1.GetClusterStatusResponse) ClusterStatus {
	s := ClusterStatus{
		Cluster: m.GetClusterId(), ToldBy: m.GetToldBy(), Leader: m.GetLeader(), Stale: m.GetStale(), Formed: m.GetFormed(),
		Version: m.GetVersion(), Expected: int(m.GetExpectedNodes()), Todo: m.GetTodo(),
		Replication: int(m.GetReplication()), StrictAuth: m.GetStrictAuth(), PeerTLS: m.GetPeerTls(),
		Nodes: convertAll(m.GetNodes(), nodeStatus),
	}
	for _, g := range m.GetGroups() {
		group := GroupStatus{
			ID: g.GetId(), Wanted: g.GetWantedNodes(), Leader: g.GetLeader(), Last: g.GetLastIndex(), Shards: int(g.GetShards()),
		}
		for _, x := range g.GetMembers() {
			group.Members = append(group.Members, GroupMember{Node: x.GetNode(), Voter: x.GetVoter()})
		}
		s.Groups = append(s.Groups, group)
	}
	return s
}

func nodeStatus(m *runnelv1.NodeStatus) NodeStatus {
	n := NodeStatus{
		ClusterNode: clusterNode(m.GetNode()), Reached: m.GetReached(), LostFor: time.Duration(m.GetLostForMs()) * time.Millisecond,
		ClockSkew: time.Duration(m.GetClockSkewMs()) * time.Millisecond, NotReady: m.GetNotReady(), Started: timeOf(m.GetStartedMs()),
	}
	for _, r := range m.GetReplicas() {
		n.Replicas = append(n.Replicas, ReplicaStatus{
			Group: r.GetGroup(), State: r.GetState(), Leader: r.GetLeader(), Term: r.GetTerm(), First: r.GetFirstIndex(),
			Last: r.GetLastIndex(), Applied: r.GetAppliedIndex(), Quarantined: r.GetQuarantined(),
		})
	}
	return n
}
