package runner

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// signal wakes one goroutine. Notifications are kept until they are received, but do not add up.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// backoff is the last pause between attempts. The zero value precedes the first.
type backoff time.Duration

// wait reports whether the next pause has passed before ctx ended.
func (b *backoff) wait(ctx context.Context) bool {
	*b = min(max(*b*2, backoff(10*time.Millisecond)), backoff(2*time.Second))
	return retry.Sleep(ctx, time.Duration(*b))
}
