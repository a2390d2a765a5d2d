package flow

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/host/memory"
)

// PutMemory limits the batches of all put streams. A stream with a batch for which there is no room
// reads nothing more: its client waits, and sends nothing twice. It is safe for concurrent use.
type PutMemory struct {
	coming           *semaphore.Weighted // limits announced batches until they have room in batches
	batches, waiting *memory.Share
}

// NewPutMemory returns memory for batches of up to maxBatch bytes. waiting counts what has arrived
// for streams that wait.
func NewPutMemory(batches, waiting *memory.Share, maxBatch int64) PutMemory {
	return PutMemory{semaphore.NewWeighted(batches.Max() - maxBatch), batches, waiting}
}

// Expect waits until an announced batch may be read, while its stream holds arrived bytes. The batch
// takes as long as its client likes, so it gets no room yet that other streams could be waiting for.
// The caller must call done once Acquire has returned for the batch, or the batch has failed to arrive.
func (m PutMemory) Expect(ctx context.Context, bytes, arrived int64) (done func(), ok bool) {
	if !m.waiting.Overdraw(arrived) {
		return nil, false
	}
	defer m.waiting.Release(arrived)
	if m.coming.Acquire(ctx, bytes) != nil {
		return nil, false
	}
	m.waiting.Add(bytes)
	return func() {
		m.waiting.Release(bytes)
		m.coming.Release(bytes)
	}, true
}

// Acquire waits for room for a batch, while its stream holds arrived bytes. It reports false if ctx
// ends, or at once if too much is waiting already.
func (m PutMemory) Acquire(ctx context.Context, bytes, arrived int64) bool {
	if m.batches.Admit(bytes) {
		return true
	}
	if arrived > 0 && !m.waiting.Overdraw(arrived) {
		return false
	}
	defer m.waiting.Release(arrived)
	return m.batches.Acquire(ctx, bytes) == nil
}

// WithHold is memory.WithHold for a batch that has its room.
func (m PutMemory) WithHold(ctx context.Context, bytes int64, onStall func()) context.Context {
	return memory.WithHold(ctx, m.batches, bytes, onStall)
}

// Release gives back the room of a batch.
func (m PutMemory) Release(bytes int64) { m.batches.Release(bytes) }
