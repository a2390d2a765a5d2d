package peer

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A route is a gRPC connection to a peer, either direct or through a relay. It notes whether its
// requests are answered, so that a silent one is probed at once.
type route struct {
	*grpc.ClientConn
	from, to, addr string
	via            string // the relay, or ""

	received atomic.Uint64 // counts messages
	asked    atomic.Uint64 // received plus one, as of the last message sent

	mu     sync.Mutex
	socket net.Conn // the latest that gRPC has dialed
}

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// newRoute returns a route that connects with dial when it is first used.
func (p *Peers) newRoute(node, addr, via string, dial dialFunc) (*route, error) {
	r := &route{from: p.cfg.Node, to: node, addr: addr, via: via}
	remember := func(ctx context.Context, addr string) (net.Conn, error) {
		socket, err := dial(ctx, addr)
		if err == nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.socket = socket // not wrapped, because gRPC sets options only on a *net.TCPConn
		}
		return socket, err
	}
	var err error
	r.ClientConn, err = p.dial(addr, node, remember, grpc.WithChainUnaryInterceptor(r.observeCall), grpc.WithChainStreamInterceptor(r.observeStream))
	return r, err
}

// sever closes the route's socket. Calls in flight fail as they do when any connection is lost, so
// their callers treat the outcome as unknown. The route reconnects if it is used again.
func (r *route) sever() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.socket != nil {
		_ = r.socket.Close() // gRPC may have closed it
	}
}

func (r *route) noteSent() { r.asked.Store(r.received.Load() + 1) }

// unanswered returns 0 if a message has arrived since the last one was sent. Otherwise it returns a
// number that stays the same until one arrives.
func (r *route) unanswered() uint64 {
	if asked := r.asked.Load(); asked > r.received.Load() {
		return asked
	}
	return 0
}

func (r *route) observeCall(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	r.noteSent()
	err := invoke(ctx, method, req, reply, cc, opts...)
	if answered(err) {
		r.received.Add(1)
	}
	return r.explain(err)
}

func (r *route) observeStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	r.noteSent()
	s, err := open(ctx, desc, cc, method, opts...)
	if err != nil {
		return nil, r.explain(err)
	}
	return observedStream{s, r}, nil
}

type observedStream struct {
	grpc.ClientStream
	route *route
}

func (s observedStream) SendMsg(m any) error {
	s.route.noteSent()
	return s.ClientStream.SendMsg(m)
}

func (s observedStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		s.route.received.Add(1)
	}
	return err
}

// answered reports whether the result of a call came from the other node. An older release that lacks
// the method counts. A rejection of either node's identity does not, because every call would meet it.
func answered(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.FailedPrecondition, codes.PermissionDenied:
		return len(status.Convert(err).Details()) > 0
	}
	return true
}

// explain names the link in the error of a connection, which can reach a client.
func (r *route) explain(err error) error {
	if status.Code(err) != codes.Unavailable || answered(err) {
		return err
	}
	return status.Error(codes.Unavailable, describeLink(r.from, r.to, r.addr)+": "+cause(err))
}

func describeLink(from, to, addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Sprintf("node %s cannot reach node %s at %s", from, to, addr)
	}
	return fmt.Sprintf("node %s cannot reach node %s on port %s of %s", from, to, port, host)
}

// cause returns why a connection failed, without gRPC's prefixes.
func cause(err error) string {
	text := status.Convert(err).Message()
	if _, quoted, found := strings.Cut(text, `desc = "`); found {
		text = strings.TrimSuffix(quoted, `"`)
		return strings.TrimPrefix(strings.TrimPrefix(text, "transport: "), "Error while dialing: ")
	}
	if status.Code(err) == codes.DeadlineExceeded {
		return "no response"
	}
	return text
}
