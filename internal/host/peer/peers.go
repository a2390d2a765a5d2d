package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
)

// Config is what Peers need to know. Its functions are called for every
// connection or call: they must be quick and must not call Peers.
type Config struct {
	// Node is this node's id.
	Node string
	// Cluster is the id of the cluster, "" before it is known. Until then only
	// JoinService is answered.
	Cluster func() string
	// TLS is nil if nodes talk in the clear.
	TLS *TLS
	// Member tells whether a node may call us, and the common name that its
	// certificate must have; "" is any. A node that has just joined has no metadata
	// to know members by: it must let those in that bring them.
	Member func(node string) (certName string, ok bool)
	// Start tells this process from others that call themselves the same node, and
	// Outdated whether one that calls has been replaced by a newer. nil: never.
	Start    uint64
	Outdated func(node string, start uint64) bool
	// Address is where a node is by the metadata, "" if that does not say.
	Address func(node string) string
	// Logger may be nil.
	Logger *slog.Logger
	// Dial is nil for TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

const (
	// A dead peer is given up after silence and patience. Clients ask half as
	// often, because gRPC wants it so; but patience also bounds how long the kernel
	// waits until what was sent is acknowledged.
	silence  = 5 * time.Second
	patience = 5 * time.Second
	// redial bounds how long after its start a peer may go unnoticed, dialTime how
	// long one attempt lasts.
	redial   = time.Second
	dialTime = 2 * time.Second

	maxMessage   = 16 << 20
	streamWindow = 4 << 20
	connWindow   = 16 << 20
	socketBuffer = 128 << 10
)

var errClosed = errors.New("the node is shutting down and has closed its connections")

// Peers are the connections of one node.
type Peers struct {
	cfg   Config
	certs *certificates // nil without TLS
	notes notes

	mu      sync.Mutex
	closed  bool
	conns   map[string]connection
	learned map[string]learned
}

type connection struct {
	*grpc.ClientConn
	addr string
}

// learned is an address that a node gave itself, and what the metadata said at
// that time: when they say something else, they are newer.
type learned struct{ addr, before string }

// New reads the certificates. It connects with nobody yet.
func New(cfg Config) (*Peers, error) {
	switch {
	case cfg.Node == "":
		return nil, errors.New("peer: Node is empty")
	case cfg.Cluster == nil || cfg.Member == nil || cfg.Address == nil:
		return nil, errors.New("peer: Cluster, Member and Address are required")
	}
	if cfg.Outdated == nil {
		cfg.Outdated = func(string, uint64) bool { return false }
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Dial == nil {
		d := &net.Dialer{Timeout: dialTime}
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	p := &Peers{cfg: cfg, conns: map[string]connection{}, learned: map[string]learned{}}
	p.notes = notes{log: cfg.Logger, now: time.Now, last: map[string]time.Time{}}
	if cfg.TLS != nil {
		var err error
		if p.certs, err = loadCertificates(*cfg.TLS, cfg.Logger); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Learn tells where a node is. It holds until the metadata say something new.
func (p *Peers) Learn(node, addr string) {
	before := p.cfg.Address(node)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.learned[node] = learned{addr: addr, before: before}
}

// Known are the addresses that were learned and still hold.
func (p *Peers) Known() map[string]string {
	p.mu.Lock()
	all := maps.Clone(p.learned)
	p.mu.Unlock()
	known := make(map[string]string, len(all))
	for node, l := range all {
		known[node] = l.address(p.cfg.Address(node))
	}
	return known
}

// address is the newer one of what was learned and what the metadata say.
func (l learned) address(metadata string) string {
	if l.addr == "" || metadata != l.before && metadata != "" {
		return metadata
	}
	return l.addr
}

// Conn is the connection to a node. It does not wait for the network: calls do,
// as long as the first attempt to connect lasts, and fail while the node can not
// be reached. It must not be closed.
func (p *Peers) Conn(node string) (*grpc.ClientConn, error) {
	metadata := p.cfg.Address(node)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errClosed
	}
	addr := p.learned[node].address(metadata)
	if addr == "" {
		return nil, fmt.Errorf("the address of node %s is unknown", node)
	}
	old, ok := p.conns[node]
	if ok && old.addr == addr {
		return old.ClientConn, nil
	}
	c, err := p.dial(addr, node)
	if err != nil {
		return nil, err
	}
	if ok {
		if err := old.Close(); err != nil {
			p.cfg.Logger.Debug("close the connection to an old address", "node", node, "address", old.addr, "error", err)
		}
	}
	p.conns[node] = connection{ClientConn: c, addr: addr}
	return c, nil
}

// DialAddr connects with whoever is at addr, to join. The caller closes.
func (p *Peers) DialAddr(addr string) (*grpc.ClientConn, error) { return p.dial(addr, "") }

func (p *Peers) dial(addr, node string) (*grpc.ClientConn, error) {
	c, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(p.dialCredentials(node)),
		grpc.WithContextDialer(p.cfg.Dial),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(),
		grpc.WithIdleTimeout(0),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: redial},
			MinConnectTimeout: dialTime,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 2 * silence, Timeout: patience, PermitWithoutStream: true}),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(connWindow),
		grpc.WithReadBufferSize(socketBuffer),
		grpc.WithWriteBufferSize(socketBuffer),
		experimental.WithBufferPool(bufpool.Pool{}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
		grpc.WithChainUnaryInterceptor(p.introduceCall(node)),
		grpc.WithChainStreamInterceptor(p.introduceStream(node)),
	)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	return c, nil
}

// ServerOptions are those of the listener for other nodes.
func (p *Peers) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.Creds(p.serverCredentials()),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: silence, Timeout: patience}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: silence / 2, PermitWithoutStream: true}),
		grpc.ConnectionTimeout(2 * dialTime),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.MaxSendMsgSize(maxMessage),
		grpc.InitialWindowSize(streamWindow),
		grpc.InitialConnWindowSize(connWindow),
		grpc.ReadBufferSize(socketBuffer),
		grpc.WriteBufferSize(socketBuffer),
		experimental.BufferPool(bufpool.Pool{}),
		grpc.ChainUnaryInterceptor(p.admitCall),
		grpc.ChainStreamInterceptor(p.admitStream),
	}
}

// Close closes all connections but those of DialAddr.
func (p *Peers) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	var errs []error
	for node, c := range p.conns {
		if err := c.Close(); err != nil {
			errs = append(errs, fmt.Errorf("close the connection to node %s: %w", node, err))
		}
	}
	clear(p.conns)
	return errors.Join(errs...)
}
