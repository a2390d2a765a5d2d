package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/types/known/emptypb"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

const (
	// watchEvery is the watchdog's tick. It counts ticks instead of reading the clock, so that a process
	// that was suspended does not blame its connections.
	watchEvery = 500 * time.Millisecond
	// probeAfter is how long calls may wait on a connection that receives nothing before it is probed.
	probeAfter = 2 * time.Second
	// avoidAfter is how long a probe may take before new calls go to other nodes.
	avoidAfter = time.Second
	// dropAfter is how long a probe may take before the connection is closed, with the default attempt
	// timeout. It grows with that timeout, and by the time that unanswered bytes need at sendRate.
	dropAfter = 3 * time.Second

	// probeMethod needs no credentials. Nodes answer that they do not implement it, which is enough.
	probeMethod = "/grpc.health.v1.Health/Check"
)

var errSilent = errors.New("the node does not respond on this connection")

// A watchdog closes a lane's connection when its packets are lost, so that the calls on it fail and are
// retried through another node. The cluster cannot report such a fault: the node may be healthy and go on
// leading its shards. gRPC's keepalive would take 25 seconds, and servers reject more frequent pings.
//
// A slow call proves nothing, so the watchdog sends a probe that a node answers at once. It keeps the
// connection if no other node is connected. gRPC reconnects, and routing then uses the node again.
type watchdog struct {
	lane *lane // set before the first connection

	calls   atomic.Int64 // in progress, except put streams, which stay open while they are idle
	asked   atomic.Bool  // a call has begun since the last bytes arrived; it may have timed out already
	doubted atomic.Bool  // another connection has gone silent, so this one should be probed too
	avoided atomic.Bool  // a probe is overdue
}

// dialOptions returns the options that let the watchdog see a connection's calls and bytes.
func (w *watchdog) dialOptions(creds credentials.TransportCredentials) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithTransportCredentials(watchedCredentials{creds, w}),
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			w.asked.Store(true)
			w.calls.Add(1)
			defer w.calls.Add(-1)
			return call(ctx, method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			if method == probeMethod || method == runnelv1.RecordService_PutStream_FullMethodName {
				return open(ctx, desc, cc, method, opts...)
			}
			w.asked.Store(true)
			w.calls.Add(1)
			finish := sync.OnceFunc(func() { w.calls.Add(-1) })
			s, err := open(ctx, desc, cc, method, append(slices.Clip(opts), grpc.OnFinish(func(error) { finish() }))...)
			if err != nil {
				finish()
			}
			return s, err
		}),
	}
}

// waiting reports whether any caller expects bytes from the node.
func (w *watchdog) waiting() bool {
	if w.asked.Load() || w.calls.Load() > 0 {
		return true
	}
	w.lane.mu.Lock()
	defer w.lane.mu.Unlock()
	return !w.lane.idle()
}

// watch runs until the connection is closed.
func (w *watchdog) watch(ctx context.Context, conn *watchedConn) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	defer w.avoided.Store(false)
	var quiet, probed time.Duration // how long callers, and the probe, have waited
	for probing := false; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		doubted := w.doubted.Swap(false)
		if conn.heard.Swap(false) {
			quiet, probed, probing = 0, 0, false
			w.avoided.Store(false)
		} else if probing {
			if probed += watchEvery; w.judge(conn, probed) {
				return
			}
		} else if w.waiting() {
			quiet += watchEvery
		}
		if !probing && (doubted || quiet >= probeAfter) {
			probing = true
			if !doubted {
				w.lane.client.routing.queues.requestProbes(w.lane)
			}
			go w.probe(ctx, conn)
		}
	}
}

// probe makes a call whose result does not matter. If it ends for any reason, the connection is not silent.
func (w *watchdog) probe(ctx context.Context, conn *watchedConn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Unlike Invoke, a stream passes no CallHook.
	if s, err := w.lane.conn.NewStream(ctx, &grpc.StreamDesc{}, probeMethod); err == nil && s.SendMsg(&emptypb.Empty{}) == nil {
		_ = s.RecvMsg(&emptypb.Empty{})
	}
	conn.heard.Store(true)
}

// judge acts on a probe that has been unanswered for so long, and reports whether it closed the connection.
func (w *watchdog) judge(conn *watchedConn, probed time.Duration) (dropped bool) {
	if probed < avoidAfter {
		return false
	}
	client, node := w.lane.client, w.lane.node
	first, alternative := !w.avoided.Swap(true), false
	for _, e := range client.routing.all() {
		for _, l := range e.lanes {
			if first && l != w.lane {
				l.watchdog.doubted.Store(true) // one firewall rule often covers several nodes
			}
		}
		if e != node && e.connected() != nil {
			alternative = true
		}
	}
	if !alternative {
		return false
	}
	client.routing.failed(node)
	limit := max(dropAfter, client.cfg.attemptTimeout/10*3) + time.Duration(conn.unanswered.Load())*time.Second/sendRate
	if probed+watchEvery/2 < limit {
		return false
	}
	conn.drop()
	return true
}

// watchedCredentials starts the watchdog for each connection. A dialer could do that too, but would
// replace gRPC's support for proxies, and be replaced by the dialer in WithDialOptions.
type watchedCredentials struct {
	credentials.TransportCredentials
	watchdog *watchdog
}

// ClientHandshake implements credentials.TransportCredentials.
func (c watchedCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secured, info, err := c.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		return nil, nil, err
	}
	open, closed := context.WithCancel(c.watchdog.lane.client.ctx)
	conn := &watchedConn{Conn: secured, raw: raw, watchdog: c.watchdog, closed: closed}
	go c.watchdog.watch(open, conn)
	return conn, info, nil
}

// Clone implements credentials.TransportCredentials.
func (c watchedCredentials) Clone() credentials.TransportCredentials {
	return watchedCredentials{c.TransportCredentials.Clone(), c.watchdog}
}

// watchedConn records a connection's traffic for its watchdog.
type watchedConn struct {
	net.Conn
	raw      net.Conn // below TLS
	watchdog *watchdog
	closed   context.CancelFunc

	heard      atomic.Bool  // bytes have arrived since the last tick
	unanswered atomic.Int64 // bytes written since the last arrived
	dropped    atomic.Bool
}

// Read implements net.Conn.
func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.heard.Store(true)
		c.unanswered.Store(0)
		c.watchdog.asked.Store(false)
	}
	if err != nil && c.dropped.Load() {
		err = errSilent
	}
	return n, err
}

// Write implements net.Conn.
func (c *watchedConn) Write(p []byte) (int, error) {
	c.unanswered.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// Close implements net.Conn.
func (c *watchedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// drop closes the socket without a TLS alert, which could block.
func (c *watchedConn) drop() {
	c.dropped.Store(true)
	_ = c.raw.Close() // gRPC's reader fails either way
}
