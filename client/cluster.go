package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// NodeState is the membership state of a node.
type NodeState string

// The membership states.
const (
	NodeActive   NodeState = "active"   // can hold replicas
	NodeDraining NodeState = "draining" // is moving its replicas to other nodes and receives no new ones
	NodeRemoved  NodeState = "removed"  // has left the cluster permanently
)

// ClusterNode is a current or former member of a cluster. Addresses are the advertised host:port,
// or "" if the node does not serve that protocol.
type ClusterNode struct {
	ID       string
	State    NodeState
	Zone     string // failure domain; replicas are spread across zones
	Peer     string // address for traffic between nodes
	HTTP     string // address of the AWS API
	GRPC     string // address of the gRPC API
	Admin    string // address of the admin server
	Joined   time.Time
	Supports uint32 // newest format version that the node's binary supports
}

// Topology lists the nodes of a cluster and their addresses.
type Topology struct {
	Cluster string        // cluster ID
	Nodes   []ClusterNode // sorted by ID; removed nodes are omitted
}

// ClusterStatus is the state of a cluster as seen by one node.
type ClusterStatus struct {
	Cluster string // cluster ID
	ToldBy  string // ID of the responding node
	Leader  string // leader of the metadata group, or "" if there is none
	// Stale is true if the metadata group has no leader. The status then comes from the responding
	// node's local copy and may be out of date.
	Stale bool
	// Formed is true once bootstrap is complete: every Raft group has had its replicas, and the
	// cluster accepts records.
	Formed   bool
	Version  uint32 // format version in use
	Expected int    // number of nodes that an unformed cluster is waiting for
	Nodes    []NodeStatus
	Groups   []GroupStatus // Raft groups; group 0 holds the metadata
	Todo     []string      // planned changes, and blocked changes with their reasons

	Replication int  // how many replicas each group should have; 0 if the node does not report it
	StrictAuth  bool // the responding node runs with --auth strict
	PeerTLS     bool // the responding node requires certificates from other nodes
}

// Node returns the current or former member with the given ID, and reports whether it was found.
func (s *ClusterStatus) Node(id string) (NodeStatus, bool) {
	for _, n := range s.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return NodeStatus{}, false
}

// Group returns the Raft group with the given ID, and reports whether it was found.
func (s *ClusterStatus) Group(id uint32) (GroupStatus, bool) {
	for _, g := range s.Groups {
		if g.ID == id {
			return g, true
		}
	}
	return GroupStatus{}, false
}

// NodeStatus is a member and the state that it reported. If Reached is false, only ClusterNode and
// LostFor are set.
type NodeStatus struct {
	ClusterNode

	Reached   bool          // the node responded
	LostFor   time.Duration // how long the node has been unreachable
	ClockSkew time.Duration // how far the node's clock is ahead of the responding node's
	NotReady  string        // why the node is not ready, or "" if it is ready
	Started   time.Time
	Replicas  []ReplicaStatus
}

// Replica returns the node's replica of a Raft group, and reports whether the node has one.
func (n *NodeStatus) Replica(group uint32) (ReplicaStatus, bool) {
	for _, r := range n.Replicas {
		if r.Group == group {
			return r, true
		}
	}
	return ReplicaStatus{}, false
}

// ReplicaStatus is the state of one node's replica of a Raft group.
type ReplicaStatus struct {
	Group       uint32
	State       string // leader, follower, candidate, stopped or quarantined
	Leader      string
	Term        uint64
	First, Last uint64 // first and last index of the Raft log; 0 if it is empty
	Applied     uint64 // index of the last applied entry
	Quarantined string // why the replica is quarantined, or "" if it is not
}

// GroupStatus is the desired and the actual placement of a Raft group.
type GroupStatus struct {
	ID      uint32
	Wanted  []string // nodes that should hold a replica; empty for the metadata group, which is on every node
	Leader  string   // "" if the group has no leader
	Members []GroupMember
	Last    uint64 // last index of the leader's log
	Shards  int    // number of open and planned shards
}

