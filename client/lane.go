package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const (
	// sharedInFlight is how many messages of shared Puts a stream has under way. While
	// they are, further Puts gather in the next one: batches grow with the load and
	// nobody waits for a timer.
	sharedInFlight = 4
	// sharedPerLane limits the shared messages of all streams. It is half of what a server works on
	// for one put stream, so batches do not queue behind them.
	sharedPerLane = 16
	// sharedWorth is how large a message must be to be sent while another one is under
	// way: many small ones cost more than they save time.
	sharedWorth = 128 << 10
	// sharedBytes is the most that records of several callers make together.
	sharedBytes = 512 << 10
)

// A lane is a connection and the puts that go over it. It keeps two queues of
// messages that wait to be sent, and a session that sends them.
type lane struct {
	client *Client
	node   *endpoint
	conn   grpc.ClientConnInterface

	watchdog watchdog // has no effect on the connection of Over
	feeds    feeds

	// waiters is not global because each holds a channel, which must not pass from one
	// testing/synctest bubble to another.
	waiters sync.Pool

	mu      sync.Mutex
	lastID  uint64
	manys   []*call          // of PutMany
	shareds []*call          // of Puts
	open    map[string]*call // the ones among shareds that take more records, by stream
	session *session         // nil: the next call begins one
	closed  bool
}

func newLane(c *Client, node *endpoint, conn grpc.ClientConnInterface) *lane {
	l := &lane{client: c, node: node, conn: conn, open: make(map[string]*call), waiters: sync.Pool{New: newWaiter}}
	l.watchdog.lane = l
	return l
}

// putOne joins the record to the message that is being filled and waits.
func (l *lane) putOne(ctx context.Context, name string, e *wire.PutEntry, deadline time.Time) (stream.Sequence, error) {
	if size := wire.EntrySize(e); size > sharedBytes {
		ctx, cancel := until(ctx, deadline)
		defer cancel()
		return l.putAlone(ctx, name, e, size)
	}
	w := l.waiters.Get().(*waiter)
	if err := l.share(ctx, name, e, w, deadline); err != nil {
		return stream.Sequence{}, err
	}
	r, err := w.await(ctx, deadline)
	if err != nil { // the record stays in its message, which other callers share
		return stream.Sequence{}, stream.Wrap(stream.CodeUnknownOutcome, err, "stopped waiting for the response; the put may have been stored")
	}
	l.waiters.Put(w)
	switch {
	case r.err != nil:
		return stream.Sequence{}, r.err
	case r.one.Err != nil:
		return stream.Sequence{}, r.one.Err
	}
	reportRepeated(ctx, r.one)
	return r.one.Sequence, nil
}

// putAlone sends a large record as a message of its own, which can be taken back until
// its turn comes.
func (l *lane) putAlone(ctx context.Context, name string, e *wire.PutEntry, size int) (stream.Sequence, error) {
	buf := buffers.Get(size)
	*buf = wire.AppendEntry(*buf, e)
	c, err := l.begin(ctx, name, nil, buf, 1, nil)
	if err != nil {
		return stream.Sequence{}, err
	}
	got, err := l.await(ctx, c)
	r := result(got, 0, err)
	return r.Sequence, r.Err
}

func (l *lane) share(ctx context.Context, name string, e *wire.PutEntry, w *waiter, deadline time.Time) error {
	trace, forwarded := traceOf(ctx), invocation.CallFrom(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return l.refusal()
	}
	size := wire.EntrySize(e)
	c := l.open[name]
	if c == nil || !c.fits(size) {
		c = l.newCall(name, buffers.Get(size))
		l.open[name] = c
		l.shareds = append(l.shareds, c)
	}
	*c.entries = wire.AppendEntry(*c.entries, e)
	if forwarded != nil {
		*c.entries = forwarded.AppendField(*c.entries, c.count)
	}
	c.count++
	c.waiters = append(c.waiters, w)
	if !deadline.IsZero() {
		l.watchDeadline(c, w, deadline)
	}
	if c.trace == "" {
		c.trace = trace
	}
	l.wake()
	return nil
}

// begin queues the entries as one message. Compressed entries name the session whose server accepts
// them: the next session may reach an older server.
func (l *lane) begin(ctx context.Context, name string, once *stream.Once, entries *[]byte, count int, only *session) (*call, error) {
	trace, forwarded := traceOf(ctx), invocation.CallFrom(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, l.refusal()
	}
	if only != nil && only != l.session {
		return nil, stream.Errorf(stream.CodeUnavailable, "the put stream has ended")
	}
	if forwarded != nil {
		*entries = forwarded.AppendField(*entries, 0)
	}
	c := l.newCall(name, entries)
	c.once, c.trace, c.count, c.many = once, trace, count, l.waiters.Get().(*waiter)
	l.manys = append(l.manys, c)
	l.wake()
	return c, nil
}

