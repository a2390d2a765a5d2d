package awsapi

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

const (
	// bodyRate is the speed that a client is expected to keep, in bytes a second.
	bodyRate = 256 << 10
	// stallGrace is how far a body may fall behind bodyRate before it counts as stalled. It is well
	// below the time that a request waits for memory, so that the request outlasts the bodies that hold it.
	stallGrace = 250 * time.Millisecond
	// reclaimEvery is how often stalled bodies are looked for while requests wait for memory.
	reclaimEvery = 25 * time.Millisecond
)

// uploads tracks the bodies that are still arriving. A signature covers the whole body, so the
// sender of an incomplete one is not authenticated and must not be able to keep memory from other
// requests. While requests wait for memory, stalled bodies are evicted, the longest stalled first.
// Without a shortage nothing is evicted, and slow clients are served. The zero value is ready
// for use, and is safe for concurrent use.
type uploads struct {
	wanted atomic.Int64 // bytes that requests are waiting for

	mu        sync.Mutex
	all       map[*upload]struct{}
	reclaimed time.Time // when reclaim last ran
}

// upload reads one request body and measures its progress.
type upload struct {
	from    io.Reader
	control *http.ResponseController
	cancel  context.CancelFunc // ends the request's wait for memory or for a turn
	begun   time.Time

	due     atomic.Int64 // a time.Duration since begun, after which the body counts as stalled
	held    atomic.Int64 // bytes of the budget
	evicted atomic.Bool
}

// Begin tracks the body of r until End is called. The returned context ends on eviction.
func (us *uploads) Begin(r *http.Request, control *http.ResponseController) (context.Context, *upload) {
	ctx, cancel := context.WithCancel(r.Context())
	u := &upload{from: r.Body, control: control, cancel: cancel, begun: time.Now()}
	u.due.Store(int64(stallGrace))
	us.mu.Lock()
	defer us.mu.Unlock()
	if us.all == nil {
		us.all = map[*upload]struct{}{}
	}
	us.all[u] = struct{}{}
	return ctx, u
}

// End stops tracking u. After it returns, u.control is not used: HTTP/2 forbids that once the
// handler has returned.
func (us *uploads) End(u *upload) {
	us.mu.Lock()
	defer us.mu.Unlock()
	delete(us.all, u)
	u.cancel()
}

// Read credits the sender with the time that its bytes are worth at bodyRate. The credit is capped
// at stallGrace, so neither a trickle nor an early burst keeps a body from counting as stalled.
func (u *upload) Read(p []byte) (int, error) {
	if u.evicted.Load() { // the reader may have replaced the deadline that reclaim set
		return 0, context.Canceled
	}
	n, err := u.from.Read(p)
	now, earned := time.Since(u.begun), time.Duration(n)*time.Second/bodyRate
	u.due.Store(int64(min(time.Duration(u.due.Load())+earned, now+stallGrace)))
	return n, err
}

// Len returns the number of bodies that are arriving.
func (us *uploads) Len() int {
	us.mu.Lock()
	defer us.mu.Unlock()
	return len(us.all)
}

// Hold sets how many bytes of memory the body holds.
func (u *upload) Hold(bytes int64) { u.held.Store(bytes) }

// Evicted reports whether the body has been evicted.
func (u *upload) Evicted() bool { return u.evicted.Load() }

// Resume restarts the measurement after the node itself made the sender wait. u may be nil.
func (u *upload) Resume() {
	if u != nil {
		u.due.Store(int64(time.Since(u.begun) + stallGrace))
	}
}

// reclaim evicts stalled bodies until they cover the memory that requests are waiting for. A body
// that waits for memory or for a turn makes no progress either, and is evicted like the others:
// otherwise waiting bodies alone could hold the whole budget.
func (us *uploads) reclaim() {
	us.mu.Lock()
	defer us.mu.Unlock()
	now := time.Now()
	if now.Sub(us.reclaimed) < reclaimEvery {
		return
	}
	us.reclaimed = now
	type candidate struct {
		*upload
		late time.Duration
	}
	var stalled []candidate
	missing := us.wanted.Load()
	for u := range us.all {
		switch late := now.Sub(u.begun) - time.Duration(u.due.Load()); {
		case u.evicted.Load():
			missing -= u.held.Load() // about to be released
		case late > 0 && u.held.Load() > 0:
			stalled = append(stalled, candidate{u, late})
		}
	}
	sorting.Sort(stalled, func(a, b candidate) int { return cmp.Compare(b.late, a.late) })
	for _, u := range stalled {
		if missing <= 0 {
			return
		}
		missing -= u.held.Load()
		u.evicted.Store(true)
		u.cancel()
		_ = u.control.SetReadDeadline(u.begun) // in the past, which interrupts a blocked read
	}
}

// Wait notes that a request waits for n bytes, and reclaims memory until stop is called.
func (us *uploads) Wait(n int64) (stop func()) {
	us.wanted.Add(n)
	done := make(chan struct{})
	go func() {
		tick := time.NewTicker(reclaimEvery)
		defer tick.Stop()
		for {
			us.reclaim()
			select {
			case <-tick.C:
			case <-done:
				return
			}
		}
	}()
	return func() {
		us.wanted.Add(-n)
		close(done)
	}
}
