package node

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// cluster is what operators and clients may ask about the cluster: mostly the
// broker's; that nodes are invited is not.
type cluster struct {
	*broker.Broker

	n *Node
}

// forOperators is nil for a node that is alone.
func (n *Node) forOperators() grpcapi.Cluster {
	if n.peers == nil {
		return nil
	}
	return cluster{n.broker, n}
}

func (c cluster) Topology() (id string, nodes []metadata.Node) {
	return c.n.known().cluster, c.Broker.Topology().Nodes
}

// ClusterStatus adds the settings that "runnel doctor" checks to the broker's status.
func (c cluster) ClusterStatus(ctx context.Context) (broker.ClusterStatus, error) {
	s, err := c.Broker.ClusterStatus(ctx)
	s.Replication = c.Broker.Topology().Replication
	s.StrictAuth, s.PeerTLS = c.n.cfg.Auth == auth.Strict, c.n.cfg.PeerTLS != nil
	return s, err
}

// Invite tells a node that was started without a cluster where this one is. It
// joins when it likes.
func (c cluster) Invite(ctx context.Context, addr string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, greetWait)
	defer cancel()
	conn, err := c.n.peers.DialAddr(addr)
	if err != nil {
		return stream.Errorf(stream.CodeUnavailable, "the node at %s is unreachable: %v", addr, err)
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	lobby := nodev1.NewJoinServiceClient(conn)
	resp, err := lobby.Hello(ctx, &nodev1.HelloRequest{From: c.n.greeting()})
	if err != nil {
		return stream.Errorf(stream.CodeUnavailable, "the node at %s is not responding: %v", addr, wire.FromStatus(err))
	}
	switch other := resp.GetFrom(); other.GetCluster() {
	case c.n.known().cluster:
		return nil // it is here already
	case "":
	default:
		return stream.Errorf(stream.CodeInUse, "node %s at %s belongs to cluster %s; restart it with an empty data directory", other.GetNode(), addr, other.GetCluster())
	}
	_, err = lobby.Invite(ctx, &nodev1.InviteRequest{Addresses: []string{c.n.cfg.Broker.Advertised.Peer}})
	return wire.FromStatus(err)
}
