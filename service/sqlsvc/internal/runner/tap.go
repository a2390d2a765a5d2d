package runner

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

const (
	// tapTimeout is how long a tap outlives its last reader's call.
	tapTimeout = 20 * time.Second
	tapBytes   = 1 << 20
	tapRows    = 10_000
	maxTaps    = 16
)

// taps holds the recent rows of the streams that someone is tailing.
type taps struct {
	mu     sync.Mutex
	active map[string]*tap // by stream
	closed []*tap          // but still subscribed
	feed   *source.Feed
}

// tap is shared by all readers of one stream.
type tap struct {
	id          string
	input       bool // it shows input rows, so their unused columns must be decoded
	expiry      *time.Timer
	unsubscribe func()

	mu    sync.Mutex
	rows  [][]byte
	bytes int
	first int64         // the number of rows[0]
	added chan struct{} // closed by the next row; nil if nobody waits
}

func newTaps() *taps { return &taps{active: map[string]*tap{}} }

// open returns the tap of a stream, and keeps it for tapTimeout.
func (ts *taps) open(ctx context.Context, name string, input bool) (*tap, error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t := ts.active[name]; t != nil {
		t.expiry.Reset(tapTimeout)
		return t, nil
	}
	if len(ts.active) == maxTaps {
		return nil, stream.Errorf(stream.CodeInUse, "At most %d streams of an application can be tailed at a time.", maxTaps)
	}
	t := &tap{id: rand.Text(), input: input}
	t.expiry = time.AfterFunc(tapTimeout, supervise.Func(ctx, func() { ts.close(name, t) }))
	ts.active[name] = t
	ts.selectColumns()
	return t, nil
}

func (ts *taps) close(name string, t *tap) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.active[name] != t {
		return
	}
	delete(ts.active, name)
	ts.selectColumns()
	if t.unsubscribe != nil {
		ts.closed = append(ts.closed, t)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.first, t.rows, t.bytes = t.first+int64(len(t.rows)), nil, 0
}

func (ts *taps) setFeed(feed *source.Feed) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.feed = feed
	ts.selectColumns()
}

func (ts *taps) selectColumns() {
	var all bool
	for _, t := range ts.active {
		all = all || t.input
	}
	if ts.feed != nil {
		ts.feed.DecodeAll(all)
	}
}

// subscribe updates the engine's subscriptions. Its goroutine calls it before each step.
func (ts *taps) subscribe(instance *engine.Instance, allColumns bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range ts.closed {
		t.unsubscribe()
	}
	ts.closed = nil
	for name, t := range ts.active {
		if t.unsubscribe == nil && (allColumns || !t.input) {
			t.unsubscribe, _ = instance.Subscribe(name, t.add)
		}
	}
}

func (t *tap) add(row value.Row) {
	data := value.Append(make([]byte, 0, 64), value.OfInt(row.Time))
	for _, v := range row.Values {
		data = value.Append(data, v)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows, t.bytes = append(t.rows, data), t.bytes+len(data)
	for len(t.rows) > tapRows || t.bytes > tapBytes && len(t.rows) > 1 {
		t.bytes -= len(t.rows[0])
		t.rows[0], t.rows = nil, t.rows[1:]
		t.first++
	}
	if t.added != nil {
		close(t.added)
		t.added = nil
	}
}

func (t *tap) end() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first + int64(len(t.rows))
}

// read returns the rows from number next on. If there are none, it waits until ctx ends.
func (t *tap) read(ctx context.Context, next int64) tailResponse {
	t.mu.Lock()
	defer t.mu.Unlock()
	if next >= t.first+int64(len(t.rows)) {
		if t.added == nil {
			t.added = make(chan struct{})
		}
		added := t.added
		t.mu.Unlock()
		select {
		case <-added:
		case <-ctx.Done():
		}
		t.mu.Lock()
	}
	count := int64(len(t.rows))
	unread := t.rows[min(max(next-t.first, 0), count):]
	return tailResponse{Tap: t.id, Next: t.first + count, Rows: slices.Concat(unread...), Skipped: max(t.first-next, 0)}
}
