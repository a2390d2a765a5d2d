//go:build faults && linux

package growth

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// load puts batches into a stream, with one attempt each, and counts the results.
type load struct {
	client  *client.Client
	stream  string
	ctx     context.Context
	cancel  context.CancelFunc
	callers sync.WaitGroup

	mu     sync.Mutex
	period period
}

// period describes the puts that ended in a span of time.
type period struct {
	began          time.Time
	length         time.Duration
	stored, failed int            // records
	byShard        map[uint32]int // stored records
	longest        time.Duration  // from when a batch was due until its last result
	lastFailure    error
}

func (p period) rate() float64 { return float64(p.stored) / p.length.Seconds() }

func newLoad(t testing.TB, c *client.Client, stream string) *load {
	l := &load{client: c, stream: stream}
	l.ctx, l.cancel = context.WithCancel(t.Context())
	t.Cleanup(l.stop)
	l.take()
	return l
}

// saturate starts callers that each put one batch after the other.
func (l *load) saturate(callers int, next func() []client.Record) {
	for range callers {
		l.callers.Go(func() {
			for l.ctx.Err() == nil {
				l.put(time.Now(), next())
			}
		})
	}
}

// pace starts a put at every interval, whether or not the earlier ones have ended.
func (l *load) pace(interval time.Duration, next func() []client.Record) {
	l.callers.Go(func() {
		for due := time.Now(); retry.Sleep(l.ctx, time.Until(due)); due = due.Add(interval) {
			l.callers.Go(func() { l.put(due, next()) })
		}
	})
}

func (l *load) put(due time.Time, batch []client.Record) {
	results, err := l.client.PutBatch(context.WithoutCancel(l.ctx), l.stream, batch) // so that stop hides no slow put
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.period
	p.longest = max(p.longest, time.Since(due))
	if results == nil {
		p.failed, p.lastFailure = p.failed+len(batch), err
	}
	for _, r := range results {
		if r.Err != nil {
			p.failed, p.lastFailure = p.failed+1, r.Err
			continue
		}
		p.stored++
		p.byShard[r.Sequence.Shard]++
	}
}

// take returns the period since the last call, and begins the next.
func (l *load) take() period {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.period
	p.length = time.Since(p.began)
	l.period = period{began: time.Now(), byShard: map[uint32]int{}}
	return p
}

// takeAfter waits, and then calls take.
func (l *load) takeAfter(d time.Duration) period {
	time.Sleep(d)
	return l.take()
}

func (l *load) stop() {
	l.cancel()
	l.callers.Wait()
}
