// Package delay adds latency to the connections and syncs of unchanged programs, so that a cluster on one machine
// can stand in for one across zones. It needs Linux 5.19, but no privilege and no netem.
//
// Small helper processes add the delays, because a goroutine of a busy load generator would wake milliseconds
// late. They run this same program, whose main function must therefore begin with [RunIfHelper].
//
// The helpers cost CPU time. Compare a delayed run with one whose delays are zero, which costs nearly as much,
// and not with one that does not use this package.
package delay

import (
	"sync"
	"time"
)

// Total is the number of delays that were added, and their real length.
type Total struct {
	Count int64
	Sum   time.Duration
}

// MeanSince returns the mean of the delays after an earlier reading, or 0 if there were none.
func (t Total) MeanSince(before Total) time.Duration {
	return (t.Sum - before.Sum) / time.Duration(max(1, t.Count-before.Count))
}

type meter struct {
	mu    sync.Mutex
	total Total
}

func (m *meter) read() Total {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total
}

// held is a value that waits in a queue.
type held[T any] struct {
	value T
	since time.Time
}

// queueLength limits what a queue holds. A full queue slows its sender down, as a full TCP window does.
const queueLength = 256

// release passes on each value of a queue once it has waited for the delay, until the queue is closed. The waits
// overlap, so the delay does not limit the rate.
func release[T any](queue <-chan held[T], delay time.Duration, m *meter, pass func(T)) {
	sleep, closeTimer := newSleeper()
	defer closeTimer()
	for h := range queue {
		if left := delay - time.Since(h.since); left > 0 {
			sleep(left)
		}
		m.mu.Lock()
		m.total = Total{m.total.Count + 1, m.total.Sum + time.Since(h.since)}
		m.mu.Unlock()
		pass(h.value)
	}
}
