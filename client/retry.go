package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// RetryPolicy controls how the client retries failed calls. WithRetry lists the defaults.
type RetryPolicy struct {
	// Attempts is the maximum number of attempts per call; 1 disables retries.
	Attempts int
	// Base and Max bound the exponential backoff. It starts at Base, doubles with each attempt up
	// to Max, and uses full jitter.
	Base, Max time.Duration
	// Budget is the size of a token bucket, shared by all calls of the client, that prevents retry
	// storms. Each retry takes one token. The bucket gains ten tokens per second and one per five
	// successful calls. While it is empty, calls are not retried. A read or subscription that leaves a
	// slow node for the shard's leader takes no token.
	Budget int
}

func (p RetryPolicy) validate() error {
	if p.Attempts < 1 || p.Base <= 0 || p.Max < p.Base || p.Budget < 0 {
		return fmt.Errorf("invalid RetryPolicy %+v: Attempts and Base must be positive, Max at least Base, and Budget not negative", p)
	}
	return nil
}

// pause is how long to wait before attempt n, the first retry being 1.
func (p RetryPolicy) pause(n int) time.Duration {
	top := p.Max
	if n < 20 && p.Base <= top>>(n-1) {
		top = p.Base << (n - 1)
	}
	return time.Duration(rand.Int64N(int64(top)) + 1)
}

// budget keeps an outage from being answered with a storm of retries.
type budget struct {
	mu     sync.Mutex
	most   float64
	tokens float64
	filled time.Time
}

const (
	budgetPerSecond  = 10
	budgetPerSuccess = 0.2
)

func newBudget(most int) *budget {
	return &budget{most: float64(most), tokens: float64(most), filled: time.Now()}
}

func (b *budget) take(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tokens = min(b.most, b.tokens+budgetPerSecond*max(0, now.Sub(b.filled).Seconds()))
	b.filled = now
	if b.tokens < 1 {
		return false
	}
	b.tokens--
	return true
}

func (b *budget) success() {
	b.mu.Lock()
	b.tokens = min(b.most, b.tokens+budgetPerSuccess)
	b.mu.Unlock()
}

// do runs attempts of one call that sends so many bytes until one succeeds, fails for
// good, or ctx, the attempts or the budget end.
func (c *Client) do(ctx context.Context, bytes int, attempt func(context.Context) error) error {
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	for n := 1; ; n++ {
		err := c.once(ctx, bytes, attempt)
		if err == nil {
			c.budget.success()
			return nil
		}
		if n >= c.cfg.retry.Attempts || !c.mayRetry(ctx, err) {
			return err
		}
		if !sleep(ctx, c.cfg.retry.pause(n)) {
			return err
		}
	}
}

func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has || c.cfg.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, c.cfg.timeout)
}

// until returns ctx with a deadline, unless that is zero.
func until(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	if deadline.IsZero() {
		return ctx, func() {}
	}
	return context.WithDeadline(ctx, deadline)
}

// onlyAttempt runs a call that is not retried. WithTimeout may allow it less than WithAttemptTimeout.
func (c *Client) onlyAttempt(ctx context.Context, bytes int, attempt func(context.Context) error) error {
	if c.cfg.timeout < c.attemptTimeout(bytes) {
		var cancel context.CancelFunc
		ctx, cancel = c.bounded(ctx)
		defer cancel()
	}
	return c.once(ctx, bytes, attempt)
}

// sendRate is at least how many bytes a second go over a line that is worth waiting for.
const sendRate = 1 << 20

// attemptTimeout is how long an attempt to send so many bytes may take.
func (c *Client) attemptTimeout(bytes int) time.Duration {
	return c.cfg.attemptTimeout + time.Duration(bytes)*time.Second/sendRate
}

func (c *Client) once(ctx context.Context, bytes int, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.attemptTimeout(bytes))
	defer cancel()
	return attempt(ctx)
}

func (c *Client) mayRetry(ctx context.Context, err error) bool {
	if ctx.Err() != nil || !c.retryable(stream.CodeOf(err)) || errors.Is(err, ErrClosed) {
		return false
	}
	// A move replaces a pending call, so it adds no load. All readers of a slow node move at once.
	return errors.Is(err, errMoved) || c.budget.take(time.Now())
}

func (c *Client) retryable(code stream.Code) bool {
	return code.Retryable() && (code != stream.CodeUnknownOutcome || c.cfg.retryUnknown)
}

// sleep waits d. It tells whether ctx still runs afterwards; it does not begin to
// wait for what the deadline will not let happen.
func sleep(ctx context.Context, d time.Duration) bool {
	if deadline, has := ctx.Deadline(); has && time.Until(deadline) <= d {
		return false
	}
	return retry.Sleep(ctx, d)
}