// Member returns the group's member on the given node, and reports whether there is one.
func (g *GroupStatus) Member(node string) (m GroupMember, ok bool) {
	for _, m := range g.Members {
		if m.Node == node {
			return m, true
		}
	}
	return GroupMember{}, false
}

// GroupMember is a replica as seen by the leader of its Raft group.
type GroupMember struct {
	Node  string
	Voter bool // counts toward the quorum; false for a learner
}

func (c *Client) cluster(kind callKind) runnelv1.ClusterServiceClient {
	return runnelv1.NewClusterServiceClient(unaryConn{c, kind})
}

// Topology returns the cluster's nodes and their addresses. It is cheap, because the responding
// node uses its local copy of the metadata. A standalone node rejects this and every other cluster
// call with stream.CodeInvalidArgument.
func (c *Client) Topology(ctx context.Context) (Topology, error) {
	resp, err := c.cluster(idempotent).GetTopology(ctx, &runnelv1.GetTopologyRequest{})
	return Topology{Cluster: resp.GetClusterId(), Nodes: convertAll(resp.GetNodes(), clusterNode)}, err
}

// ClusterStatus collects the status of every node. It can take a few seconds if some nodes do not
// respond.
func (c *Client) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	resp, err := c.cluster(idempotent).GetClusterStatus(ctx, &runnelv1.GetClusterStatusRequest{})
	return clusterStatus(resp), err
}

// changeCluster begins a change. All may be repeated: a lost answer is no harm.
func (c *Client) changeCluster(ctx context.Context, req *runnelv1.ChangeClusterRequest) error {
	_, err := c.cluster(mutating).ChangeCluster(ctx, req)
	return err
}

// Drain starts moving all replicas off a node, which is identified by its ID or a unique prefix of
// it. The drain is complete when the node is no longer a member of any data group; the node keeps
// serving requests. Drain fails if the remaining nodes could not hold every replica.
func (c *Client) Drain(ctx context.Context, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Drain{Drain: &runnelv1.DrainNode{Node: node}},
	})
}

// Activate cancels or reverses a drain, so that the node can receive replicas again.
func (c *Client) Activate(ctx context.Context, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Activate{Activate: &runnelv1.ActivateNode{Node: node}},
	})
}

// RemoveNode permanently removes a node from the cluster. The node must hold no replicas; see Drain
// and ReplaceNode.
func (c *Client) RemoveNode(ctx context.Context, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Remove{Remove: &runnelv1.RemoveNode{Node: node}},
	})
}

// ReplaceNode starts moving the replicas of a running or lost node to the node named by with. If
// with is "", the cluster chooses.
func (c *Client) ReplaceNode(ctx context.Context, node, with string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Replace{Replace: &runnelv1.ReplaceNode{Node: node, With: with}},
	})
}

// Balance makes the cluster rebalance replicas and leaders at full speed for one minute, instead of
// gradually.
func (c *Client) Balance(ctx context.Context) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Balance{Balance: &runnelv1.BalanceCluster{}},
	})
}

// Transfer transfers the leadership of a Raft group to a node, which must be a voter in that group.
func (c *Client) Transfer(ctx context.Context, group uint32, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Transfer{Transfer: &runnelv1.TransferGroup{Group: group, Node: node}},
	})
}

// Rebuild deletes a node's replica of a Raft group. The cluster then recreates it from the other
// replicas.
func (c *Client) Rebuild(ctx context.Context, group uint32, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Rebuild{Rebuild: &runnelv1.RebuildReplica{Group: group, Node: node}},
	})
}

// Finalize switches the cluster to a newer format version after an upgrade. Version 0 means the
// newest version that any node supports. Finalize fails unless every node supports the version.
// Afterwards, nodes cannot be downgraded to binaries that do not support it.
func (c *Client) Finalize(ctx context.Context, version uint32) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Finalize{Finalize: &runnelv1.FinalizeVersion{Version: version}},
	})
}

// Invite asks a node that was started without a cluster to join this one. peer is that node's peer
// address. The node joins shortly after the call returns.
func (c *Client) Invite(ctx context.Context, peer string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Invite{Invite: &runnelv1.InviteNode{PeerAddress: peer}},
	})
}
