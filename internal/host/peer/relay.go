package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// A node that cannot call a peer opens a tunnel through a third node, and runs its usual connection
// inside it:
//
//	caller ==== Tunnel stream ====> relay ---- TCP ----> target's peer port
//	       <------------- TLS and gRPC, end to end ------------->
//
// The relay copies bytes and knows nothing of calls. This gives the properties that matter:
//
//   - Every kind of call is relayed, including Raft's, and the target may run an older release.
//   - A relay cannot repeat a put. A lost tunnel is a lost connection, whose calls have unknown outcomes.
//   - There is at most one hop, because the relay dials the target itself.
//   - With TLS, the relay can neither read calls nor act as the caller.

const (
	// maxTunnels bounds the tunnels through one node. Each takes a socket and up to streamWindow bytes.
	maxTunnels = 256
	// tunnelChunk is the most that one message of a tunnel carries.
	tunnelChunk = 64 << 10
)

// messageStream is either end of a tunnel's stream.
type messageStream interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

func (p *Peers) dialerThrough(relay, node string) dialFunc {
	return func(ctx context.Context, _ string) (net.Conn, error) { return p.dialThrough(ctx, relay, node) }
}

// dialThrough returns a connection to a node through a relay. ctx bounds only the dialing.
func (p *Peers) dialThrough(ctx context.Context, relay, node string) (net.Conn, error) {
	direct, err := p.direct(relay)
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(p.ctx)
	stop := context.AfterFunc(ctx, cancel)
	s, err := direct.NewStream(open, &linkService.Streams[0], tunnelMethod)
	if err == nil {
		_ = s.SendMsg(wrapperspb.Bytes([]byte(node))) // RecvMsg reports why it failed
		err = s.RecvMsg(new(wrapperspb.BytesValue))
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		cancel()
		return nil, fmt.Errorf("relay through node %s: %s", relay, status.Convert(err).Message())
	}
	near, far := net.Pipe() // provides the deadlines that TLS and gRPC set
	go func() {
		defer cancel()
		_ = splice(open, s, far) // gRPC sees the closed pipe
	}()
	return tunnel{near, cancel}, nil
}

// tunnel is the caller's end of a relayed connection.
type tunnel struct {
	net.Conn
	cancel context.CancelFunc
}

// Close also ends a tunnel whose stream is blocked.
func (t tunnel) Close() error {
	t.cancel()
	return t.Conn.Close()
}

// serveTunnel relays a connection. The caller names a member, never an address.
func (p *Peers) serveTunnel(s grpc.ServerStream) error {
	var first wrapperspb.BytesValue
	if err := s.RecvMsg(&first); err != nil {
		return err
	}
	node := string(first.GetValue())
	addr := p.address(node)
	if _, member := p.cfg.Member(node); !member || p.cfg.Address(node) == "" || node == p.cfg.Node {
		return status.Errorf(codes.NotFound, "node %s has no peer %.64q", p.cfg.Node, node)
	}
	defer p.tunnels.Add(-1)
	if p.tunnels.Add(1) > maxTunnels {
		return status.Errorf(codes.ResourceExhausted, "node %s already relays %d connections", p.cfg.Node, maxTunnels)
	}
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	dialing, stop := context.WithTimeout(ctx, dialTime)
	conn, err := p.cfg.Dial(dialing, addr)
	stop()
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	if err := s.SendMsg(new(wrapperspb.BytesValue)); err != nil {
		return errors.Join(err, conn.Close())
	}
	if err := splice(ctx, s, conn); !errors.Is(err, io.EOF) {
		return status.Error(codes.Unavailable, err.Error())
	}
	return nil
}

// splice copies in both directions until either fails or ctx ends. It closes conn, and the caller must
// then end the stream.
func splice(ctx context.Context, s messageStream, conn net.Conn) error {
	defer conn.Close()
	ended := make(chan error, 2)
	go func() { ended <- copyToStream(s, conn) }()
	go func() { ended <- copyFromStream(conn, s) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func copyToStream(s messageStream, conn net.Conn) error {
	for buffer := make([]byte, tunnelChunk); ; {
		n, err := conn.Read(buffer)
		if n > 0 {
			if err := s.SendMsg(wrapperspb.Bytes(buffer[:n])); err != nil { // encoding copies the bytes
				return err
			}
		}
		if err != nil {
			return err
		}
	}
}

func copyFromStream(conn net.Conn, s messageStream) error {
	for {
		var m wrapperspb.BytesValue
		if err := s.RecvMsg(&m); err != nil {
			return err
		}
		if _, err := conn.Write(m.GetValue()); err != nil {
			return err
		}
	}
}
