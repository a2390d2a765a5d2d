package grpcapi

import (
	"context"
	"net"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Cluster is what ClusterService needs.
type Cluster interface {
	// Topology is the cluster's identity and its nodes, as far as this one knows.
	Topology() (id string, nodes []metadata.Node)
	// Route tells for each open shard of a stream, in the order of their ranges, which
	// node leads it; "" if that is not known.
	Route(ctx context.Context, name string) (shards []*metadata.Shard, leaders []string)
	ClusterStatus(ctx context.Context) (broker.ClusterStatus, error)
	Change(ctx context.Context, c broker.Change) error
	// Invite tells the node at a peer address, which waits for a cluster, of this one.
	Invite(ctx context.Context, addr string) error
}

// RegisterCluster serves the cluster on s. A node that runs alone has nil, and
// says so.
func RegisterCluster(s grpc.ServiceRegistrar, c Cluster) {
	runnelv1.RegisterClusterServiceServer(s, &clusterService{cluster: c})
}

// RegisterStandalone serves ClusterService for a standalone node, whose only change is to raise its
// format version.
func RegisterStandalone(s grpc.ServiceRegistrar, finalize func(ctx context.Context, version uint32) error) {
	runnelv1.RegisterClusterServiceServer(s, &clusterService{finalize: finalize})
}

// clusterService is runnel.v1.ClusterService.
type clusterService struct {
	runnelv1.UnimplementedClusterServiceServer
	cluster  Cluster                             // nil: the node runs alone
	finalize func(context.Context, uint32) error // set only by RegisterStandalone
}

var errAlone = stream.Errorf(stream.CodeInvalidArgument, "this is a standalone node; start cluster nodes with \"runnel server\"")

func (s *clusterService) GetTopology(ctx context.Context, req *runnelv1.GetTopologyRequest) (*runnelv1.GetTopologyResponse, error) {
	if s.cluster == nil {
		return nil, wire.Status(errAlone)
	}
	if n := len(req.GetStreams()); n > maxMaps {
		return nil, wire.Status(stream.Errorf(stream.CodeValidation, "the request names %d streams; the limit is %d", n, maxMaps))
	}
	id, nodes := s.cluster.Topology()
	resp := &runnelv1.GetTopologyResponse{ClusterId: id}
	for i := range nodes {
		if nodes[i].State != metadata.NodeRemoved {
			resp.Nodes = append(resp.Nodes, nodeMessage(&nodes[i]))
		}
	}
	for _, name := range req.GetStreams() {
		if shards, leaders := s.cluster.Route(ctx, name); len(shards) > 0 {
			resp.Maps = append(resp.Maps, mapMessage(name, shards, leaders, resp.GetNodes()))
		}
	}
	return resp, nil
}

// maxMaps is of how many streams one call tells.
const maxMaps = 100

func mapMessage(name string, shards []*metadata.Shard, leaders []string, nodes []*runnelv1.ClusterNode) *runnelv1.ShardMap {
	places := map[string]uint32{}
	for i, n := range nodes {
		places[n.GetId()] = uint32(i) + 1
	}
	m := &runnelv1.ShardMap{
		Stream: name, StartsHi: make([]uint64, len(shards)), StartsLo: make([]uint64, len(shards)), Leaders: make([]uint32, len(shards)),
		Shards: make([]uint32, len(shards)),
	}
	for i, sh := range shards {
		m.StartsHi[i], m.StartsLo[i], m.Leaders[i], m.Shards[i] = sh.Range.Start.Hi, sh.Range.Start.Lo, places[leaders[i]], sh.ID.Index
	}
	return m
}

func (s *clusterService) GetClusterStatus(ctx context.Context, _ *runnelv1.GetClusterStatusRequest) (*runnelv1.GetClusterStatusResponse, error) {
	if s.cluster == nil {
		return nil, wire.Status(errAlone)
	}
	st, err := s.cluster.ClusterStatus(ctx)
	if err != nil {
		return nil, wire.Status(err)
	}
	return statusMessage(&st), nil
}

func (s *clusterService) ChangeCluster(ctx context.Context, req *runnelv1.ChangeClusterRequest) (*runnelv1.ChangeClusterResponse, error) {
	if to := req.GetFinalize(); to != nil && s.finalize != nil {
		return &runnelv1.ChangeClusterResponse{}, wire.Status(s.finalize(ctx, to.GetVersion()))
	}
	if s.cluster == nil {
		return nil, wire.Status(errAlone)
	}
	var err error
	if invite := req.GetInvite(); invite != nil {
		err = s.invite(ctx, invite.GetPeerAddress())
	} else {
		err = s.change(ctx, req)
	}
	return &runnelv1.ChangeClusterResponse{}, wire.Status(err)
}

func (s *clusterService) invite(ctx context.Context, addr string) error {
	if _, port, err := net.SplitHostPort(addr); err != nil || port == "" || len(addr) > maxAddress {
		return stream.Errorf(stream.CodeValidation, "invalid address %q: use the node's --peer address, as host:port", addr)
	}
	return s.cluster.Invite(ctx, addr)
}

func (s *clusterService) change(ctx context.Context, req *runnelv1.ChangeClusterRequest) error {
	c, needsNode := changeOf(req)
	if c.Op == "" {
		return stream.Errorf(stream.CodeValidation, "the request specifies no change, or a type of change that this node does not support")
	}
	err := error(nil)
	if needsNode {
		err = checkText("node id", c.Node, maxNodeID)
	}
	if err == nil && c.With != "" {
		err = checkText("node id", c.With, maxNodeID)
	}
	if err != nil {
		return err
	}
	return s.cluster.Change(ctx, c)
}

const (
	maxNodeID  = 16
	maxAddress = 512
)

func changeOf(req *runnelv1.ChangeClusterRequest) (c broker.Change, needsNode bool) {
	switch m := req.GetChange().(type) {
	case *runnelv1.ChangeClusterRequest_Drain:
		return broker.Change{Op: broker.ChangeDrain, Node: m.Drain.GetNode()}, true
	case *runnelv1.ChangeClusterRequest_Activate:
		return broker.Change{Op: broker.ChangeActivate, Node: m.Activate.GetNode()}, true
	case *runnelv1.ChangeClusterRequest_Remove:
		return broker.Change{Op: broker.ChangeRemove, Node: m.Remove.GetNode()}, true
	case *runnelv1.ChangeClusterRequest_Replace:
		return broker.Change{Op: broker.ChangeReplace, Node: m.Replace.GetNode(), With: m.Replace.GetWith()}, true
	case *runnelv1.ChangeClusterRequest_Balance:
		return broker.Change{Op: broker.ChangeBalance}, false
	case *runnelv1.ChangeClusterRequest_Transfer:
		return broker.Change{Op: broker.ChangeTransfer, Group: m.Transfer.GetGroup(), Node: m.Transfer.GetNode()}, true
	case *runnelv1.ChangeClusterRequest_Rebuild:
		return broker.Change{Op: broker.ChangeRebuild, Group: m.Rebuild.GetGroup(), Node: m.Rebuild.GetNode()}, true
	case *runnelv1.ChangeClusterRequest_Finalize:
		return broker.Change{Op: broker.ChangeFinalize, Version: m.Finalize.GetVersion()}, false
	}
	return c, false
}

func nodeMessage(n *metadata.Node) *runnelv1.ClusterNode {
	return &runnelv1.ClusterNode{
		Id: n.ID, State: nodeStates[n.State], Zone: n.Zone, PeerAddress: n.Peer, HttpAddress: n.HTTP, GrpcAddress: n.GRPC,
		AdminAddress: n.Admin, JoinedMs: n.JoinedMs, Supports: n.Supports,
	}
}

var nodeStates = map[metadata.NodeState]runnelv1.NodeState{
	metadata.NodeActive:   runnelv1.NodeState_NODE_STATE_ACTIVE,
	metadata.NodeDraining: runnelv1.NodeState_NODE_STATE_DRAINING,
	metadata.NodeRemoved:  runnelv1.NodeState_NODE_STATE_REMOVED,
}

func statusMessage(s *broker.ClusterStatus) *runnelv1.GetClusterStatusResponse {
	resp := &runnelv1.GetClusterStatusResponse{
		ClusterId: s.Cluster, ToldBy: s.By, Leader: s.Leader, Stale: s.Stale, Formed: s.Formed, Version: s.Version,
		ExpectedNodes: s.Expect, Todo: s.Todo, Replication: s.Replication, StrictAuth: s.StrictAuth, PeerTls: s.PeerTLS,
	}
	for i := range s.Nodes {
		resp.Nodes = append(resp.Nodes, memberMessage(&s.Nodes[i]))
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		m := &runnelv1.GroupStatus{Id: g.ID, WantedNodes: g.Want, Leader: g.Leader, LastIndex: g.Last, Shards: clamp(g.Shards)}
		for _, x := range g.Members {
			m.Members = append(m.Members, &runnelv1.GroupMember{Node: x.Node, Voter: x.Voter})
		}
		resp.Groups = append(resp.Groups, m)
	}
	return resp
}

func memberMessage(n *broker.MemberStatus) *runnelv1.NodeStatus {
	m := &runnelv1.NodeStatus{
		Node: nodeMessage(&n.Node), Reached: n.Reached, LostForMs: n.LostFor.Milliseconds(), ClockSkewMs: n.SkewMs,
		NotReady: n.Status.Ready, StartedMs: n.Status.StartedMs,
	}
	for _, g := range n.Status.Groups {
		m.Replicas = append(m.Replicas, &runnelv1.ReplicaStatus{
			Group: g.ID, State: g.State, Leader: g.Leader, Term: g.Term, FirstIndex: g.First, LastIndex: g.Last,
			AppliedIndex: g.Applied, Quarantined: g.Quarantined,
		})
	}
	return m
}
