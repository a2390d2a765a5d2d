package feed

import (
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

// reserveRead reserves memory for the result of one read. The caller holds f.mu.
//
// Reads that hang must not keep the node's budget from other queues. So the reads of one feed take
// only about half of it, and a read gives its part back after slowRead. It then counts against a
// limit of this feed alone.
//
// The caller must call end, without the lock, when the read returns. It must drop the result if end
// reports false, which happens if the read was slow and the budget has been used up meanwhile.
func (f *Feed) reserveRead() (end func() (keep bool), ok bool) {
	bytes := int64(f.meta.Settings().MaxRecordBytes())
	claimed := max(2*f.reservedBytes.Load(), f.slowBytes.Load())
	if claimed >= f.budget.Limit {
		return nil, false // the end of a read, or its timer, schedules the next
	}
	// Nothing announces that the capacity has grown again, so the feed must retry.
	if claimed >= f.budget.capacity() || !f.budget.reserve(bytes) {
		if !f.denied {
			f.denied = true
			f.after(budgetRetry, func() { f.denied = false })
		}
		return nil, false
	}
	f.reservedBytes.Add(bytes)
	release := func() {
		f.reservedBytes.Add(-bytes)
		f.budget.used.Add(-bytes)
	}
	slow := time.AfterFunc(slowRead, supervise.Func(f.ctx, func() {
		f.slowBytes.Add(bytes)
		release()
		f.update(func() {})
	}))
	return func() bool {
		if slow.Stop() {
			release()
			return true
		}
		f.slowBytes.Add(-bytes)
		return f.budget.reserve(0)
	}, true
}
