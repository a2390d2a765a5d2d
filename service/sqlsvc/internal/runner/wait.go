package runner

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// backoff is the last pause between attempts. The zero value precedes the first.
type backoff time.Duration

// wait reports whether the next pause has passed before ctx ended.
func (b *backoff) wait(ctx context.Context) bool {
	*b = min(max(*b*2, backoff(10*time.Millisecond)), backoff(2*time.Second))
	return retry.Sleep(ctx, time.Duration(*b))
}
