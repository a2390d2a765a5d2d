package store

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/stream"
)

const (
	// freeBytes is what a request may hold without a reservation, so that large scans and slow
	// clients cannot delay the renewal of a lease. A connection's buffers cost about as much.
	freeBytes     = 32 << 10
	memoryTimeout = 10 * time.Second
)

var errNeedsMemory = errors.New("the request must wait for memory")

// pool is memory that requests get in order of arrival.
type pool struct {
	*memory.Share
	perRequest int64 // the largest reservation
}

// pools divides the node's memory for items, so that a small request, such as the scan of a lease
// table, never waits for a large one. A request that exceeds the large pool has that pool to itself.
type pools struct{ small, large pool }

func newPools(plan *memory.Plan, total int64) *pools {
	small, large := plan.ShareOr(memory.SmallItems, total/4), plan.ShareOr(memory.LargeItems, total-total/4)
	return &pools{small: pool{small, small.Max() / 4}, large: pool{large, large.Max()}}
}

// reservation is a session's share of the node's memory for items. Their size is known only after they
// are read. A session that cannot reserve it at once drops what it holds, waits, and starts again,
// so waiting sessions hold nothing and cannot deadlock.
type reservation struct {
	pools      *pools
	pool       *pool // that held is from
	used, held int64
}

func (r *reservation) isSmall() bool { return r.used-freeBytes <= r.pools.small.perRequest }

// use counts n more bytes. A small request may also take memory that no large one is waiting for.
func (r *reservation) use(n int) error {
	r.used += int64(n)
	needed := min(r.used-freeBytes, r.pools.large.perRequest)
	if needed <= r.held || r.isSmall() && r.tryHold(&r.pools.small, needed) || r.tryHold(&r.pools.large, needed) {
		return nil
	}
	return errNeedsMemory
}

// tryHold grows the reservation to n bytes, all from p, if that needs no wait.
func (r *reservation) tryHold(p *pool, n int64) bool {
	missing := n
	if p == r.pool {
		missing -= r.held
	}
	if !p.TryAcquire(missing) {
		return false
	}
	if p != r.pool {
		r.release()
	}
	r.pool, r.held = p, n
	return true
}

// wait reserves memory for the next attempt. The last one usually stopped at its rows, before it had
// decoded them, so the next gets three times as much.
func (r *reservation) wait(ctx context.Context) error {
	r.release()
	ctx, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	r.pool = &r.pools.large
	if r.isSmall() {
		r.pool = &r.pools.small
	}
	wanted := min(3*r.used, r.pool.perRequest)
	if r.pool.Acquire(ctx, wanted) != nil {
		return stream.Errorf(stream.CodeOverloaded, "the node's limit of %d bytes for table requests of this size is reached; nothing was applied", r.pool.Capacity())
	}
	r.held = wanted
	return nil
}

func (r *reservation) release() {
	if r.held > 0 {
		r.pool.Release(r.held)
		r.held = 0
	}
}

func rowsMemory(rows []kv.Item) (n int) {
	const perRow = 64
	for _, row := range rows {
		n += perRow + len(row.Key) + len(row.Value)
	}
	return n
}

func itemMemory(row kv.Item, item attr.Item) int {
	const perAttribute = 48
	return len(row.Value) + perAttribute*len(item)
}
