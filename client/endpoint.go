package client

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// An endpoint is a node that the client can call, by the address it has for clients.
type endpoint struct {
	addr  string
	lanes []*lane // one a connection
	own   []*grpc.ClientConn
	turn  atomic.Uint32

	putBytes atomic.Uint64 // of all single Puts; selects their lane

	subscriptions subscriptionCounts

	cluster string      // that the node was said to belong to; "" for an address of the user's
	strange atomic.Bool // it does not

	failedRead atomic.Int64 // when it last did, in nanoseconds since 1970
}

// newEndpoint connects with nobody yet.
func newEndpoint(c *Client, addr, cluster string) (*endpoint, error) {
	e := &endpoint{addr: addr, cluster: cluster}
	for range c.cfg.connections {
		l := newLane(c, e, nil)
		opts := c.cfg.dialOptions(&l.watchdog)
		if cluster != "" {
			opts = append(opts, meantFor(cluster)...)
		}
		conn, err := grpc.NewClient(addr, opts...)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("address %q: %w", addr, err), e.close())
		}
		l.conn = conn
		e.own = append(e.own, conn)
		e.lanes = append(e.lanes, l)
	}
	return e, nil
}

// meantFor has every call say which cluster it is for. Behind an address that a node
// has told there may be another one: many are called localhost.
func meantFor(cluster string) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			return call(metadata.AppendToOutgoingContext(ctx, wire.MeantFor, cluster), method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			return open(metadata.AppendToOutgoingContext(ctx, wire.MeantFor, cluster), desc, cc, method, opts...)
		}),
	}
}

// next chooses the lane of a call, in turn.
func (e *endpoint) next() *lane {
	if len(e.lanes) == 1 {
		return e.lanes[0]
	}
	return e.lanes[e.turn.Add(1)%uint32(len(e.lanes))]
}

// connected is next if that has a connection now, else nil; then it begins to make one.
func (e *endpoint) connected() *lane {
	if e.strange.Load() {
		return nil
	}
	if l := e.next(); l.ready() {
		return l
	}
	return nil
}

// sharedLane chooses the lane for a Put of size bytes, or fallback if that lane is not connected.
// Lanes take turns by the bytes of a full message. Turns by record would split concurrent Puts into
// a small message on each connection, and each message can cost the cluster a log entry.
func (e *endpoint) sharedLane(size int, fallback *lane) *lane {
	if len(e.lanes) == 1 {
		return fallback
	}
	step := uint64(min(size, sharedBytes)) // a large record must not skip lanes
	turn := (e.putBytes.Add(step) - step) / sharedBytes
	if l := e.lanes[turn%uint64(len(e.lanes))]; l == fallback || l.ready() {
		return l
	}
	return fallback
}

// ready reports whether the lane has a connection that responds. An idle lane starts to connect.
func (l *lane) ready() bool {
	conn, ok := l.conn.(*grpc.ClientConn)
	if !ok {
		return true
	}
	state := conn.GetState()
	if state == connectivity.Idle {
		conn.Connect()
	}
	return state == connectivity.Ready && !l.watchdog.avoided.Load()
}

// closeIdle closes all lanes or, if somebody waits for one of them, none.
func (e *endpoint) closeIdle() bool {
	for _, l := range e.lanes {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !l.idle() {
			return false
		}
	}
	for _, l := range e.lanes {
		l.closed = true
	}
	return true
}

func (e *endpoint) close() error {
	var errs []error
	for _, conn := range e.own {
		errs = append(errs, conn.Close())
	}
	return errors.Join(errs...)
}
