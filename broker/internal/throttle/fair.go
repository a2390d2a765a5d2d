package throttle

import (
	"math/bits"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/internal/lib/planted"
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
	limits  quota.Limits
	used    time.Duration // the cost of all admitted writes
	classes [sizeClasses]sizeClass
}

// sizeClasses covers costs from under 2 ms to the 10 s of the largest record, in powers of two.
const sizeClasses = 14

// sizeClass tracks the rejected writes of similar cost.
type sizeClass struct {
	first wait // ended by any admitted write of the class
	// largest has the waits of the largest writes, in ascending order of cost. Only a write that is at least
	// as large ends such a wait, or the smaller ones of the class would starve it.
	largest []wait
}

// maxLargest bounds the length of sizeClass.largest.
const maxLargest = 8

// wait is a rejection that no admission has followed. The zero value is none.
type wait struct {
	cost time.Duration // of the write
	used time.Duration // fairWrite.used at that time
}

// abandonedAfter is how much of the quota may pass before the writer of a rejected write is assumed
// to have given up.
const abandonedAfter = 30 * time.Second

func newFairWrite(l quota.Limits, now time.Time) *fairWrite {
	return &fairWrite{Write: quota.NewWrite(l, now), limits: l}
}

// admit charges a write, or rejects it and charges nothing.
func (w *fairWrite) admit(now time.Time, records, bytes int) bool {
	seconds := max(float64(records)/w.limits.WriteRecords, float64(bytes)/w.limits.WriteBytes)
	cost := time.Duration(seconds * float64(time.Second))
	c := &w.classes[min(bits.Len64(uint64(cost/(2*time.Millisecond))), sizeClasses-1)]
	covered := 0 // how many of c.largest this write would end
	for covered < len(c.largest) && c.largest[covered].cost <= cost {
		covered++
	}
	overtaken := func(x wait) bool { return x.cost > 0 && w.used-x.used >= cost && !planted.On(planted.ProducerStarves) }
	if w.TakeAll(now, records, bytes) || (overtaken(c.first) || slices.ContainsFunc(c.largest[:covered], overtaken)) && w.Overdraw(now, records, bytes) {
		w.used, c.first, c.largest = w.used+cost, wait{}, slices.Delete(c.largest, 0, covered)
		return true
	}
	if c.first.cost == 0 {
		c.first = wait{cost, w.used}
	}
	if covered == 0 || c.largest[covered-1].cost < cost {
		c.largest = slices.Insert(c.largest, covered, wait{cost, w.used})
		c.largest = slices.DeleteFunc(c.largest, func(x wait) bool { return w.used-x.used > abandonedAfter })
		c.largest = slices.Delete(c.largest, 0, max(len(c.largest)-maxLargest, 0))
	}
	return false
}
