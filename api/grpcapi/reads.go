package grpcapi

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/host/memory"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// The answer to a read must be taken within readGrace and the time that readRate gives it:
// it holds memory that others wait for.
const (
	readGrace = 10 * time.Second
	readRate  = 1 << 20 // bytes a second
)

// tailFinder is implemented by brokers that can distinguish a reader near the tail from a replay.
type tailFinder interface {
	NearTail(ctx context.Context, token string) bool
}

// compressedReader is implemented by brokers that can return blocks as they are stored.
type compressedReader interface {
	ReadCompressed(ctx context.Context, token string, limit, maxBytes int) (stream.ReadResult, error)
}

// readFunc returns the broker's method that serves req. The node's own services get expanded blocks,
// which they share with other readers, and which their share of the memory then counts.
func (s *recordService[S]) readFunc(req *runnelv1.ReadRecordsRequest) func(context.Context, string, int, int) (stream.ReadResult, error) {
	if b, ok := s.broker.(compressedReader); ok && req.GetAcceptCompressed() && !s.cfg.ForServices {
		if !req.GetAcceptVector() {
			return b.ReadCompressed
		}
		return func(ctx context.Context, token string, limit, maxBytes int) (stream.ReadResult, error) {
			return b.ReadCompressed(compression.AcceptVector(ctx), token, limit, maxBytes)
		}
	}
	return s.broker.ReadUpTo
}

// peerFinder is implemented by brokers that forward reads.
type peerFinder interface {
	ReadPeer(ctx context.Context, token string) string
}

// borrowRead waits for memory for the response to a read. A reader near the tail does not queue behind
// replays, and reads forwarded to one peer do not queue behind reads forwarded to another. The caller must
// call Done on the returned Forwarding when the read returns.
func (s *recordService[S]) borrowRead(ctx context.Context, token string) (*loan, memory.Forwarding, error) {
	noCancel := func(error) {} // a unary read has no subscription for eviction to cancel
	peer := ""
	if b, ok := s.broker.(peerFinder); ok {
		peer = b.ReadPeer(ctx, token)
	}
	if forwarding, ok := s.pushes.free.TryForward(peer, stream.MaxReadBytes); ok {
		if l := s.pushes.ask(stream.MaxReadBytes, noCancel); l != nil {
			return l, forwarding, nil
		}
		forwarding.Done()
	}
	pool, minBytes := s.pushes, s.broker.LeastRead(token)
	if b, ok := s.broker.(tailFinder); ok && pool.wouldBlock(peer, minBytes) && b.NearTail(ctx, token) {
		pool = s.tailReads
	}
	forwarding, err := pool.free.Forward(ctx, peer, int64(minBytes))
	if err != nil {
		return nil, memory.Forwarding{}, context.Cause(ctx)
	}
	l, err := pool.borrow(ctx, minBytes, noCancel)
	if err != nil {
		forwarding.Done()
		return nil, memory.Forwarding{}, err
	}
	return l, forwarding, nil
}

// wouldBlock reports whether a read from peer would have to wait to reserve the given number of bytes.
func (m *pushMemory) wouldBlock(peer string, bytes int) bool {
	n := min(int64(bytes), m.most)
	if m.free.ForwardWaits(peer, n) || !m.free.TryAcquire(n) {
		return true
	}
	m.free.Release(n)
	return false
}

// sending is the place where a read leaves its loan for the interceptor.
type sending struct {
	loan  *loan
	arena borrow.Arena // for the blocks of the response
}

type sendingKey struct{}

// whenSent gives a loan back when the answer of the call is on the wire.
func whenSent(ctx context.Context, l *loan) {
	s, ok := ctx.Value(sendingKey{}).(*sending)
	if !ok {
		l.back()
		return
	}
	s.loan = l
}

// untilSent has a loan last until its answer is on the wire, which the function that it
// returns tells, or the connection is closed. That of a client who takes too long is.
func (l *loan) untilSent(ctx context.Context) (sent func()) {
	c := connectionOf(ctx)
	if c == nil || l.returned() {
		return l.back
	}
	late := time.AfterFunc(l.patience(), func() { _ = c.Close() }) // there is nothing to do about a failure
	alone := context.AfterFunc(c.Open, func() {
		late.Stop()
		l.back()
	})
	return func() {
		late.Stop()
		alone()
		l.back()
	}
}

func (l *loan) patience() time.Duration {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	return readGrace + time.Duration(l.bytes)*time.Second/readRate
}

// sendReads makes answers of reads tell when they are on the wire: a handler has
// returned long before.
func sendReads(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if _, reads := req.(*runnelv1.ReadRecordsRequest); !reads {
		return handle(ctx, req)
	}
	s := &sending{}
	resp, err := handle(borrow.With(context.WithValue(ctx, sendingKey{}, s), &s.arena), req)
	if m, ok := resp.(*runnelv1.ReadRecordsResponse); ok && err == nil && s.loan != nil {
		sent := s.loan.untilSent(ctx)
		return &wire.Read{Response: m, Sent: func() { sent(); s.arena.Release() }}, nil
	}
	return resp, err
}
