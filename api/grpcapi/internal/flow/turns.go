package flow

import (
	"context"
	"time"
)

const (
	// TurnBytes is how much a subscription may read in its turn.
	TurnBytes = 256 << 10

	maxTurns = 32
	// turnLength keeps reads that wait for a slow disk or object store from delaying the others.
	turnLength = 50 * time.Millisecond
)

// Turns lets the subscriptions of a wide replay read a few at a time, in order of arrival. If all read at
// once, each could have so little memory that finding its place would cost more than reading its records.
type Turns chan struct{}

// NewTurns returns the turns of one server.
func NewTurns() Turns { return make(Turns, maxTurns) }

// Take waits for a turn, which ends when the caller calls end, or by itself after a short time.
func (t Turns) Take(ctx context.Context) (end func(), err error) {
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
