package runnelsource

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/bufpool"
	"github.com/runnel-io/runnel/internal/lib/retry"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	searchTimeout = 5 * time.Second
	// headStart is how long the given addresses have before the advertised ones are tried too.
	headStart = 500 * time.Millisecond
	// searchPause is how long the error of a search answers for further ones.
	searchPause        = 250 * time.Millisecond
	credentialsTimeout = 3 * time.Second

	maxNodes        = 64
	maxAddressBytes = 300
	maxMessageBytes = 20 << 20
	// window never limits a call. Credits do, so gRPC buffers only what the Budget has granted.
	window = maxCredit
)

var errClosed = stream.Errorf(stream.CodeUnavailable, "the connection to the source has been closed")

// nodes chooses the node of the source that gets all calls, and another when that one fails. The node
// forwards reads to the leaders, so one reachable address is enough. It is safe for concurrent use.
type nodes struct {
	cfg      Config
	current  atomic.Pointer[node] // nil after a failure
	unsigned atomic.Bool          // the source needs no signatures

	searching chan struct{} // a lock, which also guards the next two fields
	searchErr error
	searchEnd time.Time

	mu     sync.Mutex
	target Target
	known  map[route]*node // nil once closed
}

// route is an address and, if it is an advertised one, the cluster that must be there. Many clusters
// advertise localhost.
type route struct{ address, cluster string }

type node struct {
	rpc
	route
	conn *grpc.ClientConn
	all  *nodes
}

func newNodes(cfg Config, t Target) *nodes {
	return &nodes{cfg: cfg, target: t, searching: make(chan struct{}, 1), known: map[route]*node{}}
}

func (ns *nodes) close() {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	for _, n := range ns.known {
		_ = n.conn.Close() // fails only if it is closed already
	}
	ns.known = nil
}

func (ns *nodes) pick(ctx context.Context) (*node, error) {
	if n := ns.current.Load(); n != nil {
		return n, nil
	}
	began := time.Now()
	select {
	case ns.searching <- struct{}{}:
		defer func() { <-ns.searching }()
	case <-ctx.Done():
		return nil, wire.FromStatus(ctx.Err())
	}
	if n := ns.current.Load(); n != nil {
		return n, nil
	}
	if ns.searchErr != nil && began.Before(ns.searchEnd.Add(searchPause)) {
		return nil, ns.searchErr
	}
	n, err := ns.search(ctx)
	if ctx.Err() == nil {
		ns.searchErr, ns.searchEnd = err, time.Now()
	}
	ns.current.Store(n)
	return n, err
}

// search returns the first node that responds and is in touch with its cluster.
func (ns *nodes) search(ctx context.Context) (*node, error) {
	candidates, region, err := ns.candidates()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var found atomic.Pointer[node]
	var calls sync.WaitGroup
	errs := make([]error, len(candidates))
	for i, n := range candidates {
		calls.Go(supervise.Func(ctx, func() {
			if n.cluster != "" && !retry.Sleep(ctx, headStart) {
				return
			}
			resp, err := n.Identify(ctx, &mirrorv1.IdentifyRequest{Region: region})
			if err != nil {
				errs[i] = n.translate(err)
			} else if found.CompareAndSwap(nil, n) {
				ns.learn(resp)
				cancel()
			}
		}))
	}
	calls.Wait()
	if n := found.Load(); n != nil {
		return n, nil
	}
	return nil, cmp.Or(append(errs, errClosed)...)
}

// candidates returns a node for each address, the given ones first, and closes the nodes of former addresses.
func (ns *nodes) candidates() (all []*node, region string, err error) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if ns.known == nil {
		return nil, "", errClosed
	}
	for _, address := range slices.Concat(ns.target.Addresses, ns.target.Nodes) {
		r := route{address: address}
		if !slices.Contains(ns.target.Addresses, address) {
			r.cluster = ns.target.Cluster
		}
		n := ns.known[r]
		if n == nil {
			if n, err = ns.newNode(r); err != nil {
				return nil, "", stream.Errorf(stream.CodeValidation, "invalid source address %q: %v", address, err)
			}
			ns.known[r] = n
		}
		if !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	for r, n := range ns.known {
		if !slices.Contains(all, n) {
			_ = n.conn.Close()
			delete(ns.known, r)
		}
	}
	return all, ns.target.Region, nil
}

