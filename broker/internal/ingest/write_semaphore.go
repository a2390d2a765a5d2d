package ingest

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/stream"
)

// acquireTimeout is how long a put waits for the semaphore before the client is told to retry.
const acquireTimeout = 5 * time.Second

// writeSemaphore bounds the bytes of records in flight to the groups' logs. Waiters are served in
// order, or small records could starve large ones. Each destination node gets at most a share, so
// that a slow node does not block writes to the others.
//
// Forwarded puts use a separate semaphore. With a shared one, two nodes could deadlock, each full of
// records for the other.
type writeSemaphore struct {
	limit int64
	share int64
	free  *semaphore.Weighted

	mu     sync.Mutex
	shares map[string]*semaphore.Weighted // by node; "" is this node, for local puts
}

func newWriteSemaphore(limit, share int64) *writeSemaphore {
	return &writeSemaphore{limit: limit, share: max(share, 1), free: semaphore.NewWeighted(limit), shares: map[string]*semaphore.Weighted{}}
}

var errBufferFull = stream.Errorf(stream.CodeOverloaded, "the write buffer is full; retry with backoff")

// shareOf returns the semaphore for a node's share.
func (r *writeSemaphore) shareOf(node string) *semaphore.Weighted {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.shares[node]
	if s == nil {
		s = semaphore.NewWeighted(r.share)
		r.shares[node] = s
	}
	return s
}

// acquire reserves bytes for a send to a node, and returns the amount to release. A send larger than
// the share takes the whole share.
func (r *writeSemaphore) acquire(ctx context.Context, node string, bytes int64) (held int64, err error) {
	held = min(bytes, r.share)
	share := r.shareOf(node)
	if share.TryAcquire(held) {
		if r.free.TryAcquire(held) {
			return held, nil
		}
		share.Release(held)
	}
	ctx, cancel := context.WithTimeout(ctx, acquireTimeout)
	defer cancel()
	if share.Acquire(ctx, held) != nil {
		return 0, errBufferFull
	}
	if r.free.Acquire(ctx, held) != nil {
		share.Release(held)
		return 0, errBufferFull
	}
	return held, nil
}

func (r *writeSemaphore) release(node string, held int64) {
	r.free.Release(held)
	r.shareOf(node).Release(held)
}
