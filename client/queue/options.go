package queue

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// maxWindow limits concurrency, and prefetch.
const maxWindow = 10_000

type config struct {
	concurrency, prefetch int
	visibility            *time.Duration
	timeout, grace        time.Duration
	base, most            time.Duration
	packed                bool
	onError               func(error)
	onExpired             func(client.Expired)
}

// An Option configures Queue.Work.
type Option func(*config)

// WithConcurrency sets how many handlers run at once, from 1 to 10,000. The default is 16.
func WithConcurrency(n int) Option { return func(c *config) { c.concurrency = n } }

// WithPrefetch lets the worker hold up to n more records than it has handlers, at most 10,000. Each
// receive waits for a replicated write, so a few hundred greatly raise the throughput of fast handlers.
// But other workers cannot take those records, and a crash counts as a receive of each. The default is 0.
func WithPrefetch(n int) Option { return func(c *config) { c.prefetch = n } }

// WithVisibility overrides the queue's visibility timeout, from 1 s to 12 h. The worker extends the
// timeout while it holds a record, so d sets how soon the records of a crashed worker return. If no
// extension succeeds for 90 % of d, as in an outage, the handler's context is canceled with ErrLost.
func WithVisibility(d time.Duration) Option { return func(c *config) { c.visibility = &d } }

// WithTimeout limits the time for one delivery. After d, the handler's context is canceled and the
// worker stops extending the visibility timeout, so that a stuck handler cannot keep its record
// forever. A prefetched record that has waited d for a handler is released.
// The default is 15 minutes; 0 means no limit.
func WithTimeout(d time.Duration) Option { return func(c *config) { c.timeout = d } }

// WithBackoff sets how long a record stays hidden after its handler fails. The delay starts at base
// and doubles with each receive, up to most. Jitter shortens it by up to half, and it is rounded up
// to seconds. The default is 2 s to 5 minutes, which spreads six receives over about 45 s.
func WithBackoff(base, most time.Duration) Option {
	return func(c *config) { c.base, c.most = base, most }
}

// WithGrace sets how long running handlers may continue after Work's context ends, before their own
// contexts are canceled. Their records stay hidden meanwhile; a handler whose record cannot be kept
// hidden is canceled earlier. The default is 10 s.
func WithGrace(d time.Duration) Option { return func(c *config) { c.grace = d } }

// WithPacked passes records to the handler as they are stored, without deaggregating or
// decompressing them.
func WithPacked() Option { return func(c *config) { c.packed = true } }

// WithErrors sets the function that receives the errors that do not stop the worker: a *RecordError
// for one record, or a transient error of the cluster. It is called by one goroutine at a time and
// must not block. By default, errors are logged with slog.Warn.
func WithErrors(f func(error)) Option { return func(c *config) { c.onError = f } }

// OnExpired calls report, which must not block, within seconds after the queue finds that records
// have expired before their first delivery. Every worker with this option gets each report, and may
// get it again after a reconnection. Stats.Expired counts the records that expire after a delivery.
// By default, only the node logs a warning.
func OnExpired(report func(client.Expired)) Option { return func(c *config) { c.onExpired = report } }

func newConfig(name string, opts []Option) (config, error) {
	c := config{
		concurrency: 16, timeout: 15 * time.Minute, grace: 10 * time.Second, base: 2 * time.Second, most: 5 * time.Minute,
		onError: func(err error) { slog.Warn("queue worker error", "queue", name, "error", err) },
	}
	for _, o := range opts {
		o(&c)
	}
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, invalid(format, args...))
		}
	}
	require(c.concurrency >= 1 && c.concurrency <= maxWindow, "the concurrency must be 1 to %d, not %d", maxWindow, c.concurrency)
	require(c.prefetch >= 0 && c.prefetch <= maxWindow, "the prefetch must be 0 to %d, not %d", maxWindow, c.prefetch)
	require(c.visibility == nil || *c.visibility >= time.Second && *c.visibility <= maxVisibility, "a worker's visibility timeout must be 1s to 12h, not %v", c.visibility)
	require(c.timeout >= 0 && c.grace >= 0, "the timeout (%v) and the grace period (%v) must not be negative", c.timeout, c.grace)
	require(c.base >= 0 && c.base <= c.most && c.most <= maxVisibility, "WithBackoff(%v, %v) is invalid: it requires 0 <= base <= most <= 12h", c.base, c.most)
	require(c.onError != nil, "WithErrors needs a function")
	return c, errors.Join(errs...)
}

// backoff returns the delay after a number of consecutive failures, starting at 1.
func backoff(base, most time.Duration, failures int) time.Duration {
	d := retry.Backoff(base, most, failures)
	return d - rand.N(d/2+1)
}

// retryDelay is the backoff after errors of the cluster.
func retryDelay(failures int) time.Duration {
	return backoff(100*time.Millisecond, 2*time.Second, failures)
}
