package ingest

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/stream"
)

// acquireTimeout is how long records wait for room before their put is told to come back.
const acquireTimeout = 5 * time.Second

// writeSemaphore bounds the bytes of records that are on their way to a group's log. Who finds no
// room waits, and is not overtaken: small records would else keep large ones out for ever.
// Records for one node have a share at limit, so that one that is slow leaves room for
// those of the others.
//
// Puts of other nodes have a room of their own. In a common one two nodes could wait
// for each other, each full of what it forwards.
type writeSemaphore struct {
	limit int64
	share int64
	free  *semaphore.Weighted

	mu     sync.Mutex
	shares map[string]*semaphore.Weighted // by node, "" being this one alone
}

func newWriteSemaphore(limit, share int64) *writeSemaphore {
	return &writeSemaphore{limit: limit, share: max(share, 1), free: semaphore.NewWeighted(limit), shares: map[string]*semaphore.Weighted{}}
}

var errBufferFull = stream.Errorf(stream.CodeOverloaded, "the write buffer is full; retry with backoff")

// shareOf is what is free of a node's share.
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

// acquire waits for room for what goes to a node, and tells how much leave has to give back.
// What is larger than the share has it for itself.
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
