package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"

	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
)

// link leads to one peer by one class of stream. It has a session or none.
type link struct {
	t *Transport
	linkKey

	mu   sync.Mutex
	live *session
}

// ask has the question sent, over the stream that there is or a new one.
func (l *link) ask(q *call) (*session, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.live != nil && l.live.add(q) == nil {
		return l.live, nil
	}
	if err := l.t.begin(); err != nil {
		return nil, err
	}
	s := &session{link: l, calls: map[uint64]*call{}, queues: map[uint32][]*call{}, wake: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancel(l.t.ctx)
	l.live = s
	_ = s.add(q) // it is new
	go s.run()
	return s, nil
}

// call is a question under way.
type call struct {
	id      uint64
	group   uint32
	message message
	due     time.Time
	answer  chan answer // takes one
	// Of the message, what was sent; and whether nobody waits any more.
	piece, offset, sent int
	dropped             bool
}

type answer struct {
	payload []byte
	err     error
}

// session is one stream to a peer, from the first question to its loss.
type session struct {
	link   *link
	ctx    context.Context
	cancel context.CancelFunc

	mu     sync.Mutex
	err    error // why it is over
	last   uint64
	calls  map[uint64]*call
	queues map[uint32][]*call // what is to be sent, by group
	turns  []uint32           // the groups that have something to send
	wake   chan struct{}
}

func (s *session) add(q *call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	s.last++
	q.id = s.last
	s.calls[q.id] = q
	if len(s.queues[q.group]) == 0 {
		s.turns = append(s.turns, q.group)
	}
	s.queues[q.group] = append(s.queues[q.group], q)
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return nil
}

// drop forgets a call. What of it is not sent yet will not be, and is not kept
// until its turn would have come.
func (s *session) drop(q *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q.dropped = true
	q.message = message{}
	delete(s.calls, q.id)
}

// next is the next frame to be sent, if there is any.
func (s *session) next() *frame {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.turns) > 0 {
		g := s.turns[0]
		q := s.queues[g][0]
		f, more := q.cut()
		s.turns = s.turns[1:]
		if !more {
			s.queues[g][0] = nil
			s.queues[g] = s.queues[g][1:]
		}
		if len(s.queues[g]) > 0 {
			s.turns = append(s.turns, g)
		} else {
			delete(s.queues, g)
		}
		if f != nil {
			return f
		}
	}
	return nil
}

// cut takes the next frame off a message. A message that nobody waits for any
// more ends: with nothing if nothing of it was sent, else with an empty frame,
// which has the other side throw away what it has.
func (q *call) cut() (f *frame, more bool) {
	f = &frame{group: q.group, call: q.id}
	if q.dropped {
		if q.sent == 0 {
			return nil, false
		}
		return f, false
	}
	if q.sent == 0 {
		f.size = uint32(q.message.size)
		f.patience = uint32(max(1, time.Until(q.due).Milliseconds()))
	}
	for f.length < maxFrame && q.piece < len(q.message.pieces) {
		rest := q.message.pieces[q.piece][q.offset:]
		if room := maxFrame - f.length; len(rest) > room {
			rest = rest[:room:room]
			q.offset += room
		} else {
			q.piece, q.offset = q.piece+1, 0
		}
		f.payload = append(f.payload, rest)
		f.length += len(rest)
	}
	q.sent += f.length
	return f, q.sent < q.message.size
}

// run keeps the stream until it is lost, and then fails what is under way.
func (s *session) run() {
	defer s.link.t.work.Done()
	defer s.cancel()
	stream, err := s.open()
	if err != nil {
		s.fail(err)
		return
	}
	s.link.t.work.Add(1) // run is counted: Close still waits
	written := make(chan struct{})
	go func() {
		defer s.link.t.work.Done()
		defer close(written)
		s.write(stream)
	}()
	s.fail(s.read(stream))
	s.cancel()
	<-written
}

type frames = grpc.BidiStreamingClient[nodev1.Frame, nodev1.Frame]

func (s *session) open() (frames, error) {
	conn, err := s.link.t.cfg.Conn(s.link.node)
	if err != nil {
		return nil, err
	}
	c := nodev1.NewRaftServiceClient(conn)
	if s.link.class == control {
		return c.Control(s.ctx, grpc.ForceCodecV2(clientCodec))
	}
	return c.Data(s.ctx, grpc.ForceCodecV2(clientCodec))
}

// write sends until the stream takes no more; read learns why. If the stream was opened
// on a dying connection gRPC opens it anew, but for read alone: the other node must end it.
func (s *session) write(stream frames) {
	for {
		f := s.next()
		if f == nil {
			select {
			case <-s.wake:
				continue
			case <-s.ctx.Done():
				return
			}
		}
		if err := stream.SendMsg(f); err != nil {
			_ = stream.CloseSend() // it has no errors
			return
		}
	}
}

func (s *session) read(stream frames) error {
	for {
		f, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return errors.New("the other node closed the stream")
		}
		if err != nil {
			return err
		}
		if int(f.GetSize()) != len(f.GetPayload()) {
			return fmt.Errorf("%w: fragmented response", errMalformed)
		}
		s.answered(f.GetCall(), f.GetPayload())
	}
}

// answered gives the answer to who waits, if anybody does.
func (s *session) answered(id uint64, payload []byte) {
	s.mu.Lock()
	q := s.calls[id]
	delete(s.calls, id)
	s.mu.Unlock()
	if q != nil {
		q.answer <- answer{payload: payload}
	}
}

// fail ends the session.
func (s *session) fail(err error) {
	if s.link.t.ctx.Err() != nil {
		err = errClosed
	}
	s.mu.Lock()
	s.err = err
	lost := s.calls
	s.calls, s.queues, s.turns = nil, nil, nil
	s.mu.Unlock()
	for _, q := range lost {
		q.answer <- answer{err: err}
	}
	s.link.t.cfg.Logger.Debug("lost the stream to a peer", "node", s.link.node, "stream", s.link.class.String(), "calls", len(lost), "error", err)
}
