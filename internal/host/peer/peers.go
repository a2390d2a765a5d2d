package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"sync/atomic"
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

	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	watcher atomic.Pointer[watcher] // nil until Watch is called
	tunnels atomic.Int32            // that this node relays

	// Every call to or from another node locks mu. Do not close a route while holding it, because that
	// waits for the network.
	mu      sync.Mutex
	links   map[string]*link
	learned map[string]learned
}

// link is this node's way to one peer.
type link struct {
	node      string
	callsIn   atomic.Uint64 // counts the calls and stream messages from the peer
	streamsIn atomic.Int32  // that the peer has open to this node

	// Peers.mu guards the rest.
	direct  *route // nil until it is needed
	relayed *route // takes the calls unless it is nil
	linkHealth
}

// link returns the link to a node. The caller holds p.mu.
func (p *Peers) link(node string) *link {
	l := p.links[node]
	if l == nil {
		l = &link{node: node}
		p.links[node] = l
	}
	return l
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
	p := &Peers{cfg: cfg, links: map[string]*link{}, learned: map[string]learned{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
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

// address returns where a node is, or "".
func (p *Peers) address(node string) string {
	metadata := p.cfg.Address(node)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.learned[node].address(metadata)
}

// Conn returns the connection to a node, which goes through a relay while the direct one is broken. It does
// not wait for the network: calls do, for as long as the first attempt to connect lasts, and fail while the
// node cannot be reached. The caller must not close it, and must ask again for each call or stream.
func (p *Peers) Conn(node string) (*grpc.ClientConn, error) {
	direct, relayed, err := p.routes(node)
	if err != nil {
		return nil, err
	}
	return cmp.Or(relayed, direct).ClientConn, nil
}

func (p *Peers) direct(node string) (*route, error) {
	direct, _, err := p.routes(node)
	return direct, err
}

// routes returns the direct route to a node's current address, and the relayed one or nil.
func (p *Peers) routes(node string) (direct, relayed *route, err error) {
	metadata := p.cfg.Address(node)
	var replaced *route
	p.mu.Lock()
	defer func() {
		p.mu.Unlock()
		if replaced != nil {
			p.closeRoute(replaced)
		}
	}()
	if p.ctx.Err() != nil {
		return nil, nil, errClosed
	}
	addr := p.learned[node].address(metadata)
	if addr == "" {
		return nil, nil, fmt.Errorf("the address of node %s is unknown", node)
	}
	l := p.link(node)
	if l.direct == nil || l.direct.addr != addr {
		if direct, err = p.newRoute(node, addr, "", p.cfg.Dial); err != nil {
			return nil, nil, err
		}
		replaced, l.direct = l.direct, direct
	}
	return l.direct, l.relayed, nil
}

// closeRoute closes a route that is no longer used.
func (p *Peers) closeRoute(r *route) {
	r.sever() // or Close would wait for a silent peer
	if err := r.Close(); err != nil {
		p.cfg.Logger.Debug("cannot close an unused connection", "node", r.to, "address", r.addr, "error", err)
	}
}

// DialAddr connects with whoever is at addr, to join. The caller closes.
func (p *Peers) DialAddr(addr string) (*grpc.ClientConn, error) { return p.dial(addr, "", p.cfg.Dial) }

func (p *Peers) dial(addr, node string, dial dialFunc, opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	c, err := grpc.NewClient("passthrough:///"+addr, append(opts,
		grpc.WithTransportCredentials(p.dialCredentials(node)),
		grpc.WithContextDialer(dial),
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
	)...)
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

// Close closes all connections but those of DialAddr, and ends the tunnels through this node. Watch must
// have returned.
func (p *Peers) Close() error {
	p.mu.Lock()
	p.cancel()
	var routes []*route
	for _, l := range p.links {
		routes = append(routes, l.relayed, l.direct)
	}
	clear(p.links)
	p.mu.Unlock()
	var errs []error
	for _, r := range routes {
		if r == nil {
			continue
		}
		if err := r.Close(); err != nil {
			errs = append(errs, fmt.Errorf("close the connection to node %s: %w", r.to, err))
		}
	}
	return errors.Join(errs...)
}
