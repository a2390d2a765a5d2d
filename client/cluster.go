package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// NodeState is where a node is in its life as a member.
type NodeState string

// States of a node.
const (
	NodeActive   NodeState = "active"
	NodeDraining NodeState = "draining" // gives what it holds to others and gets nothing new
	NodeRemoved  NodeState = "removed"  // is no member any more and never will be again
)

// ClusterNode is a member of a cluster, or was one. Addresses are host:port as
// others reach them; "" is one that it does not serve.
type ClusterNode struct {
	ID       string
	State    NodeState
	Zone     string // replicas are spread over zones
	Peer     string // for other nodes
	HTTP     string // the AWS protocol
	GRPC     string
	Admin    string
	Joined   time.Time
	Supports uint32 // the newest version of formats that its program can use
}

// Topology is where the nodes of a cluster are.
type Topology struct {
	Cluster string        // its identity
	Nodes   []ClusterNode // by id, without removed ones
}

// ClusterStatus is how a cluster does, as one node sees it.
type ClusterStatus struct {
	Cluster string // its identity
	ToldBy  string // the node
	Leader  string // of the metadata, "" if there is none
	// Stale says that nobody leads the metadata, and this is what one node knows.
	Stale bool
	// Formed says that every group has once had its replicas: records are taken.
	Formed   bool
	Version  uint32 // of formats in use
	Expected int    // nodes that a cluster that is not formed waits for
	Nodes    []NodeStatus
	Groups   []GroupStatus // 0 is that of the metadata
	Todo     []string      // what is going to be done, or can not be done and why

	Replication int  // how many replicas each group should have; 0 if the node does not report it
	StrictAuth  bool // the responding node runs with --auth strict
	PeerTLS     bool // the responding node requires certificates from other nodes
}

// Node finds a node, or one that was.
func (s *ClusterStatus) Node(id string) (NodeStatus, bool) {
	for _, n := range s.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return NodeStatus{}, false
}

// Group finds a group.
func (s *ClusterStatus) Group(id uint32) (GroupStatus, bool) {
	for _, g := range s.Groups {
		if g.ID == id {
			return g, true
		}
	}
	return GroupStatus{}, false
}

// NodeStatus is a member and what it told of itself. If it was not reached there
// is nothing beside LostFor.
type NodeStatus struct {
	ClusterNode

	Reached   bool
	LostFor   time.Duration
	ClockSkew time.Duration // by how much it is ahead of the clock of who tells
	NotReady  string        // why it does not serve, "" if it does
	Started   time.Time
	Replicas  []ReplicaStatus
}

// Replica finds a node's copy of a group.
func (n *NodeStatus) Replica(group uint32) (ReplicaStatus, bool) {
	for _, r := range n.Replicas {
		if r.Group == group {
			return r, true
		}
	}
	return ReplicaStatus{}, false
}

// ReplicaStatus is one node's copy of one group.
type ReplicaStatus struct {
	Group       uint32
	State       string // leader, follower, candidate, stopped or quarantined
	Leader      string
	Term        uint64
	First, Last uint64 // of the log; 0 if it is empty
	Applied     uint64
	Quarantined string // why it is out of service, "" if it is not
}

// GroupStatus is where a group is to be, and where it is.
type GroupStatus struct {
	ID      uint32
	Wanted  []string // the nodes that are to hold it; none for the metadata, which every node holds
	Leader  string   // "" if nobody leads it
	Members []GroupMember
	Last    uint64 // the end of the leader's log
	Shards  int    // open ones and those to come
}

// Member tells whether a node is a member of the group, and whether it votes.
func (g *GroupStatus) Member(node string) (m GroupMember, ok bool) {
	for _, m := range g.Members {
		if m.Node == node {
			return m, true
		}
	}
	return GroupMember{}, false
}

// GroupMember is a replica as the group's leader knows it.
type GroupMember struct {
	Node  string
	Voter bool // it counts for the majority; others follow only
}

func (c *Client) cluster() runnelv1.ClusterServiceClient {
	return runnelv1.NewClusterServiceClient(c.routing.next().conn)
}

// Topology tells where the nodes are, as far as the node that is asked knows. It
// is cheap. A node that runs alone answers stream.CodeInvalidArgument, here and
// to everything else that is about clusters.
func (c *Client) Topology(ctx context.Context) (Topology, error) {
	var t Topology
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.cluster().GetTopology(ctx, &runnelv1.GetTopologyRequest{})
		t = Topology{Cluster: resp.GetClusterId()}
		for _, n := range resp.GetNodes() {
			t.Nodes = append(t.Nodes, clusterNode(n))
		}
		return err
	})
	return t, err
}

// ClusterStatus asks every node how it does. It may take a few seconds when some
// do not answer.
func (c *Client) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	var s ClusterStatus
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.cluster().GetClusterStatus(ctx, &runnelv1.GetClusterStatusRequest{})
		s = clusterStatus(resp)
		return err
	})
	return s, err
}

// changeCluster begins a change. All may be repeated: a lost answer is no harm.
func (c *Client) changeCluster(ctx context.Context, req *runnelv1.ChangeClusterRequest) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.cluster().ChangeCluster(ctx, req)
		return err
	})
}

// Drain begins to move everything off a node, which is named by its id or the
// beginning of it. It is done when no group has it as a member; the node goes on to
// serve calls. Refused if the others could not hold every replica.
func (c *Client) Drain(ctx context.Context, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Drain{Drain: &runnelv1.DrainNode{Node: node}},
	})
}

// Activate ends a drain: the node may get replicas again.
func (c *Client) Activate(ctx context.Context, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Activate{Activate: &runnelv1.ActivateNode{Node: node}},
	})
}

// RemoveNode takes a node that holds nothing out of the cluster for ever.
func (c *Client) RemoveNode(ctx context.Context, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Remove{Remove: &runnelv1.RemoveNode{Node: node}},
	})
}

// ReplaceNode begins to give what a node holds, or held before it was lost, to
// another: with, or "" for whichever suits.
func (c *Client) ReplaceNode(ctx context.Context, node, with string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Replace{Replace: &runnelv1.ReplaceNode{Node: node, With: with}},
	})
}

// Balance has replicas and leaders evened out at once, for a minute, instead of
// slowly.
func (c *Client) Balance(ctx context.Context) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Balance{Balance: &runnelv1.BalanceCluster{}},
	})
}

// Transfer hands the lead of a group to a node that votes in it.
func (c *Client) Transfer(ctx context.Context, group uint32, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Transfer{Transfer: &runnelv1.TransferGroup{Group: group, Node: node}},
	})
}

// Rebuild removes a node's copy of a group; it is then made again from the others.
func (c *Client) Rebuild(ctx context.Context, group uint32, node string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Rebuild{Rebuild: &runnelv1.RebuildReplica{Group: group, Node: node}},
	})
}

// Finalize uses newer formats, 0 for the newest that a node knows, if all do. There
// is no way back to older programs.
func (c *Client) Finalize(ctx context.Context, version uint32) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Finalize{Finalize: &runnelv1.FinalizeVersion{Version: version}},
	})
}

// Invite tells a node that was started without a cluster, at its address for other
// nodes, where this one is. It joins a moment later.
func (c *Client) Invite(ctx context.Context, peer string) error {
	return c.changeCluster(ctx, &runnelv1.ChangeClusterRequest{
		Change: &runnelv1.ChangeClusterRequest_Invite{Invite: &runnelv1.InviteNode{PeerAddress: peer}},
	})
}
