package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/lib/planted"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// DefaultCredit is a subscription's default flow-control window, in bytes. See WithCredit.
const DefaultCredit = 4 << 20

// A SubscribeOption configures Subscribe or Follow.
type SubscribeOption func(*subscribing)

type subscribing struct {
	credit        int
	idle          bool
	shards        []string
	untilCaughtUp bool
	consumer      string
	unlimited     bool
	maxStale      time.Duration
	streamID      stream.StreamID // 0 until it is known
	onExpired     func(Expired)
	filter        string
	onSkipped     func(Skipped)
}

// WithCredit sets the flow-control window: the maximum bytes of unread records, in flight or
// buffered, per subscription. Lower it to save memory when reading many shards. The default is
// DefaultCredit.
func WithCredit(bytes int) SubscribeOption { return func(s *subscribing) { s.credit = bytes } }

// WithIdle makes Subscription.Next return an empty batch every few seconds while there are no new
// records. Use it to keep track of MillisBehind on an idle shard. By default, Next blocks until
// there are records.
func WithIdle() SubscribeOption { return func(s *subscribing) { s.idle = true } }

// Subscription is a continuous read of one shard. It is not safe for concurrent use, except that
// any goroutine may call Close.
type Subscription struct {
	client *Client
	name   string
	shard  string
	at     place // of these
	from   From  // where to go on
	opts   subscribing

	ctx    context.Context
	cancel context.CancelFunc

	push    source    // nil: not connected
	node    *endpoint // that push is, or was, with
	message message   // the last one; its list of blocks is reused
	lent    lending
	of      shardOf
	granted int     // credit given and not used up by blocks that came
	strayed bool    // node asks another one for what it sends
	ended   bool    // everything of a closed shard was read
	failed  int     // attempts since the last message
	holder  string  // of the consumer's place; "" before the first attempt
	attempt uint32  // of the holder
	skipped Skipped // since it connected

	mu          sync.Mutex
	calls       int                     // of Next
	interrupted bool                    // the context of the last one has ended
	hangUp      context.CancelCauseFunc // ends push, or the attempt to open it; nil: neither

	waits   atomic.Bool // for a message
	silence *time.Timer // rings when none has come for long
}

// Subscribe reads a shard starting at from; the server pushes records as they are stored. If the
// connection or the node is lost, the subscription reconnects indefinitely and resumes at the next
// record. It runs until ctx is canceled or Close is called. If the stream is deleted, Next fails with
// stream.CodeNotFound, even if a new stream has taken its name.
func (c *Client) Subscribe(ctx context.Context, name, shard string, from From, opts ...SubscribeOption) (*Subscription, error) {
	s, err := c.subscription(ctx, name, shard, from, opts)
	if err != nil {
		return nil, err
	}
	// The first connection tells of a stream or shard that does not exist.
	if err := c.do(ctx, 0, s.tryConnect); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// subscription is one that connects when it is first asked for records.
func (c *Client) subscription(ctx context.Context, name, shard string, from From, opts []SubscribeOption) (*Subscription, error) {
	s := &Subscription{client: c, name: name, shard: shard, at: placeOf(name, shard), from: from, opts: subscribing{credit: DefaultCredit}}
	for _, o := range opts {
		o(&s.opts)
	}
	if err := s.opts.check(); err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.silence = time.AfterFunc(time.Hour, s.doubt)
	s.silence.Stop()
	return s, nil
}

// Position returns the position at which the subscription continues. Pass it to AtPosition to
// resume later. It must not be called concurrently with Next.
func (s *Subscription) Position() stream.Position { return s.from.position }

// Close ends the subscription.
func (s *Subscription) Close() { s.cancel() }

// Next waits for the next batch. After the batch with Ended set, it returns io.EOF. It does not
// return retryable errors, but reconnects instead. Canceling ctx ends only this call; the next call
// resumes at the same record.
func (s *Subscription) Next(ctx context.Context) (*Batch, error) { return s.next(ctx, nil, false) }

// next is Next. If borrows is set, the batch may use pooled memory. Its records are then expanded into the
// arena or, if that is nil, left for the caller to expand.
func (s *Subscription) next(ctx context.Context, a *borrow.Arena, borrows bool) (*Batch, error) {
	call := s.begin()
	stop := context.AfterFunc(ctx, func() { s.interrupt(call) })
	defer stop()
	for {
		b, err := s.try(a, borrows)
		switch {
		case err == nil && b == nil:
			continue
		case err == nil && (b.Ended || len(b.blocks) > 0 || s.opts.idle):
			return b, nil
		case err == nil:
			continue
		case errors.Is(err, io.EOF) && s.ended:
			return nil, io.EOF
		}
		if err := s.recover(ctx, err); err != nil {
			return nil, err
		}
	}
}

// tryConnect is connect for who tries again by himself.
func (s *Subscription) tryConnect(ctx context.Context) error {
	call, began := s.begin(), time.Now()
	defer context.AfterFunc(ctx, func() { s.interrupt(call) })()
	err := s.connect()
	if errors.Is(err, context.Canceled) && s.ctx.Err() == nil && ctx.Err() != nil {
		err = stream.Errorf(stream.CodeUnavailable, "the subscription did not start within %v", time.Since(began).Round(time.Millisecond))
	}
	if s.ctx.Err() == nil {
		s.unserved(err)
	}
	return err
}

// unserved has the next attempt go to another node, if this one is to blame.
func (s *Subscription) unserved(err error) {
	if s.node == nil {
		return
	}
	if unserved(err) {
		s.client.routing.unread(s.at, s.node)
	} else if err != nil {
		s.client.routing.failed(s.node)
	}
}

// recover hangs up and waits before the next attempt, or returns what ends the
// subscription.
func (s *Subscription) recover(ctx context.Context, err error) error {
	s.disconnect()
	switch {
	case ctx.Err() != nil:
		return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "stopped waiting for records")
	case s.client.ctx.Err() != nil:
		return closedError()
	case s.ctx.Err() != nil:
		return stream.Wrap(stream.CodeUnavailable, s.ctx.Err(), "the subscription is closed")
	case !stream.CodeOf(err).Retryable():
		return err
	}
	s.unserved(err)
	s.failed++
	t := time.NewTimer(s.client.cfg.retry.pause(s.failed))
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	case <-s.ctx.Done():
	case <-s.client.ctx.Done():
	}
	return nil
}

