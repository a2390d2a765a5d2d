package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// ErrClosed is wrapped by the errors of calls on a closed client. Test for it with errors.Is.
var ErrClosed = errors.New("the client is closed")

func closedError() *stream.Error {
	return &stream.Error{Code: stream.CodeUnavailable, Message: "the request was not sent", Err: ErrClosed}
}

// Client is a connection to a Runnel node or cluster. It is safe for concurrent use, and a program
// normally needs only one.
type Client struct {
	cfg     config
	budget  *budget
	routing *routing
	places  iterators
	replays replayQueue

	// Everything that runs in the background ends when ctx does.
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	closed sync.Once
}

// Sizes of messages and of what may be under way unread. A stream's window
// bounds what one stalled reader makes the client keep. It is that of the connection, because one stream
// carries all subscriptions.
const (
	maxSend      = stream.MaxPutBytes + 1<<20
	maxReceive   = 3*stream.MaxReadBytes + 1<<20
	streamWindow = connWindow
	connWindow   = 4 << 20
	socketBuffer = 64 << 10
)

// New returns a client for the cluster at addr, which is one host:port or several separated by
// commas. An empty addr means DefaultAddr. The client discovers the other nodes from any one that
// is running; list several so that it can start while a node is down.
//
// New does not connect. The client connects on the first call and reconnects automatically.
func New(addr string, opts ...Option) (*Client, error) {
	addr = cmp.Or(addr, DefaultAddr)
	c, err := newClient(opts)
	if err != nil {
		return nil, err
	}
	var seeds []*endpoint
	addrs := strings.Split(strings.ReplaceAll(addr, " ", ""), ",")
	slices.Sort(addrs)
	for _, one := range slices.Compact(addrs) {
		e, err := newEndpoint(c, one, "")
		if err != nil {
			for _, s := range seeds {
				err = errors.Join(err, s.close())
			}
			return nil, err
		}
		seeds = append(seeds, e)
	}
	rand.Shuffle(len(seeds), func(i, j int) { seeds[i], seeds[j] = seeds[j], seeds[i] })
	c.routing = newRouting(c, seeds, !c.cfg.given)
	return c, nil
}

// Over returns a client that uses an existing gRPC connection. The connection must use wire.Codec,
// and the caller must close it after closing the client. WithTLS, WithKey, WithConnections and
// WithDialOptions have no effect on it; to sign calls, dial with Signer.
func Over(conn grpc.ClientConnInterface, opts ...Option) (*Client, error) {
	c, err := newClient(opts)
	if err != nil {
		return nil, err
	}
	if len(c.cfg.hooks) > 0 {
		conn = hookedConn{conn, c.cfg.hooks}
	}
	e := &endpoint{}
	e.lanes = []*lane{newLane(c, e, conn)}
	c.routing = newRouting(c, []*endpoint{e}, false)
	return c, nil
}

func newClient(opts []Option) (*Client, error) {
	cfg := defaults()
	for _, o := range opts {
		o(&cfg)
	}
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("client options: %w", err)
	}
	c := &Client{cfg: cfg, budget: newBudget(cfg.retry.Budget), replays: replayQueue{slots: make(chan struct{}, maxReplayReads)}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

func (c *config) dialOptions(w *watchdog) []grpc.DialOption {
	creds := insecure.NewCredentials()
	if c.tls != nil {
		creds = credentials.NewTLS(c.tls)
	}
	own := []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(c.hooks.unary),
		grpc.WithDefaultCallOptions(
			grpc.ForceCodecV2(wire.Codec()),
			grpc.MaxCallSendMsgSize(maxSend),
			grpc.MaxCallRecvMsgSize(maxReceive),
		),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(connWindow),
		grpc.WithReadBufferSize(socketBuffer),
		grpc.WithWriteBufferSize(socketBuffer),
		experimental.WithBufferPool(bufpool.Pool{}),
		grpc.WithDisableRetry(),         // the client retries by itself and knows more
		grpc.WithDisableServiceConfig(), // which costs a question to a name server, and ten seconds where none answers
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 3 * time.Second,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 20 * time.Second, Timeout: 5 * time.Second}),
	}
	if c.key != nil {
		own = append(own, grpc.WithPerRPCCredentials(c.key))
	}
	return slices.Concat(own, w.dialOptions(creds), c.dial)
}

// Close cancels all calls and subscriptions and waits for background goroutines to exit. Puts that
// were sent but not yet acknowledged fail with stream.CodeUnknownOutcome.
func (c *Client) Close() (err error) {
	c.closed.Do(func() {
		c.cancel()
		c.routing.stop()
		c.wg.Wait()
		err = c.routing.close()
	})
	return err
}
