package flow

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// TurnBytes is how much a subscription may read in its turn.
	TurnBytes = 256 << 10

	maxTurns = 32
	// turnLength keeps reads that wait for a slow disk or object store from delaying the others.
	turnLength = 250 * time.Millisecond
	// A read waits up to drainWait for other messages to be sent, unless one is older than stalledAfter.
	drainWait, stalledAfter = 100 * time.Millisecond, 500 * time.Millisecond
)

// Turns lets the subscriptions of a wide replay read a few at a time, in order of arrival. If all read at
// once, each could have so little memory that finding its place would cost more than reading its records.
type Turns chan struct{}

// NewTurns returns the turns of one server.
func NewTurns() Turns { return make(Turns, maxTurns) }

// Enlarge returns how much a subscription may read instead of its fair part of the share. The caller
// must call end after the read. oldestAge returns the age of the oldest message that holds memory.
//
// Enlarged messages take at most half of the share, because their subscribers may stall.
func (t Turns) Enlarge(ctx context.Context, fair int, share *memory.Share, oldestAge func() time.Duration) (bytes int, end func(), err error) {
	if fair >= TurnBytes {
		return fair, func() {}, nil
	}
	if end, err = t.take(ctx); err != nil {
		return 0, nil, err
	}
	// Small messages would keep the share full, so it is better to let the connections send first.
	for begun := time.Now(); share.Used() >= share.Capacity()/2; {
		if oldestAge() >= stalledAfter || time.Since(begun) > drainWait || !retry.Sleep(ctx, drainWait/20) {
			return fair, end, nil
		}
	}
	return TurnBytes, end, nil
}

// take waits for a turn, which ends when the caller calls end, or by itself after a short time.
func (t Turns) take(ctx context.Context) (end func(), err error) {
	select {
	case t <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	overdue := time.AfterFunc(turnLength, func() { <-t })
	return func() {
		if overdue.Stop() {
			<-t
		}
	}, nil
}
