package node

import (
	"context"
	"encoding/json"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/peer"
	"github.com/runnel-io/runnel/internal/lib/planted"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// lobby answers nodes that are no members yet.
type lobby struct {
	nodev1.UnimplementedJoinServiceServer
	n *Node
}

func (l lobby) Hello(ctx context.Context, req *nodev1.HelloRequest) (*nodev1.HelloResponse, error) {
	if err := l.n.vet(ctx, req.GetFrom()); err != nil {
		l.n.log.Warn("rejected a handshake from a node", "node", req.GetFrom().GetNode(), "address", req.GetFrom().GetAddress(), "reason", err)
		return nil, wire.Status(err)
	}
	l.n.meet(req.GetFrom())
	resp := &nodev1.HelloResponse{From: l.n.greeting()}
	if b := l.n.open.Load(); b != nil {
		resp.From.Leader = b.MetadataLeader()
	}
	if req.GetFrom().GetCluster() == "" {
		resp.From.Parts, _ = json.Marshal(l.n.partsAnswer()) // plain data
	}
	switch own, other := l.n.known().cluster, req.GetFrom(); {
	case own == "" || other.GetCluster() == "":
	case own == other.GetCluster():
		resp.Known = l.n.peers.Known()
	default: // the answer tells it so
		l.n.log.Warn("handshake from a node of another cluster; check its --join and its data directory",
			"node", other.GetNode(), "address", other.GetAddress(), "its_cluster", other.GetCluster(), "cluster", own)
	}
	return resp, nil
}

// Pledge leaves the founding of a cluster to a node, once.
func (l lobby) Pledge(_ context.Context, req *nodev1.PledgeRequest) (*nodev1.PledgeResponse, error) {
	founder := l.n.partsFounder.Load()
	err := l.n.settle(func(m *membership) error {
		switch {
		case m.cluster != "":
			return stream.Errorf(stream.CodeInvalidArgument, "node %s already belongs to cluster %s", l.n.id, m.cluster)
		case l.n.cfg.Expect == 0:
			return stream.Errorf(stream.CodeInvalidArgument, "node %s was not started with --bootstrap-expect", l.n.id)
		case m.pledged != "" && m.pledged != req.GetNode() && !planted.On(planted.TwoFounders):
			return stream.Errorf(stream.CodeInvalidArgument, "node %s already agreed that node %s bootstraps the cluster; if that node is lost, %s",
				l.n.id, m.pledged, m.afterLostFounder(&l.n.cfg))
		case m.part != "" && (founder == nil || *founder != req.GetNode()):
			return stream.Errorf(stream.CodeUnavailable, "node %s has not found the same parts yet; its --join must list all nodes", l.n.id)
		}
		m.pledged = req.GetNode()
		return nil
	})
	return &nodev1.PledgeResponse{}, wire.Status(err)
}

func (l lobby) Join(ctx context.Context, req *nodev1.JoinRequest) (*nodev1.JoinResponse, error) {
	b := l.n.open.Load()
	if b == nil {
		return nil, wire.Status(stream.Errorf(stream.CodeUnavailable, "node %s is starting", l.n.id))
	}
	var node joinRequest
	if err := json.Unmarshal(req.GetNode(), &node); err != nil {
		return nil, wire.Status(stream.Wrap(stream.CodeInvalidArgument, err, "decode the join request"))
	}
	if name, has := peer.CertName(ctx); has {
		node.CertName = name // whatever it says
	}
	err := l.n.vet(ctx, &nodev1.Greeting{Node: node.ID, Address: node.Peer, Start: node.Start})
	var answer broker.JoinAnswer
	join := func() (err error) {
		answer, err = b.Join(ctx, node.Node)
		return err
	}
	if err == nil && node.WithoutStrictAuth {
		err = l.n.agreement.auth.JoinWithout(ctx, node.ID, join)
	} else if err == nil {
		err = join()
	}
	if err != nil {
		l.n.log.Warn("a node could not join", "node", node.ID, "address", node.Peer, "error", err)
		return nil, wire.Status(err)
	}
	l.n.log.Info("a node has joined", "node", node.ID, "address", node.Peer, "zone", node.Zone)
	body, err := json.Marshal(answer)
	if err != nil {
		return nil, wire.Status(stream.Wrap(stream.CodeInternal, err, "encode the response"))
	}
	return &nodev1.JoinResponse{Answer: body}, nil
}

// Invite tells a node that waits for a cluster where there is one.
func (l lobby) Invite(_ context.Context, req *nodev1.InviteRequest) (*nodev1.InviteResponse, error) {
	if c := l.n.known().cluster; c != "" {
		return nil, wire.Status(stream.Errorf(stream.CodeInUse, "node %s already belongs to cluster %s", l.n.id, c))
	}
	select {
	case l.n.invited <- req.GetAddresses():
		return &nodev1.InviteResponse{}, nil
	default:
		return nil, wire.Status(stream.Errorf(stream.CodeUnavailable, "node %s has already been invited to a cluster", l.n.id))
	}
}