// try receives a message over the present connection, or makes one. nil without an
// error: the message tells nothing about records.
func (s *Subscription) try(a *borrow.Arena, borrows bool) (*Batch, error) {
	if s.ended {
		return nil, io.EOF
	}
	if s.strayed && s.client.routing.better(s.at, s.node) {
		s.disconnect() // what is on its way comes again, from there
	}
	if s.push == nil {
		if err := s.connect(); err != nil {
			return nil, err
		}
	}
	// The caller has done with all that came. Little is granted together with more.
	if missing := s.opts.credit - s.granted; missing >= max(1, s.opts.credit/4) {
		if err := s.grant(missing); err != nil {
			return nil, wire.FromStatus(err)
		}
	}
	m := &s.message
	defer m.forget()
	m.borrows = borrows
	if err := s.receive(s.push, m, s.client.cfg.silence); err != nil {
		return nil, wire.FromStatus(err)
	}
	if s.failed = 0; m.isPush {
		return s.batch(m, a)
	}
	switch r := m.other.GetResponse().(type) {
	case *runnelv1.SubscribeResponse_Starved:
		need := max(int(min(r.Starved.GetNeeded(), maxReceive)), s.opts.credit)
		return nil, wire.FromStatus(s.grant(need - s.granted))
	case *runnelv1.SubscribeResponse_Expired:
		s.from = AtPosition(stream.Position(r.Expired.GetNext()))
		if s.opts.onExpired != nil {
			s.opts.onExpired(Expired{
				Stream: s.name, Shard: s.shard, From: stream.Position(r.Expired.GetFrom()), Next: s.from.position, Certain: r.Expired.GetCertain(),
			})
		}
	case *runnelv1.SubscribeResponse_End:
		s.ended = true
		s.disconnect()
		return &Batch{Shard: s.shard, shard: s.of, Ended: true, Children: children(r.End.GetChildren())}, nil
	}
	return nil, nil // it may be a message of a newer server
}

// silentFor is after how long a subscriber who hears nothing, not even that there is nothing
// new, asks others who leads. Servers say so every five seconds.
const silentFor = 6 * time.Second

// receive waits for a message. It begins to doubt the node after so long.
func (s *Subscription) receive(push source, m *message, doubtful time.Duration) error {
	if s.opts.maxStale == 0 && s.client.routing.learns {
		s.waits.Store(true)
		s.silence.Reset(doubtful)
		defer func() {
			s.waits.Store(false)
			s.silence.Stop()
		}()
	}
	return push.receive(m)
}

