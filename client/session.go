package client

import (
	"context"
	"errors"
	"io"
	"runtime"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/client/internal/putcodec"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// A session is one put stream of a lane, from its opening to its failure. One
// goroutine sends, one receives, one watches that answers come. The receiver waits
// for nothing but the connection, so the server can always get rid of answers, and
// with that always comes to read what is sent.
type session struct {
	lane   *lane
	ctx    context.Context
	cancel context.CancelCauseFunc
	queued chan struct{} // there may be something to send
	codecs putcodec.Codecs

	// Guarded by lane.mu.
	flying map[uint64]*call // sent, not answered
	shared []string         // the stream of each shared one
	sent   uint64           // how many there have been
	taken  time.Time        // when the last of them was

	takenBytes int // of that one
}

func newSession(l *lane) *session {
	s := &session{lane: l, queued: make(chan struct{}, 1), flying: make(map[uint64]*call)}
	s.ctx, s.cancel = context.WithCancelCause(l.client.ctx)
	return s
}

func (s *session) run() {
	defer s.cancel(nil)
	s.lane.client.wg.Go(s.watch) // the opening, too
	puts, err := runnelv1.NewRecordServiceClient(s.lane.conn).PutStream(s.ctx)
	if err != nil {
		s.end(err, nil)
		return
	}
	received := make(chan struct{})
	s.lane.client.wg.Go(func() {
		defer close(received)
		err := s.receive(puts)
		s.end(err, puts.Trailer())
	})
	s.send(puts)
	<-received
}

// send sends until the stream fails; why it did, the receiver hears.
func (s *session) send(puts runnelv1.RecordService_PutStreamClient) {
	for {
		c := s.lane.take(s)
		if c == nil {
			select {
			case <-s.queued:
				runtime.Gosched() // an answer has woken many, who put again
				continue
			case <-s.ctx.Done():
				return
			}
		}
		if err := s.sendCall(puts, c); err != nil {
			if !errors.Is(err, io.EOF) { // with EOF the receiver hears the reason
				s.cancel(err)
			}
			_ = puts.CloseSend() // or gRPC has opened the stream anew, for the receiver alone
			return
		}
	}
}

// sendCall sends a message, and announces it before if it is large.
func (s *session) sendCall(puts runnelv1.RecordService_PutStreamClient, c *call) error {
	m := wire.PutMessage{ID: c.id, Stream: c.stream, Once: c.once, Trace: c.trace, Entries: c.entries, Pool: buffers}
	m.ReportCodec = s.lane.client.cfg.compressPuts
	if n := m.Len(); n > wire.LargePut {
		if err := puts.SendMsg(&wire.PutAnnouncement{Bytes: n}); err != nil {
			return err
		}
	}
	return puts.SendMsg(&m)
}

func (s *session) receive(puts runnelv1.RecordService_PutStreamClient) error {
	var a wire.PutAnswer
	for {
		if err := puts.RecvMsg(&a); err != nil {
			return err
		}
		if c := s.landed(a.ID); c != nil {
			s.codecs.Learn(c.stream, a.Codec)
			s.heed(c.stream, &a)
			c.answer(&a)
		}
	}
}

// heed learns from an answer whether the right node was asked.
func (s *session) heed(name string, a *wire.PutAnswer) {
	refused := a.Err != nil && a.Err.Code == stream.CodeUnavailable
	for i := range a.Results {
		refused = refused || a.Results[i].Err != nil && a.Results[i].Err.Code == stream.CodeUnavailable
	}
	if refused {
		s.lane.client.routing.failed(s.lane.node)
	}
	if refused || a.Forwarded {
		s.lane.client.routing.ask(name)
	}
}

// landed takes the call out of those under way. nil: nobody asked.
func (s *session) landed(id uint64) *call {
	s.lane.mu.Lock()
	defer s.lane.mu.Unlock()
	c := s.flying[id]
	if c == nil {
		return nil
	}
	delete(s.flying, id)
	if c.shared() {
		i := slices.Index(s.shared, c.stream)
		s.shared = slices.Delete(s.shared, i, i+1)
		if len(s.lane.shareds) > 0 {
			s.lane.wake()
		}
	}
	return c
}

// end answers everybody: what was sent has an unknown outcome, unless the server's
// last words are that it has not read it; that and what was not sent was refused. The
// next call opens another session.
func (s *session) end(err error, trailer metadata.MD) {
	if s.lane.client.ctx.Err() != nil {
		err = ErrClosed
	} else if cause := context.Cause(s.ctx); cause != nil {
		err = cause
	}
	mapped := wire.FromStatus(err)
	s.cancel(err)

	s.lane.mu.Lock()
	waiting := s.lane.unqueue()
	flying := s.flying
	s.flying = nil
	if s.lane.session == s {
		s.lane.session = nil
	}
	s.lane.mu.Unlock()

	if s.lane.client.ctx.Err() == nil {
		s.lane.node.strange.Store(len(trailer.Get(wire.MeantFor)) > 0)
		s.lane.client.routing.failed(s.lane.node)
	}
	for _, c := range waiting {
		s.lane.client.routing.ask(c.stream)
		buffers.Put(c.entries)
		c.fail(stream.Wrap(refusal(mapped), mapped, "the put was not sent"))
	}
	read, told := putsRead(trailer)
	for _, c := range flying {
		s.lane.client.routing.ask(c.stream)
		if told && c.place > read {
			c.fail(stream.Wrap(refusal(mapped), mapped, "the connection closed before the server read the put"))
			continue
		}
		c.fail(stream.Wrap(stream.CodeUnknownOutcome, mapped, "the connection was lost before the response arrived"))
	}
}

// putsRead is how many messages of a stream the server has read, if it says so.
func putsRead(trailer metadata.MD) (n uint64, told bool) {
	v := trailer.Get(wire.PutsRead)
	if len(v) != 1 {
		return 0, false
	}
	n, err := strconv.ParseUint(v[0], 10, 64)
	return n, err == nil
}

// refusal is the code for puts that were not sent: the server's if it says that
// trying again is of no use (it denies access, for example).
func refusal(err error) stream.Code {
	if code := stream.CodeOf(err); code == stream.CodeAccessDenied {
		return code
	}
	return stream.CodeUnavailable
}

// watch ends the session if a message has been under way for longer than an attempt may
// take, or if none has left the queue for as long: callers get their errors, and those
// behind them a new stream instead of the one that is stuck.
func (s *session) watch() {
	limit := s.lane.client.cfg.attemptTimeout
	t := time.NewTicker(max(limit/8, time.Millisecond))
	defer t.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case now := <-t.C:
			age := s.oldest(now)
			if s.stuck(now) {
				s.cancel(stream.Errorf(stream.CodeUnavailable, "no response within %v", limit))
			} else if age > slowAnswer && s.deposed() && age > lostAnswer {
				s.cancel(stream.Errorf(stream.CodeUnavailable, "no response within %v, and the node is no longer the leader", lostAnswer))
			}
		}
	}
}

