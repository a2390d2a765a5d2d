package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/internal/lib/wake"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxCommands is how many commands a server accepts in one request.
	maxCommands = 500
	// unsharedFor is how long a node is assumed not to implement SubscribeShards after it has said so.
	unsharedFor = time.Minute
)

// errUnshared means that a subscription needs a Subscribe call of its own.
var errUnshared = errors.New("the subscription cannot share a call")

// feeds holds the feed of a lane.
type feeds struct {
	mu       sync.Mutex // also guards the feed and its subscriptions
	current  *feed      // nil while no subscription uses the lane
	unshared time.Time  // until when subscriptions need calls of their own
}

// A feed is the SubscribeShards call that a lane's subscriptions share. It ends with the last of them.
//
// Its receiver never waits for a reader: it queues each event for its subscription, whose credit bounds
// that queue. So a reader that stalls delays no other.
type feed struct {
	of      *feeds
	asked   *askedKeys    // the call's context
	opened  chan struct{} // closed once the call is open, or has failed
	hangUp  context.CancelFunc
	pending wake.Signal
	reader  wire.EventReader // belongs to receive, except for Pooled

	subs     map[uint64]*sharedSource
	joining  int   // subscriptions that wait for opened
	err      error // why it has ended
	lastID   uint64
	commands []*runnelv1.ShardCommand // not sent yet
}

// subscribe starts a subscription on the lane's feed, until ctx ends. It returns errUnshared if the
// subscription needs a call of its own.
func (l *lane) subscribe(ctx context.Context, start *runnelv1.SubscribeStart) (*sharedSource, error) {
	f := l.join()
	if f == nil {
		return nil, errUnshared
	}
	select {
	case <-f.opened:
	case <-ctx.Done():
	}
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	defer f.endIfUnused()
	switch f.joining--; {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case f.asked.anyIn(ctx):
		return nil, errUnshared
	case f.err != nil:
		return nil, f.err
	}
	f.lastID++
	s := &sharedSource{feed: f, id: f.lastID, ctx: ctx, arrived: wake.New()}
	f.subs[s.id] = s
	f.command(&runnelv1.ShardCommand{Id: s.id, Command: &runnelv1.ShardCommand_Start{Start: start}})
	context.AfterFunc(ctx, s.leave)
	return s, nil
}

// join returns the lane's feed, which it opens if necessary, or nil if the node cannot have one.
func (l *lane) join() *feed {
	fs := &l.feeds
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if time.Now().Before(fs.unshared) {
		return nil
	}
	if fs.current == nil {
		open, hangUp := context.WithCancel(l.client.ctx)
		fs.current = &feed{
			of: fs, asked: &askedKeys{Context: open}, hangUp: hangUp, opened: make(chan struct{}), pending: wake.New(), subs: map[uint64]*sharedSource{},
		}
		go fs.current.run(runnelv1.NewSubscriptionServiceClient(l.conn))
	}
	fs.current.joining++
	return fs.current
}

// endIfUnused hangs up after the last subscription. The caller holds the mutex.
func (f *feed) endIfUnused() {
	if f.joining == 0 && len(f.subs) == 0 {
		f.end(context.Canceled)
	}
}

// command queues a command. The caller holds the mutex.
func (f *feed) command(c *runnelv1.ShardCommand) {
	f.commands = append(f.commands, c)
	f.pending.Notify()
}

// end hangs up, and fails the subscriptions once they have taken their events. The caller holds the mutex.
func (f *feed) end(why error) {
	if f.of.current == f {
		f.of.current = nil
	}
	f.hangUp()
	for _, s := range f.subs {
		s.err = why
		s.arrived.Notify()
	}
	f.subs, f.commands, f.err = nil, nil, why
}

func (f *feed) run(service runnelv1.SubscriptionServiceClient) {
	call, err := service.SubscribeShards(f.asked)
	if err == nil {
		close(f.opened)
		go f.send(f.asked, call)
		err = f.receive(call)
	} else {
		defer close(f.opened)
	}
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	switch {
	case status.Code(err) == codes.Unimplemented:
		f.of.unshared, err = time.Now().Add(unsharedFor), errUnshared
	case errors.Is(err, io.EOF):
		err = stream.Errorf(stream.CodeUnavailable, "the node has ended the subscription")
	}
	f.end(err)
}

