package store

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/semaphore"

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

// reservation is a session's share of the node's memory for items. Their size is known only after they
// are read. A session that cannot reserve it at once drops what it holds, waits, and starts again,
// so waiting sessions hold nothing and cannot deadlock.
type reservation struct {
	pool       *semaphore.Weighted
	limit      int64 // the size of the pool; a larger request runs alone
	used, held int64
}

// use counts n more bytes.
func (r *reservation) use(n int) error {
	r.used += int64(n)
	if missing := min(r.used-freeBytes, r.limit) - r.held; missing > 0 {
		if !r.pool.TryAcquire(missing) {
			return errNeedsMemory
		}
		r.held += missing
	}
	return nil
}

// wait reserves memory for the next attempt. The last one usually stopped at its rows, before it had
// decoded them, so the next gets three times as much.
func (r *reservation) wait(ctx context.Context) error {
	r.release()
	ctx, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	wanted := min(3*r.used, r.limit)
	if r.pool.Acquire(ctx, wanted) != nil {
		return stream.Errorf(stream.CodeOverloaded, "the node's limit of %d bytes for table requests in progress is reached; nothing was applied", r.limit)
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
