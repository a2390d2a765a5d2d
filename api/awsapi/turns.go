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

// turns are for large bodies. Nobody knows yet who sends them: so one source never has all
// turns, and who is slow loses his to those who wait.
type turns struct {
	most func() int // follows the memory that is available

	mu      sync.Mutex
	taken   []*turn // the oldest first
	waiting []*turn // the same
}

// turn is one body's. Its fields are guarded by the mutex of its turns.
type turn struct {
	of      *turns
	source  netip.Prefix
	control *http.ResponseController
	since   time.Time
	begun   chan struct{} // closed when it begins
	there   bool          // the body is: nobody waits for its sender
	lost    bool
}

func newTurns(most func() int) *turns { return &turns{most: most} }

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

// take waits for a turn, at most until ctx ends. It returns nil if there was none.
func (ts *turns) take(ctx context.Context, source netip.Prefix, control *http.ResponseController) *turn {
	t := &turn{of: ts, source: source, control: control, begun: make(chan struct{})}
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
			ts.hurry()
		case <-ctx.Done():
			ts.mu.Lock()
			defer ts.mu.Unlock()
			if i := slices.Index(ts.waiting, t); i >= 0 {
				ts.waiting = slices.Delete(ts.waiting, i, i+1)
				return nil
			}
			return t // it has begun just now
		}
	}
}

// next begins the turns that can begin, first those of sources that have the fewest.
func (ts *turns) next() {
	for most := ts.most(); len(ts.taken) < most; {
		best, fewest := -1, max(1, most-1)
		for i, t := range ts.waiting {
			if n := ts.has(t.source); n < fewest {
				best, fewest = i, n
			}
		}
		if best < 0 {
			return
		}
		t := ts.waiting[best]
		ts.waiting = slices.Delete(ts.waiting, best, best+1)
		ts.taken = append(ts.taken, t)
		t.since = time.Now()
		close(t.begun)
	}
}

func (ts *turns) has(source netip.Prefix) (n int) {
	for _, t := range ts.taken {
		if t.source == source {
			n++
		}
	}
	return n
}

// hurry ends the oldest turn whose body has not come in time.
func (ts *turns) hurry() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range ts.taken {
		if !t.there && !t.lost && time.Since(t.since) >= turnTime {
			t.lost = true
			_ = t.control.SetReadDeadline(time.Now()) // who reads gives the turn back
			return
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

func (t *turn) back() {
	if t != nil {
		t.of.mu.Lock()
		defer t.of.mu.Unlock()
		t.of.taken = slices.DeleteFunc(t.of.taken, func(other *turn) bool { return other == t })
		t.of.next()
	}
}
