package node

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/api/nodeapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/host/peer"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/transport"
	"github.com/runnel-io/runnel/stream"
)

// openPeers begins to answer other nodes: at first only who this is.
func (n *Node) openPeers(context.Context) (err error) {
	if n.cfg.Peer == nil {
		return nil
	}
	if n.member, err = loadMembership(n.store); err != nil {
		return err
	}
	if n.start, err = nextStart(n.store); err != nil {
		return err
	}
	n.peers, err = peer.New(peer.Config{
		Node: n.id, Cluster: func() string { return n.known().cluster }, TLS: n.cfg.PeerTLS,
		Member: n.isMember, Address: n.addressOf, Start: n.start, Outdated: n.outdated, Logger: n.log.With("part", "peer"),
		Dial: n.cfg.Dial,
	})
	if err != nil {
		return err
	}
	n.observeLinks()
	n.forward = nodeapi.NewPeers(n.conn)
	n.raft = transport.New(transport.Config{
		Node: n.id, Conn: n.conn, Spool: n.spool, Offer: n.offer,
		Logger: n.log.With("part", "transport"), SnapshotBytesPerSecond: n.cfg.SnapshotBytesPerSecond,
	})
	s := n.servers
	s.peer = grpc.NewServer(append(n.peers.ServerOptions(), grpc.ForceServerCodecV2(transport.Codec(wire.Codec())))...)
	nodev1.RegisterJoinServiceServer(s.peer, lobby{n: n})
	n.raft.Register(s.peer)
	n.peers.Register(s.peer)
	nodeapi.Register(s.peer, late{n})
	nodeapi.RegisterPolls(s.peer, late{n}, s.stopping)
	grpcapi.RegisterPuts(s.peer, late{n}, grpcapi.Config{Stopping: s.stopping, Trace: n.cfg.Trace.Joining(), Memory: n.memory})
	s.run(n, "peer", func() error { return s.peer.Serve(n.cfg.Peer) })
	return nil
}

func (n *Node) conn(node string) (grpc.ClientConnInterface, error) { return n.peers.Conn(node) }

// transport is nil for a node that is alone: an interface that holds none.
func (n *Node) transport() raftlog.Transport {
	if n.raft == nil {
		return nil
	}
	return n.raft
}

// isMember tells whether a node may call. Before this node has the metadata it
// takes every node that knows the cluster's identity.
func (n *Node) isMember(node string) (certName string, ok bool) {
	b := n.open.Load()
	if b == nil {
		return "", true
	}
	t := b.Topology()
	m, ok := t.Node(node)
	if _, joined := t.Node(n.id); !ok && !joined {
		return "", true // the metadata predates this node, and so perhaps the leader that is sending the rest
	}
	return m.CertName, ok && m.State != metadata.NodeRemoved
}

// outdated tells whether a process that calls itself some node is not its newest.
func (n *Node) outdated(node string, start uint64) bool {
	m, ok := n.nodeOf(node)
	return ok && m.Outdates(start)
}

// nodeOf is what the metadata say of a node, if they are open.
func (n *Node) nodeOf(node string) (metadata.Node, bool) {
	if b := n.open.Load(); b != nil {
		return b.Topology().Node(node)
	}
	return metadata.Node{}, false
}

func (n *Node) addressOf(node string) string {
	m, _ := n.nodeOf(node)
	return m.Peer
}

// whereIs is where a node was last heard of, "" if it never was.
func (n *Node) whereIs(node string) string {
	if addr, ok := n.peers.Known()[node]; ok {
		return addr
	}
	return n.addressOf(node)
}

// asMember is this node as it asks to be taken.
func (n *Node) asMember() metadata.Node {
	a := n.cfg.Broker.Advertised
	supports := n.cfg.Broker.Supports
	if supports == 0 {
		supports = metadata.ProgramVersion
	}
	return metadata.Node{
		ID: n.id, Zone: n.cfg.Broker.Zone, Peer: a.Peer, HTTP: a.HTTP, GRPC: a.GRPC, Admin: a.Admin,
		CertName: n.cfg.Broker.CertName, Supports: supports, Start: n.start,
	}
}

// spool takes a snapshot that another node sends.
func (n *Node) spool(ctx context.Context, group uint32, data io.Reader) (io.ReadCloser, error) {
	if n.open.Load() == nil {
		return nil, errors.New("the node is starting")
	}
	return n.host.Spool(ctx, group, data)
}

// offer tells what the sender of a snapshot may leave out.
func (n *Node) offer(group uint32) []byte {
	if n.open.Load() == nil {
		return nil
	}
	return n.host.Offer(group)
}

// stepDownTime bounds how long a node that stops tries to hand over what it leads.
const stepDownTime = 5 * time.Second

func (n *Node) stepDown(ctx context.Context, b *broker.Broker) {
	ctx, cancel := context.WithTimeout(ctx, stepDownTime)
	defer cancel()
	if err := b.StepDown(ctx); err != nil {
		n.log.Warn("cannot transfer leadership of all groups", "error", err)
	}
}

// closePeers ends the connections, when nothing uses them any more.
func (n *Node) closePeers(ctx context.Context) error {
	if n.stop != nil {
		n.stop()
		n.beside.Wait()
	}
	var errs []error
	if n.raft != nil {
		errs = append(errs, wrap("close the transport", n.raft.Close()))
	}
	if n.forward != nil {
		errs = append(errs, wrap("close the broker connections", n.forward.Close()))
	}
	if n.peers != nil {
		errs = append(errs, wrap("close the connections", n.peers.Close()))
	}
	if n.servers.peer != nil {
		n.servers.stopPeer(ctx) // last: its streams end with the connections
	}
	return errors.Join(errs...)
}

// late is what other nodes may call: the broker, once it is open.
type late struct{ n *Node }

func (l late) local() (broker.Local, error) {
	b := l.n.open.Load()
	if b == nil {
		return broker.Local{}, stream.Errorf(stream.CodeUnavailable, "node %s is starting", l.n.id)
	}
	return b.Local(), nil
}

func (l late) Call(ctx context.Context, method string, request []byte) ([]byte, error) {
	b, err := l.local()
	if err != nil {
		return nil, err
	}
	return b.Call(ctx, method, request)
}

func (l late) Read(ctx context.Context, req broker.ReadRequest) (broker.Part, error) {
	b, err := l.local()
	if err != nil {
		return broker.Part{}, err
	}
	return b.Read(ctx, req)
}

func (l late) Put(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error) {
	b, err := l.local()
	if err != nil {
		return nil, err
	}
	return b.Put(ctx, name, records)
}

func (l late) PutOnce(ctx context.Context, name string, once stream.Once, records []broker.PutRecord) ([]broker.PutResult, error) {
	b, err := l.local()
	if err != nil {
		return nil, err
	}
	return b.PutOnce(ctx, name, once, records)
}
