package delivery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/internal/host/memory"
)

// pool is memory for records that all workers share.
type pool struct {
	size int64
	free *memory.Share
	// small lets a shard with little traffic keep up while others queue for free.
	small *memory.Share

	mu    sync.Mutex
	holds map[*hold]struct{} // of records that wait to be more
}

func newPool(share, small *memory.Share) *pool {
	return &pool{size: share.Max(), free: share, small: small, holds: make(map[*hold]struct{})}
}

// hold is what one batch takes of a pool. One goroutine uses it at a time.
type hold struct {
	of    *pool
	taken int64 // guarded by of.mu, too
	small int64 // taken from of.small
	used  int64
	// backlog keeps the batch from using pool.small, where it would be cut at smallBytes.
	backlog bool
	// pressed hears that others need the memory: the batch is to go as it is.
	pressed chan struct{}
}

// quantum is how much is taken at once, so that small records cost little.
const quantum = 16 << 10

// smallBytes is the size up to which a batch may use pool.small.
const smallBytes = 64 << 10

func (p *pool) hold() *hold {
	h := &hold{of: p, pressed: make(chan struct{}, 1)}
	p.mu.Lock()
	p.holds[h] = struct{}{}
	p.mu.Unlock()
	return h
}

// add takes memory if there is some. The first record may be larger than all of it, if it has all.
func (h *hold) add(bytes int64) bool {
	alone := h.used == 0 && h.taken == h.of.size
	if missing := h.used + bytes - h.taken - h.small; missing > 0 && !alone {
		more := max(missing, quantum)
		switch {
		case h.of.free.TryAcquire(more):
			h.took(more)
		case !h.backlog && h.used+bytes <= smallBytes && h.of.small.TryAcquire(more):
			h.small += more
		default:
			return false
		}
	}
	h.used += bytes
	return true
}

// wait waits for memory, and has batches that wait sent off for it, the largest first. Who
// waits holds nothing, lest two wait for each other.
func (h *hold) wait(ctx context.Context, bytes int64) error {
	if h.taken > 0 { // from an earlier wait, for records that have since been read again
		h.of.free.Release(h.taken)
		h.took(-h.taken)
	}
	bytes = min(bytes, h.of.size)
	if !h.of.free.TryAcquire(bytes) {
		h.of.press(bytes)
		if err := h.of.free.Acquire(ctx, bytes); err != nil {
			return err
		}
	}
	h.took(bytes)
	return nil
}

func (h *hold) took(bytes int64) {
	h.of.mu.Lock()
	h.taken += bytes
	h.of.mu.Unlock()
}

// balance sends waiting batches early if other parts of the node need their memory.
func (p *pool) balance() {
	if excess := p.free.Excess(); excess > 0 {
		p.press(excess)
	}
}

func (p *pool) press(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	largest := slices.SortedFunc(maps.Keys(p.holds), func(a, b *hold) int { return cmp.Compare(b.taken, a.taken) })
	for _, h := range largest {
		if bytes <= 0 || h.taken == 0 {
			return
		}
		bytes -= h.taken
		select {
		case h.pressed <- struct{}{}:
		default: // it knows
		}
	}
}

// leave tells that the batch is on its way: to press it would be of no use.
func (h *hold) leave() {
	h.of.mu.Lock()
	delete(h.of.holds, h)
	h.of.mu.Unlock()
}

// release gives everything back. It may be called again.
func (h *hold) release() {
	h.leave()
	h.of.free.Release(h.taken)
	h.of.small.Release(h.small)
	h.taken, h.small, h.used = 0, 0, 0
}

// move has another pool keep what is taken, if it has room.
func (h *hold) move(to *pool) bool {
	if !to.free.Overdraw(h.taken) {
		return false
	}
	h.of.free.Release(h.taken)
	h.of = to
	return true
}
