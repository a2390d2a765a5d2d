package awsapi

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// turnPatience is how long a large body waits for its turn.
	turnPatience = 15 * time.Second
	// turnTime is how long a body may take to come in its turn when others wait.
	turnTime = 4 * time.Second
	// turnLook is how often those who wait look whether somebody has taken longer.
	turnLook = time.Second
)

// turns admit large bodies. A turn covers all the memory that its body can need, so the bodies
// that have one never wait for each other. The sender of an incomplete body is not authenticated.
// So one source never gets all the memory, and a slow body loses its turn if others wait.
type turns struct {
	limit func() int64 // bytes of all turns together; follows the memory that is available

	mu      sync.Mutex
	taken   []*turn // the oldest first
	waiting []*turn // the same
}

// turn is one body's. Its fields are guarded by the mutex of its turns.
type turn struct {
	of      *turns
	source  netip.Prefix
	bytes   int64
	control *http.ResponseController
	since   time.Time
	begun   chan struct{} // closed when it begins
	there   bool          // the whole body has arrived
	lost    bool
}

func newTurns(limit func() int64) *turns { return &turns{limit: limit} }

// sourceOf is the network that a request comes from, as small as one customer has it.
func sourceOf(r *http.Request) netip.Prefix {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Prefix{} // all of them share turns
	}
	addr, bits := from.Addr().Unmap().WithZone(""), 32
	if addr.Is6() {
		bits = 64
	}
	p, _ := addr.Prefix(bits) // there is no address without so many bits
	return p
}

// take waits for a turn of so many bytes, at most until ctx ends. It returns nil if there was none.
func (ts *turns) take(ctx context.Context, source netip.Prefix, bytes int64, control *http.ResponseController) *turn {
	t := &turn{of: ts, source: source, bytes: bytes, control: control, begun: make(chan struct{})}
	ts.mu.Lock()
	ts.waiting = append(ts.waiting, t)
	ts.next()
	ts.mu.Unlock()
	look := time.NewTicker(turnLook)
	defer look.Stop()
	for {
		select {
		case <-t.begun:
			return t
		case <-look.C:
			ts.hurry(t)
		case <-ctx.Done():
			ts.mu.Lock()
			defer ts.mu.Unlock()
			if i := slices.Index(ts.waiting, t); i >= 0 {
				ts.waiting = slices.Delete(ts.waiting, i, i+1)
				ts.next() // smaller bodies may have waited behind it
				return nil
			}
			return t // it has begun just now
		}
	}
}

// next begins the turns that fit. Sources that hold the fewest bytes come first, and the bodies of
// one source keep their order. Nothing overtakes a body that waits only for room, or small bodies
// could starve it.
func (ts *turns) next() {
	for len(ts.waiting) > 0 {
		limit := ts.limit()
		held, total := ts.held()
		best := -1
		seen := map[netip.Prefix]bool{}
		for i, t := range ts.waiting {
			if !seen[t.source] && sourceAdmits(limit, held[t.source], t.bytes) && (best < 0 || held[t.source] < held[ts.waiting[best].source]) {
				best = i
			}
			seen[t.source] = true
		}
		if best < 0 || total > 0 && total+ts.waiting[best].bytes > limit {
			return
		}
		t := ts.waiting[best]
		ts.waiting = slices.Delete(ts.waiting, best, best+1)
		ts.taken = append(ts.taken, t)
		t.since = time.Now()
		close(t.begun)
	}
}

// sourceAdmits reports whether a source that holds some bytes may have more. It must leave room for
// another source's largest body, or half of the limit if that is less.
func sourceAdmits(limit, held, more int64) bool {
	return held == 0 || held+more <= limit-min(MaxBody, limit/2)
}

// held returns the bytes of the turns that have begun.
func (ts *turns) held() (bySource map[netip.Prefix]int64, total int64) {
	bySource = map[netip.Prefix]int64{}
	for _, t := range ts.taken {
		bySource[t.source] += t.bytes
		total += t.bytes
	}
	return bySource, total
}

// hurry ends the oldest turns whose bodies have not arrived in time, until they cover the bytes of
// waiter. If the limit of its own source is what holds waiter up, other sources keep their turns.
func (ts *turns) hurry(waiter *turn) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.next(); !waiter.since.IsZero() { // the limit has grown
		return
	}
	held, _ := ts.held()
	anySource := sourceAdmits(ts.limit(), held[waiter.source], waiter.bytes)
	missing := waiter.bytes
	for _, t := range ts.taken {
		if missing > 0 && !t.there && !t.lost && time.Since(t.since) >= turnTime && (anySource || t.source == waiter.source) {
			t.lost = true
			missing -= t.bytes
			_ = t.control.SetReadDeadline(time.Now()) // the reader gives the turn back
		}
	}
}

// until gives the sender time for the next part of the body, unless the turn is lost. A nil
// turn never is.
func (t *turn) until(control *http.ResponseController, at time.Time) {
	if t != nil {
		t.of.mu.Lock()
		defer t.of.mu.Unlock()
		if t.lost {
			at = time.Now()
		}
	}
	_ = control.SetReadDeadline(at) // the error would be that the connection knows none
}

// arrived tells that the body is there.
func (t *turn) arrived() {
	if t != nil {
		t.of.mu.Lock()
		defer t.of.mu.Unlock()
		t.there = true
	}
}

// shrink gives back what the turn covers beyond bytes, once its body cannot grow any more.
func (t *turn) shrink(bytes int64) {
	if t != nil {
		t.of.mu.Lock()
		defer t.of.mu.Unlock()
		t.bytes = min(t.bytes, bytes)
		t.of.next()
	}
}

func (t *turn) back() {
	if t != nil {
		t.of.mu.Lock()
		defer t.of.mu.Unlock()
		t.of.taken = slices.DeleteFunc(t.of.taken, func(other *turn) bool { return other == t })
		t.of.next()
	}
}
