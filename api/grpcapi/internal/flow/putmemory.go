package flow

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/memory"
)

// PutMemory limits the batches of all put streams. A stream with a batch for which there is no room
// reads nothing more: its client waits, and sends nothing twice. It is safe for concurrent use.
type PutMemory struct {
	// Coming limits what announced batches hold while they arrive, which takes as long as their
	// clients like. The rest has room for any other batch. A stream that waits for it holds nothing.
	Coming *semaphore.Weighted

	batches, waiting *memory.Share
}

// NewPutMemory returns memory for batches of up to maxBatch bytes. waiting counts what has arrived
// for streams that wait.
func NewPutMemory(batches, waiting *memory.Share, maxBatch int64) PutMemory {
	return PutMemory{semaphore.NewWeighted(batches.Max() - maxBatch), batches, waiting}
}

// Acquire waits for room for a batch, while its stream holds arrived bytes. It reports false if ctx
// ends, or at once if too much is waiting already.
func (m PutMemory) Acquire(ctx context.Context, bytes, arrived int64) bool {
	if m.batches.Admit(bytes) {
		return true
	}
	if !m.waiting.Overdraw(arrived) {
		return false
	}
	defer m.waiting.Release(arrived)
	return m.batches.Acquire(ctx, bytes) == nil
}

// Release gives back the room of a batch.
func (m PutMemory) Release(bytes int64) { m.batches.Release(bytes) }
