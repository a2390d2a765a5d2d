package schedule

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

const (
	// admitTimeout is how long a transaction waits for others to leave it memory.
	admitTimeout = 2 * time.Second
	// txnOverhead is the memory that a waiting transaction uses beside its own bytes.
	txnOverhead = 1 << 10
)

// Budget limits the memory of transactions in progress.
type Budget struct{ free *memory.Share }

// NewBudget returns a budget that takes its memory from a share.
func NewBudget(share *memory.Share) Budget { return Budget{share} }

// Admit waits briefly for room. A transaction larger than the whole budget is admitted alone.
func (b Budget) Admit(ctx context.Context, size int) (release func(), err error) {
	n := min(int64(size)+txnOverhead, b.free.Max())
	if !b.free.TryAcquire(n) {
		waiting, cancel := context.WithTimeout(ctx, admitTimeout)
		defer cancel()
		if b.free.Acquire(waiting, n) != nil {
			if ctx.Err() != nil {
				return nil, Canceled(ctx)
			}
			return nil, stream.Errorf(stream.CodeOverloaded, "the node's limit of %d bytes of transactions in progress is reached; nothing was applied", b.free.Capacity())
		}
	}
	return func() { b.free.Release(n) }, nil
}

// WithHold is memory.WithHold for a transaction that was admitted.
func (b Budget) WithHold(ctx context.Context, size int) context.Context {
	return memory.WithHold(ctx, b.free, int64(size)+txnOverhead, nil)
}

// Canceled returns the error for a request whose context ended while it waited.
func Canceled(ctx context.Context) error {
	return stream.Wrap(stream.CodeUnavailable, ctx.Err(), "the request ended before it was served; nothing was applied")
}