// send sends the commands. If that fails, receive learns why.
func (f *feed) send(ctx context.Context, call runnelv1.SubscriptionService_SubscribeShardsClient) {
	for {
		select {
		case <-f.pending:
		case <-ctx.Done():
			return
		}
		f.of.mu.Lock()
		commands := f.commands
		f.commands = nil
		f.of.mu.Unlock()
		for some := range slices.Chunk(commands, maxCommands) {
			if call.Send(&runnelv1.SubscribeShardsRequest{Commands: some}) != nil {
				return
			}
		}
	}
}

func (f *feed) receive(call runnelv1.SubscriptionService_SubscribeShardsClient) error {
	for message := &f.reader; ; {
		if err := call.RecvMsg(message); err != nil {
			return err
		}
		if err := f.deliver(message.Events); err != nil {
			return stream.Wrap(stream.CodeInternal, err, "invalid server response")
		}
		clear(message.Events)
	}
}

func (f *feed) deliver(events []wire.Event) error {
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	for _, e := range events {
		id, empty, err := e.Peek()
		if err != nil {
			return err
		}
		s := f.subs[id]
		if s == nil {
			continue
		}
		// Messages without records take no credit, so only the latest of a series is kept.
		if n := len(s.events); n > s.taken && empty && s.endsEmpty {
			s.events = s.events[:n-1]
		}
		s.events, s.endsEmpty = append(s.events, e), empty
		s.arrived.Notify()
	}
	return nil
}

// sharedSource is a subscription's part of a feed.
type sharedSource struct {
	feed    *feed
	id      uint64
	ctx     context.Context
	arrived wake.Signal

	events    []wire.Event // from taken on, they wait for the reader
	taken     int
	endsEmpty bool  // the last of them has no records
	err       error // that follows them
}

func (s *sharedSource) leave() {
	f := s.feed
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	if s.events, s.taken = nil, 0; f.subs[s.id] == nil {
		return
	}
	delete(f.subs, s.id)
	f.command(&runnelv1.ShardCommand{Id: s.id, Command: &runnelv1.ShardCommand_Cancel{Cancel: true}})
	f.endIfUnused()
}

func (s *sharedSource) grant(bytes int) error {
	f := s.feed
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	if f.subs[s.id] != nil {
		f.command(&runnelv1.ShardCommand{Id: s.id, Command: &runnelv1.ShardCommand_Grant{Grant: uint64(bytes)}})
	}
	return nil
}

func (s *sharedSource) receive(m *message) error {
	if m.borrows {
		s.feed.reader.Pooled.Store(true)
	}
	e, err := s.take()
	if err != nil {
		return err
	}
	other, err := e.Decode(&m.push)
	switch {
	case err != nil:
		return stream.Wrap(stream.CodeInternal, err, "invalid server response")
	case other.GetError() != nil:
		return wire.ToError(other.GetError())
	}
	m.isPush, m.other, m.buffer = other == nil, other.GetResponse(), e.Buffer
	return nil
}

func (s *sharedSource) take() (wire.Event, error) {
	for s.ctx.Err() == nil {
		if e, ok, err := s.tryTake(); ok || err != nil {
			return e, err
		}
		select {
		case <-s.arrived:
		case <-s.ctx.Done():
		}
	}
	return wire.Event{}, s.ctx.Err()
}

func (s *sharedSource) tryTake() (e wire.Event, ok bool, err error) {
	s.feed.of.mu.Lock()
	defer s.feed.of.mu.Unlock()
	if s.taken == len(s.events) {
		return e, false, s.err
	}
	e, s.events[s.taken] = s.events[s.taken], wire.Event{}
	if s.taken++; 2*s.taken >= len(s.events) {
		s.events, s.taken = slices.Delete(s.events, 0, s.taken), 0
	}
	return e, true, nil
}
