package cluster

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// refreshInterval is how often a node confirms that its metadata is up to date.
	refreshInterval = 10 * time.Second
	// refreshRetry is the delay after a failed confirmation.
	refreshRetry = time.Second
)

// freshnessTracker tracks when this node's metadata was last confirmed to be up to date. Heartbeats from
// the leader do not prove that, because the replica may be stalled or lagging. The zero value was
// never confirmed.
type freshnessTracker struct {
	confirmedAt atomic.Int64 // monotonic time plus one; 0 means never
}

// Confirm records that this node has applied everything that the leader had at the given time.
func (k *freshnessTracker) Confirm(at time.Duration) {
	for {
		was := k.confirmedAt.Load()
		if int64(at)+1 <= was || k.confirmedAt.CompareAndSwap(was, int64(at)+1) {
			return
		}
	}
}

// Age returns the time since the last confirmation.
func (k *freshnessTracker) Age(now time.Duration) time.Duration {
	as := k.confirmedAt.Load()
	if as == 0 {
		return math.MaxInt64
	}
	return now - time.Duration(as-1)
}

// refreshLoop runs a read barrier periodically until ctx ends. The barrier records the confirmation.
func refreshLoop(ctx context.Context, freshen func(context.Context) error) {
	for {
		next := refreshInterval
		if freshen(ctx) != nil {
			next = refreshRetry
		}
		if !retry.Sleep(ctx, next) {
			return
		}
	}
}
