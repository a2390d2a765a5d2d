// Package schedule decides when requests to the key-value store run: it admits them within a memory
// budget, batches them, and lets writers of the same key take turns. It affects no result, and knows
// nothing of Raft or storage.
package schedule

import (
	"context"
	"runtime"
)

const fullBatchBytes = 512 << 10 // a batch of this size takes nothing more

// ServeBatches passes what arrives on queue to serve, one batch at a time, until ctx ends.
func ServeBatches[T interface{ Size() int }](ctx context.Context, queue <-chan T, serve func([]T)) {
	for {
		select {
		case first := <-queue:
			runtime.Gosched() // a response wakes many callers; let them queue, or the first goes alone
			serve(gather(first, queue))
		case <-ctx.Done():
			return
		}
	}
}

// gather returns first and whatever else is waiting, up to fullBatchBytes.
func gather[T interface{ Size() int }](first T, queue <-chan T) []T {
	batch := []T{first}
	for size := first.Size(); size < fullBatchBytes; {
		select {
		case next := <-queue:
			batch, size = append(batch, next), size+next.Size()
		default:
			return batch
		}
	}
	return batch
}
