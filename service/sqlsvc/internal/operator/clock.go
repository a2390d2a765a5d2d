package operator

import (
	"container/heap"
	"math"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
)

const (
	// MaxTimeMs bounds the ROWTIME of input rows in both directions, and the length of windows. It
	// lies beyond the year 9999, and keeps sums of times from overflowing.
	MaxTimeMs = 1 << 48

	// A clock stays within these times.
	dawn, dusk = -1 << 60, 1 << 60

	// Rows that expire without a result are dropped when the next row arrives. If none does, they
	// are dropped at a multiple of sweepMs, so an idle application rarely wakes.
	sweepMs = 60_000
)

// instant is a point just before or just after the rows of one millisecond. A tumbling window
// closes before the rows of its end time. An outer join gives up after them.
type instant int64

const never instant = math.MaxInt64

func before(timeMs int64) instant { return instant(2 * timeMs) }
func after(timeMs int64) instant  { return instant(2*timeMs + 1) }

// sweepAfter returns the instant at which to drop rows whose last time in a window is timeMs.
func sweepAfter(timeMs int64) instant { return before(nextMultiple(timeMs, sweepMs)) }

// time returns the ROWTIME of the rows that are emitted at the instant.
func (i instant) time() int64 { return int64(i) >> 1 }

// bound returns the lowest bound that reaches the instant.
func (i instant) bound() int64 { return int64(i+1) >> 1 }

// nextMultiple returns the lowest multiple of step that is greater than n.
func nextMultiple(n, step int64) int64 { return n - (n%step+step)%step + step }

// clock is the ROWTIME that a set of operators share. Every row that they emit has the clock's
// current time, so their outputs merge in order without buffering. The inputs drive a graph's main
// clock, and each AS ROWTIME starts another.
type clock struct {
	now    int64
	timers timerHeap
	origin *pump // the pump that drives the clock, or nil for the main clock
}

// fireNext fires the earliest timer that bound reaches. If there is none, it moves the clock to
// bound and returns false.
func (c *clock) fireNext(bound int64) bool {
	if len(c.timers) == 0 || c.timers[0].due > before(bound) {
		c.now = max(c.now, bound)
		return false
	}
	c.now = c.timers[0].due.time()
	c.timers[0].expire()
	return true
}

func (c *clock) advance(bound int64) {
	for c.fireNext(bound) {
	}
}

// timer calls an operator at an instant. Timers fire in order of their instants, and upstream
// first. That order does not depend on the bounds that trigger them, so neither does the output.
type timer struct {
	clock *clock
	fire  func(instant)
	due   instant
	rank  int // the operator's position in topological order
	index int // in the heap, unless due is never
}

func (t *timer) set(due instant) {
	previous := t.due
	switch t.due = due; {
	case due == previous:
	case previous == never:
		heap.Push(&t.clock.timers, t)
	case due == never:
		heap.Remove(&t.clock.timers, t.index)
	default:
		heap.Fix(&t.clock.timers, t.index)
	}
}

// catchUp fires the timer ahead of its turn if it must precede a row of the given time. That
// happens when the row comes from an upstream timer of the same instant.
func (t *timer) catchUp(timeMs int64) {
	if t.due <= before(timeMs) {
		t.expire()
	}
}

func (t *timer) expire() {
	due := t.due
	t.set(never)
	t.fire(due)
}

func (t *timer) save(b []byte) []byte { return state.AppendInt(b, t.due) }

func (t *timer) load(r *state.Reader) {
	t.set(instant(r.Between(int64(after(t.clock.now)), int64(never))))
}

type timerHeap []*timer

func (h timerHeap) Len() int { return len(h) }

func (h timerHeap) Less(i, j int) bool {
	return h[i].due < h[j].due || h[i].due == h[j].due && h[i].rank < h[j].rank
}

func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *timerHeap) Push(x any) {
	t := x.(*timer)
	t.index = len(*h)
	*h = append(*h, t)
}

func (h *timerHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
