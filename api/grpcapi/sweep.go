package grpcapi

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/localread"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// leastSweep is how many members a stream needs for a sweep. Fewer read faster in parallel.
	leastSweep = 16
	// The larger a window is, the more records share the fixed cost of a member's read.
	leastWindow, mostWindow = 512 << 10, 16 << 20
	// maxPassed is how many passes in a row may serve only the members that are furthest behind. Those can
	// catch up meanwhile, and then share the packs with the others.
	maxPassed = 4
	// A member's read costs about as much as leastSaved reads of a file. If the window saves less for two rounds
	// of all members, they take turns with workers for unfitFor, and read their blocks one by one.
	leastSaved, unfitFor = 12, 10 * time.Second
	// windowTimeout is how long a pass waits for memory before it hands its members to workers.
	windowTimeout = 200 * time.Millisecond
	// sweepFlush is how many bytes a sweep gathers for a message.
	sweepFlush = 128 << 10
)

type sweepKey struct {
	stream string
	group  uint32
}

// sweep replays the members of one stream and group on one goroutine, in passes. A pass loads a window of
// packs once, and reads each member's blocks from it; see package localread.
type sweep struct {
	call  *sharedCall
	group uint32

	mu      sync.Mutex
	added   []*member
	running bool
	members int       // of the stream, in the sweep or not
	unfit   time.Time // until when the sweep takes no members

	reads int // of the current pass
}

// sweepOf returns the sweep for a member's next record. Only the loop calls it.
func (c *sharedCall) sweepOf(m *member) *sweep {
	key := sweepKey{m.as.Stream, m.sub.Group()}
	if c.sweeps[key] == nil {
		c.sweeps[key] = &sweep{call: c, group: key.group}
	}
	return c.sweeps[key]
}

// add takes a member from the loop, unless the sweep is unfit.
func (s *sweep) add(m *member, members int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.unfit) {
		return false
	}
	m.handed.Store(true)
	s.added, s.members = append(s.added, m), members
	return true
}

// begin starts the goroutine if members wait for it.
func (s *sweep) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running || len(s.added) == 0 {
		return
	}
	s.running = true
	s.call.busy.Go(func() {
		if err := supervise.Call(s.call.ctx, s.run); err != nil {
			s.call.end(err)
		}
	})
}

func (s *sweep) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.running && len(s.added) == 0 && !time.Now().Before(s.unfit)
}

func (s *sweep) run() error {
	s.call.service.sweeps.Add(1)
	defer s.call.service.sweeps.Add(-1)
	window := localread.Window{Group: s.group}
	wasted := 0 // reads in a row of passes that saved too little
	for members := []*member(nil); s.call.ctx.Err() == nil; {
		s.mu.Lock()
		members, s.added = append(members, s.added...), nil
		s.running = len(members) > 0
		all := s.members
		s.mu.Unlock()
		if len(members) == 0 {
			break
		}
		s.reads = 0
		if members = s.pass(&window, members); s.reads < leastSweep {
			continue
		}
		if window.Saved >= s.reads*leastSaved {
			wasted = 0
		} else if wasted += s.reads; wasted >= 2*all {
			s.giveUp(members)
			members = nil
		}
	}
	return nil
}

func (s *sweep) giveUp(members []*member) {
	s.mu.Lock()
	s.unfit = time.Now().Add(unfitFor)
	s.mu.Unlock()
	for _, m := range members {
		m.handBack()
	}
}

// place is where the member's next block is, as far as that is known.
func (m *member) place() stream.Position { return max(m.at, m.nextPack) }

// pass reads once for the members within one window, and returns the members that stay in the sweep.
func (s *sweep) pass(w *localread.Window, members []*member) (staying []*member) {
	c := s.call
	slices.SortFunc(members, func(a, b *member) int { return cmp.Compare(a.place(), b.place()) })
	first := max(0, slices.IndexFunc(members, func(m *member) bool { return m.passed >= maxPassed }))
	places := make([]stream.Position, 0, len(members))
	for _, m := range members[first:] {
		places = append(places, m.place())
	}
	// Others may end the pass to get its memory, as they may end a subscription that is slow to read.
	ctx, end := context.WithCancelCause(c.ctx)
	defer end(nil)
	l, room := s.reserve(end)
	// Another sweep may hold more than its part until the end of its pass.
	for began := time.Now(); l == nil && time.Since(began) < windowTimeout && retry.Sleep(ctx, windowTimeout/20); {
		l, room = s.reserve(end)
	}
	if l == nil {
		s.giveUp(members)
		return nil
	}
	defer s.call.service.windowBytes.Add(-int64(room))
	defer l.back()
	w.Begin(room, places, len(members) >= leastSweep)
	defer w.Release()
	defer c.out.flush()

	share, staying := c.service.records.pushes.share(), members[:0]
	for i, m := range members {
		if m.failure() == nil && (i < first || w.Excludes(m.place()) || c.out.awaitRoom(ctx, share) != nil || ctx.Err() != nil) {
			if first == 0 {
				m.passed++
			}
			staying = append(staying, m)
		} else if s.read(ctx, w, m, share) {
			staying = append(staying, m)
		}
	}
	return staying
}

// reserve returns the memory for a window, or nil if there is too little. Sweeps together take at most
// half of the share.
func (s *sweep) reserve(end context.CancelCauseFunc) (_ *loan, room int) {
	pushes := s.call.service.records.pushes
	half, held := pushes.free.Capacity()/2, &s.call.service.windowBytes
	for room = int(min(mostWindow, half/s.call.service.sweeps.Load())); room >= leastWindow; room /= 2 {
		if held.Add(int64(room)) <= half {
			if l := pushes.ask(room, end); l != nil {
				return l, room
			}
		}
		held.Add(-int64(room))
	}
	return nil, 0
}

// read reads for one member, and reports whether it stays in the sweep. Otherwise it has been handed on.
func (s *sweep) read(ctx context.Context, w *localread.Window, m *member, share int) (stays bool) {
	if m.failure() != nil || !m.hasCredit() || m.sub.Rest() > 0 || m.sub.Group() != s.group {
		m.handBack()
		return false
	}
	arena := &borrow.Arena{}
	event, outcome := m.sub.Sweep(ctx, w, arena, int(min(m.credit.Left(), uint64(share))))
	if s.reads++; outcome == localread.Stored {
		m.nextPack = w.Refused
		arena.Release()
		return true
	}
	m.passed = 0
	if outcome != localread.News || !m.sendLocal(event, arena) {
		arena.Release()
		s.call.bulk.add(m)
		return false
	}
	if s.call.out.size() >= sweepFlush {
		s.call.out.flush()
	}
	// A member without credit stays for one pass, by which time the client has usually granted more.
	if event.MillisBehind <= lagsFrom || event.Ended {
		m.handBack()
		return false
	}
	return true
}