// doubt hangs up on a node that is silent if another one leads.
func (s *Subscription) doubt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.waits.Load() || s.hangUp == nil {
		return
	}
	if s.client.routing.silent(s.at, s.node) {
		s.hangUp(errMoved)
		return
	}
	s.silence.Reset(slowAnswer)
}

func (s *Subscription) batch(m *message, a *borrow.Arena) (*Batch, error) {
	b := &Batch{Shard: s.shard, MillisBehind: m.push.MillisBehind, MillisStale: m.push.StaleMs, shard: s.of, buffer: m.buffer}
	bytes, err := b.parse(m.push.Blocks, m.borrows)
	if err == nil && (a != nil || !m.borrows) {
		err = b.open(a)
	}
	if err != nil {
		return nil, err
	}
	s.granted -= bytes
	s.countSkipped(m.push.Skipped, m.push.NotJSON)
	if !planted.On(planted.FollowerRepeats) {
		s.from = AtPosition(m.push.Next)
	}
	if s.strayed = m.push.Forwarded && s.opts.maxStale == 0; s.strayed {
		s.client.routing.forwarded(s.at)
	}
	s.client.cfg.hooks.batch(s.name, b)
	return b, nil
}

func (s *Subscription) grant(bytes int) error {
	if bytes <= 0 {
		return nil
	}
	s.granted += bytes
	return s.push.grant(bytes)
}

// begin numbers the calls of Next.
func (s *Subscription) begin() (call int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	s.interrupted = false
	return s.calls
}

// interrupt hangs up what a call of Next does, unless it has returned.
func (s *Subscription) interrupt(call int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if call != s.calls {
		return
	}
	s.interrupted = true
	if s.hangUp != nil {
		s.hangUp(nil)
	}
}

// connect opens a stream and waits for the server to say where it starts.
func (s *Subscription) connect() error {
	ctx, cancel := context.WithCancelCause(s.ctx)
	stopClient := context.AfterFunc(s.client.ctx, func() { cancel(nil) })
	s.mu.Lock()
	s.hangUp = func(cause error) { stopClient(); cancel(cause) }
	if s.interrupted {
		s.hangUp(nil)
	}
	s.mu.Unlock()

	late := time.AfterFunc(s.client.cfg.attemptTimeout, func() { cancel(nil) })
	push, err := s.start(ctx)
	if !late.Stop() && (err == nil || errors.Is(err, context.Canceled) && s.ctx.Err() == nil) {
		err = stream.Errorf(stream.CodeUnavailable, "the subscription did not start within %v", s.client.cfg.attemptTimeout)
	}
	if err != nil {
		s.disconnect()
		if s.client.ctx.Err() != nil {
			return closedError()
		}
		return explainMove(ctx, err)
	}
	s.push = push
	return nil
}

func (s *Subscription) start(ctx context.Context) (source, error) {
	if planted.On(planted.FollowerAnyStream) {
		s.of.createdSec, s.opts.streamID = 0, 0
	}
	l := s.client.routing.reader(s.at)
	if s.opts.maxStale > 0 {
		l = s.client.routing.any(s.name)
	}
	s.mu.Lock()
	s.node, s.strayed = l.node, false
	s.mu.Unlock()
	var first message
	push, err := s.open(ctx, l, &first)
	if err != nil {
		return nil, wire.FromStatus(err)
	}
	started := first.other.GetStarted()
	if started == nil {
		return nil, stream.Errorf(stream.CodeInternal, "invalid server response: the subscription did not begin with a started message")
	}
	if s.opts.filter != "" && !started.GetFiltered() {
		return nil, errFilterIgnored()
	}
	// The creation time covers servers that ignore the stream's ID, and a new cluster at the same address.
	if s.of.createdSec != 0 && s.of.createdSec != started.GetCreatedSec() {
		return nil, errReplaced(s.name)
	}
	s.of, s.opts.streamID = shardOf{started.GetCreatedSec(), started.GetShard()}, cmp.Or(stream.StreamID(started.GetStreamId()), s.opts.streamID)
	s.from = AtPosition(stream.Position(started.GetNext()))
	s.granted, s.skipped = s.opts.credit, Skipped{}
	return push, nil
}

func errReplaced(name string) error {
	return stream.Errorf(stream.CodeNotFound, "stream %s was deleted; the stream that now has its name is a different one", name)
}

func (s *Subscription) disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hangUp != nil {
		s.hangUp(nil)
	}
	s.push, s.hangUp = nil, nil
}
