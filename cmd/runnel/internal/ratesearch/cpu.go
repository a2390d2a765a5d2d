package ratesearch

import (
	"runtime"
	"sync"
	"time"
)

// cpuWatch measures the generator's use of the processors from its first put to its last, so that
// neither the creation of a stream nor a drain dilutes it. It is safe for concurrent use.
type cpuWatch struct {
	used func() time.Duration

	mu          sync.Mutex
	first, last cpuSample
}

type cpuSample struct {
	at   time.Time
	used time.Duration
}

const cpuInterval = 100 * time.Millisecond

func (w *cpuWatch) sample(now time.Time) {
	if !w.mu.TryLock() { // another caller is doing it
		return
	}
	defer w.mu.Unlock()
	if now.Sub(w.last.at) < cpuInterval {
		return
	}
	if w.last = (cpuSample{time.Now(), w.used()}); w.first.at.IsZero() {
		w.first = w.last
	}
}

// share returns the used part of the processors that the process may use, from 0 to 1.
func (w *cpuWatch) share() float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	elapsed := w.last.at.Sub(w.first.at)
	if elapsed <= 0 {
		return 0
	}
	return min(1, (w.last.used-w.first.used).Seconds()/elapsed.Seconds()/float64(runtime.GOMAXPROCS(0)))
}