const (
	// slowAnswer is when the client asks other nodes whether the one that it waits for
	// leads still: one that is frozen or cut off says nothing, and has no leader's
	// successor tell either.
	slowAnswer = time.Second
	// lostAnswer is when it gives up one that does not.
	lostAnswer = 3 * time.Second
)

// deposed asks who leads what was sent, and tells whether the node was known to lead
// nothing any more.
func (s *session) deposed() bool {
	r := s.lane.client.routing
	r.failed(s.lane.node)
	s.lane.mu.Lock()
	names := map[string]bool{}
	for _, c := range s.flying {
		names[c.stream] = true
	}
	s.lane.mu.Unlock()
	for name := range names {
		r.ask(name)
	}
	return r.learns && !r.leads(s.lane.node)
}

// oldest is how long the oldest message that was sent has waited for its answer.
func (s *session) oldest(now time.Time) (age time.Duration) {
	s.lane.mu.Lock()
	defer s.lane.mu.Unlock()
	for _, c := range s.flying {
		age = max(age, now.Sub(c.since))
	}
	return age
}

// stuck tells whether a message has waited for longer than it may.
func (s *session) stuck(now time.Time) bool {
	s.lane.mu.Lock()
	defer s.lane.mu.Unlock()
	client := s.lane.client
	for _, c := range s.flying {
		if now.Sub(c.since) > client.attemptTimeout(c.bytes) {
			return true
		}
	}
	for _, q := range [][]*call{s.lane.manys, s.lane.shareds} {
		if len(q) > 0 && min(now.Sub(q[0].since), now.Sub(s.taken)) > client.attemptTimeout(s.takenBytes) {
			return true
		}
	}
	return false
}