// learn notes the source's nodes, and returns the target with them.
func (ns *nodes) learn(resp *mirrorv1.IdentifyResponse) Target {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.unsigned.Store(!resp.GetStrict())
	if id, err := hex.DecodeString(resp.GetCluster()); err == nil && len(id) == 16 {
		valid := slices.DeleteFunc(resp.GetNodes(), func(address string) bool { return !validAddress(address) })
		ns.target.Cluster, ns.target.Nodes = resp.GetCluster(), slices.Clone(valid[:min(len(valid), maxNodes)])
	}
	return ns.target
}

// failed translates the error of a call. If another node may do better, the next call searches for one.
func (ns *nodes) failed(ctx context.Context, n *node, err error) error {
	err = n.translate(err)
	if code := stream.CodeOf(err); ctx.Err() == nil && (code == stream.CodeUnavailable || code == stream.CodeAccessDenied && ns.unsigned.Load()) {
		ns.current.CompareAndSwap(n, nil)
	}
	return err
}

// translate returns the error of a call with one of the codes that Source documents.
func (n *node) translate(err error) error {
	if text := err.Error(); strings.Contains(text, "unexpected HTTP status") || strings.Contains(text, "HTTP/1.1 header") {
		// This may also be a load balancer without a healthy node.
		return stream.Errorf(stream.CodeUnavailable, "the server at %s responds with HTTP, not gRPC; if it is an AWS endpoint, write http:// or https:// before it", n.address)
	}
	if status.Code(err) == codes.Unimplemented {
		return stream.Errorf(stream.CodeUnavailable,
			"the server at %s is not a Runnel with mirrors; for an older release, use its AWS endpoint as the source", n.address)
	}
	e, _ := errors.AsType[*stream.Error](wire.FromStatus(err))
	code, message := e.Code, e.Message
	switch code {
	case stream.CodeNotFound, stream.CodeInUse, stream.CodeValidation, stream.CodeFenced:
	case stream.CodeAccessDenied:
		if n != n.all.current.Load() { // a search, perhaps after the source has restarted with strict auth
			n.all.unsigned.Store(false)
		}
	case stream.CodeForgotten:
		// Release 0.3.0 adds advice that would make all streams of the mirror writable on both sides.
		message, _, _ = strings.Cut(message, "; promote the copy with --force")
		code = stream.CodeInvalidArgument
	default:
		code = stream.CodeUnavailable
	}
	return stream.Errorf(code, "source %s: %.1000s", n.address, message)
}

func (ns *nodes) newNode(r route) (n *node, err error) {
	transport := insecure.NewCredentials()
	if ns.target.TLS {
		transport = credentials.NewTLS(ns.cfg.TLS)
	}
	n = &node{route: r, all: ns}
	n.conn, err = grpc.NewClient("passthrough:///"+r.address,
		grpc.WithContextDialer(ns.cfg.Dial),
		grpc.WithTransportCredentials(transport),
		grpc.WithPerRPCCredentials(n),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes), grpc.ForceCodecV2(pageCodec{wire.Codec()})),
		grpc.WithInitialWindowSize(window),
		grpc.WithInitialConnWindowSize(4*window),
		grpc.WithReadBufferSize(128<<10),
		experimental.WithBufferPool(bufpool.Pool{}),
		grpc.WithDisableServiceConfig(),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 2 * time.Second},
			MinConnectTimeout: searchTimeout,
		}),
		// Servers reject pings that are less than 10 s apart.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 11 * time.Second, Timeout: 5 * time.Second}),
	)
	n.rpc = rpc{mirrorv1.NewSourceServiceClient(n.conn), mirrorv1.NewPromotionServiceClient(n.conn)}
	return n, err
}

// RequireTransportSecurity implements credentials.PerRPCCredentials. The signer decides that for each call.
func (*node) RequireTransportSecurity() bool { return false }

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (n *node) GetRequestMetadata(ctx context.Context, uri ...string) (map[string]string, error) {
	headers := map[string]string{}
	if n.cluster != "" {
		headers[wire.MeantFor] = n.cluster
	}
	if n.all.cfg.Credentials == nil || n.all.unsigned.Load() {
		return headers, nil // looking for credentials that do not exist can take seconds
	}
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	key, err := n.all.cfg.Credentials.Retrieve(ctx)
	if err != nil {
		return headers, nil // a source that needs a signature says so
	}
	signature, err := client.Signer(key.AccessKeyID, key.SecretAccessKey, key.SessionToken).GetRequestMetadata(ctx, uri...)
	maps.Copy(headers, signature)
	return headers, err
}
