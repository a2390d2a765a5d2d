package jobs

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// ErrFenced means that another worker has taken over a job.
var ErrFenced = errors.New("another node has taken over the job")

// Fence is the right to commit for a job. Each commit rewrites one row of the job's partition, on the
// condition that nobody else has. A new worker reads that row and commits once, after which no earlier
// worker can, so safety depends on no clock.
//
// A Fence is not safe for concurrent use, and must be dropped after any error.
type Fence struct {
	KV        *kv.Store
	Partition kv.Partition
	Key       []byte // of the row
	Revision  uint64 // at which the worker has read or last written the row
	// OnRetry, if set, receives each temporary error of a commit, and nil after a success.
	OnRetry func(error)
}

// Commit applies txn together with a new value of the row, or returns [ErrFenced]. It retries temporary
// errors until ctx ends. The value must differ from that of every other commit by any worker, because it
// shows whether an attempt with an unknown outcome was applied. txn must have no conditions.
func (f *Fence) Commit(ctx context.Context, row []byte, txn kv.Txn) error {
	txn.If = []kv.Condition{{Key: f.Key, Revision: f.Revision}}
	txn.Put = append(txn.Put, kv.Put{Key: f.Key, Value: row})
	for failures := 1; ; failures++ {
		revision, err := f.KV.Commit(ctx, f.Partition, txn)
		if _, changed := errors.AsType[*kv.ConditionError](err); changed {
			var item kv.Item
			if item, err = f.KV.Get(ctx, f.Partition, f.Key); err == nil && !bytes.Equal(item.Value, row) {
				return ErrFenced
			}
			revision = item.Revision // an earlier attempt was applied
		}
		if err != nil && (ctx.Err() != nil || !stream.CodeOf(err).Retryable()) {
			return err
		}
		if f.OnRetry != nil {
			f.OnRetry(err)
		}
		if err == nil {
			f.Revision = revision
			return nil
		}
		if err := retry.Wait(ctx, retry.Backoff(10*time.Millisecond, time.Second, failures)); err != nil {
			return err
		}
	}
}