// await waits for the answer to a message. ctx's end takes the message back if it was
// not sent yet.
func (l *lane) await(ctx context.Context, c *call) ([]wire.PutResult, error) {
	w := c.many
	select {
	case r := <-w.done:
		l.waiters.Put(w)
		if r.err != nil {
			return nil, r.err
		}
		reportRepeated(ctx, r.results...)
		return r.results, nil
	case <-ctx.Done():
		if l.takeBack(c) {
			return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "the put was canceled before it was sent")
		}
		return nil, stream.Wrap(stream.CodeUnknownOutcome, ctx.Err(), "stopped waiting for the response; the put may have been stored")
	}
}

// reportRepeated completes the identity of an SDK call that a node forwards. A node's client has one connection and
// no shard map, so such a put is one message with the records in their order.
func reportRepeated(ctx context.Context, results ...wire.PutResult) {
	if forwarded := invocation.CallFrom(ctx); forwarded != nil {
		for i := range results {
			forwarded.Repeated[i] = results[i].Repeated
		}
	}
}

func (l *lane) newCall(name string, entries *[]byte) *call {
	l.lastID++
	return &call{id: l.lastID, stream: name, entries: entries, since: time.Now()}
}

func (l *lane) takeBack(c *call) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, queued := range l.manys {
		if queued == c {
			l.manys = append(l.manys[:i], l.manys[i+1:]...)
			buffers.Put(c.entries)
			return true
		}
	}
	return false
}

// wake makes sure that somebody sends what is queued. l.mu is held.
func (l *lane) wake() {
	if l.session == nil {
		l.session = newSession(l)
		l.client.wg.Go(l.session.run)
		return
	}
	select {
	case l.session.queued <- struct{}{}:
	default:
	}
}

// take gives the oldest message that may be sent now, nil if there is none.
func (l *lane) take(s *session) *call {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.session != s {
		return nil // it has ended: what is queued is the next one's
	}
	next := l.nextShared(s)
	var c *call
	switch {
	case next >= 0 && (len(l.manys) == 0 || l.shareds[next].id < l.manys[0].id):
		c = l.shareds[next]
		l.shareds = slices.Delete(l.shareds, next, next+1)
		if l.open[c.stream] == c {
			delete(l.open, c.stream)
		}
		s.shared = append(s.shared, c.stream)
	case len(l.manys) > 0:
		c, l.manys = l.manys[0], l.manys[1:]
	default:
		return nil
	}
	c.since = time.Now()
	c.bytes = len(*c.entries)
	s.taken, s.takenBytes = c.since, c.bytes
	s.sent++
	c.place = s.sent
	s.flying[c.id] = c
	return c
}

// nextShared returns the index of the oldest shared message that may be sent, or -1. A message has
// records of one stream, so it waits only for that stream's messages. l.mu is held.
func (l *lane) nextShared(s *session) int {
	if len(s.shared) >= sharedPerLane {
		return -1
	}
	held := make([]string, 0, sharedPerLane) // streams whose oldest message waits, and must not be overtaken
	for i, c := range l.shareds {
		if slices.Contains(held, c.stream) {
			continue
		}
		flying := 0
		for _, name := range s.shared {
			if name == c.stream {
				flying++
			}
		}
		if flying == 0 || flying < sharedInFlight && len(*c.entries) >= sharedWorth {
			return i
		}
		held = append(held, c.stream)
	}
	return -1
}

// unqueue takes all messages that wait.
func (l *lane) unqueue() []*call {
	waiting := append(l.manys, l.shareds...)
	l.manys, l.shareds = nil, nil
	clear(l.open)
	return waiting
}

func (l *lane) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
}

// idle tells that nobody waits for the lane. l.mu is held.
func (l *lane) idle() bool {
	return len(l.manys) == 0 && len(l.shareds) == 0 && (l.session == nil || len(l.session.flying) == 0)
}

// refusal is why a closed lane takes nothing.
func (l *lane) refusal() *stream.Error {
	if l.client.ctx.Err() != nil {
		return closedError()
	}
	return stream.Errorf(stream.CodeUnavailable, "node %s has left the cluster", l.node.addr)
}

// traceOf is the traceparent that a caller sends along, as calls with one answer do by
// themselves.
func traceOf(ctx context.Context) string {
	md, ok := metadata.FromOutgoingContext(ctx)
	if !ok || len(md.Get("traceparent")) == 0 {
		return ""
	}
	return md.Get("traceparent")[0]
}
