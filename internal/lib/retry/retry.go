// Package retry waits between attempts: for a fixed time, or with exponential backoff.
//
// It does not decide which errors to retry. That depends on whether the caller's operation is
// idempotent.
package retry

import (
	"context"
	"time"
)

// Wait blocks until d has passed or ctx has ended, and returns ctx.Err().
func Wait(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// Sleep is like [Wait], but reports whether ctx is still running.
func Sleep(ctx context.Context, d time.Duration) bool { return Wait(ctx, d) == nil }

// Backoff returns the delay after a number of consecutive failures. The delay is first after one
// failure, and doubles with each further one up to most. It has no jitter.
func Backoff(first, most time.Duration, failures int) time.Duration {
	d := first
	for ; failures > 1 && d > 0 && d < most; failures-- {
		if d > most/2 {
			return most // doubling could overflow
		}
		d *= 2
	}
	return min(d, most)
}
