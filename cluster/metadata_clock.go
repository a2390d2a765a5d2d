package cluster

import (
	"sync"
	"time"
)

// monotonicClock provides the time of metadata commands. It follows the wall clock forward at once.
// When the wall clock is set back it advances by elapsed time instead, because metadata time never
// decreases and deadlines must not wait for the wall clock to catch up.
type monotonicClock struct {
	wall    func() time.Time
	elapsed func() time.Duration

	mu   sync.Mutex
	last int64         // milliseconds
	read time.Duration // elapsed time at last
}

// nowMs returns a time no earlier than leastMs, the latest time in the metadata.
func (r *monotonicClock) nowMs(leastMs int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last < leastMs {
		r.last, r.read = leastMs, r.elapsed()
	}
	passed := (r.elapsed() - r.read).Truncate(time.Millisecond)
	r.last, r.read = r.last+passed.Milliseconds(), r.read+passed
	if wall := r.wall().UnixMilli(); wall > r.last {
		r.last, r.read = wall, r.elapsed()
	}
	return r.last
}
