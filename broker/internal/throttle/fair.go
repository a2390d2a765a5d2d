package throttle

import (
	"math/bits"
	"time"

	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/internal/planted"
)

// fairWrite is a shard's write quota, shared between writes of different sizes. A write is a record,
// or an idempotent batch.
//
// A token bucket alone starves large writes: a writer of small records at the quota takes each token
// as it appears, so the bucket never holds enough. A rejected write therefore passes on credit once
// writes of other sizes have used as much of the quota as it needs. Writes of one size get no credit
// and meet the plain bucket.
type fairWrite struct {
	quota.Write
	limits quota.Limits
	used   time.Duration // the cost of all admitted writes
	// rejectedAt holds, by size class, 1 more than used at the first rejection since a write of the
	// class was admitted; 0 if there was none.
	rejectedAt [sizeClasses]time.Duration
}

// sizeClasses covers costs from under 2 ms to the 10 s of the largest record, in powers of two.
const sizeClasses = 14

func newFairWrite(l quota.Limits, now time.Time) *fairWrite {
	return &fairWrite{Write: quota.NewWrite(l, now), limits: l}
}

// admit charges a write, or rejects it and charges nothing.
func (w *fairWrite) admit(now time.Time, records, bytes int) bool {
	seconds := max(float64(records)/w.limits.WriteRecords, float64(bytes)/w.limits.WriteBytes)
	cost := time.Duration(seconds * float64(time.Second))
	since := &w.rejectedAt[min(bits.Len64(uint64(cost/(2*time.Millisecond))), sizeClasses-1)]
	overtaken := *since != 0 && w.used+1-*since >= cost && !planted.On(planted.ProducerStarves)
	if w.TakeAll(now, records, bytes) || overtaken && w.Overdraw(now, records, bytes) {
		w.used, *since = w.used+cost, 0
		return true
	}
	if *since == 0 {
		*since = w.used + 1
	}
	return false
}
