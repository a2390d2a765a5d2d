package producer

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Config.Timeout holds wherever a record waits. A sweep fails the late records in all queues, whatever
// their lanes are waiting for. A batch that may have been sent belongs to its lane, which bounds its
// own waits and then fails the batch's late records.

// errTimeout is the error of a late record whose lane has seen no failure.
var errTimeout = stream.Wrap(stream.CodeUnavailable, context.DeadlineExceeded, "the record was not stored within Config.Timeout")

// sweepInterval is the time between sweeps. It is also how long a late record may wait for a response,
// so that a backlog that moves at the edge of the timeout does not get unknown outcomes.
func (c *Config) sweepInterval() time.Duration {
	return min(max(c.Timeout/20, 50*time.Millisecond), 500*time.Millisecond)
}

func (p *Producer) late(r *pending) bool { return p.clock()-r.since >= p.cfg.Timeout }

// startSweeps makes sure that sweeps run. The producer's lock is held.
func (p *Producer) startSweeps() {
	if !p.sweeping && !planted.On(planted.ProducerNoSweep) {
		p.sweeping = true
		p.wg.Go(func() {
			for retry.Sleep(p.ctx, p.cfg.sweepInterval()) && p.sweep() {
			}
		})
	}
}

// sweep fails the late records in all queues. It reports whether another sweep is needed.
func (p *Producer) sweep() (again bool) {
	var late []*pending
	var causes []error
	now := p.clock()
	p.mu.Lock()
	p.shards.each(func(l *lane) {
		again = again || l.running
		l.queue = slices.DeleteFunc(l.queue, func(r *pending) bool {
			if now-r.since < p.cfg.Timeout {
				return false
			}
			l.bytes -= r.record.Size()
			late, causes = append(late, r), append(causes, l.timeoutError())
			return true
		})
	})
	p.sweeping = again
	p.mu.Unlock()
	p.answer(late, func(i int) Result { return Result{Err: causes[i]} })
	return again
}

// timeoutError returns why the lane's queued records are late. An unknown outcome is about another batch.
// The producer's lock is held.
func (l *lane) timeoutError() error {
	if l.failure == nil || uncertain(l.failure) {
		return errTimeout
	}
	return l.failure
}

// bound returns a context for waiting on behalf of a batch. It ends soon after the oldest record is late.
func (l *lane) bound(b *batch) (context.Context, context.CancelFunc) {
	now := l.p.clock()
	oldest := now
	for _, r := range b.records {
		oldest = min(oldest, r.since)
	}
	const forever = 100 * 365 * 24 * time.Hour // keeps the sum from overflowing
	left := min(max(l.p.cfg.Timeout-(now-oldest), 0), forever)
	return context.WithTimeout(l.p.ctx, left+l.p.cfg.sweepInterval())
}

// failLate fails the late records of the batch that may be stored. If records remain, the lane must
// keep sending the batch unchanged. It does so from a copy, because callers may reuse the data of
// records that have a result.
func (l *lane) failLate(why error) {
	b := l.unsure
	if planted.On(planted.ProducerHidesDoubt) {
		b.markUnsure(false)
		why = errTimeout
	}
	var late, waiting []*pending
	var places []place
	for i, r := range b.records {
		if l.p.late(r) {
			late = append(late, r)
		} else {
			waiting, places = append(waiting, r), append(places, b.places[i])
		}
	}
	if len(waiting) == 0 {
		l.unsure = nil
	} else if len(late) > 0 {
		b.detach()
	}
	b.records, b.places = waiting, places
	l.p.fail(late, why)
}
