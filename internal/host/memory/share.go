package memory

import (
	"container/list"
	"context"
	"errors"
)

// Remedy ends the message of an error that a full share causes.
const Remedy = "give the node more memory: raise its container's limit or GOMEMLIMIT"

// Share is a semaphore of bytes whose capacity depends on what the other shares of its plan have
// borrowed. Waiters are served in order. It is safe for concurrent use.
type Share struct {
	plan     *Plan
	use      Use
	name     string
	kind     kind
	min, max int64

	used      int64
	shortages uint64
	refusals  refusals
	queue     list.List // of *waiter

	*remote // a pointer, because released API exposes Share as comparable
}

// remote is what a share's calls hold while they wait for other nodes.
type remote struct {
	peers     map[string]*peerPart // see Forwarding
	forwarded int64                // the bytes of all of them
	routes    map[routeKey]*route  // see BeginWait
	stalled   int64                // the bytes of calls that wait for stalled routes
}

type waiter struct {
	bytes    int64
	admitted chan struct{}
}

// NewShare returns a share of a fixed size that belongs to no node's plan.
func NewShare(bytes int64) *Share {
	s := &Share{min: bytes, max: bytes, remote: &remote{}}
	s.plan = &Plan{heap: bytes, shares: []*Share{s}}
	return s
}

// Used returns the bytes that the share holds.
func (s *Share) Used() int64 {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	return s.used
}

// Capacity returns how much the share may hold now, including what it holds. It is at least the
// share's minimum. It is less than Used if the owner should give memory back.
func (s *Share) Capacity() int64 {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	return s.capacity()
}

// capacity leaves room beside the calls that wait for peers, also if they borrowed before the pool
// ran out.
func (s *Share) capacity() int64 {
	return max(s.plainCapacity(), min(s.max, s.min+s.forwarded), min(s.max, s.stalled)) + s.headroom()
}

func (s *Share) plainCapacity() int64 {
	return min(s.max, s.min+max(0, s.borrowed()+s.plan.available(s)))
}

func (s *Share) borrowed() int64 {
	if s.kind == cache {
		return 0
	}
	return max(0, s.used-s.min)
}

// Excess returns how much the owner must release to be within its capacity and admit its first waiter.
func (s *Share) Excess() int64 {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	wanted := s.used
	if first := s.queue.Front(); first != nil {
		wanted += first.Value.(*waiter).bytes
	}
	return max(0, wanted-s.capacity())
}

func (s *Share) fits(bytes int64) bool { return s.used+bytes <= s.capacity() }

// admits treats a share that only stalled calls hold as empty.
func (s *Share) admits(bytes int64) bool { return s.used <= min(s.stalled, s.max) || s.fits(bytes) }

func (s *Share) add(bytes int64) {
	if s.used+bytes < 0 {
		panic("memory: share " + s.name + " released more than it held")
	}
	before := s.borrowed()
	s.used += bytes
	s.plan.lend(s, s.borrowed()-before)
}

// takeIf takes the bytes if ok, and otherwise counts a shortage.
func (s *Share) takeIf(ok bool, bytes int64) bool {
	if ok {
		s.add(bytes)
	} else {
		s.shortages++
		if s.kind == lasting || s.use == WaitingPuts { // other callers go on to wait, or settle for less
			s.refusals.add()
		}
	}
	return ok
}

// TryAcquire takes bytes if they fit and nobody is waiting.
func (s *Share) TryAcquire(bytes int64) bool {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	return s.takeIf(s.queue.Len() == 0 && s.fits(bytes), bytes)
}

// Admit is Acquire for a caller that cannot wait. It reports whether it took the bytes.
func (s *Share) Admit(bytes int64) bool {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	return s.takeIf(s.queue.Len() == 0 && s.admits(bytes), bytes)
}

// Acquire waits for bytes, or returns the error of ctx and takes nothing. A share that holds nothing
// admits one request of any size, even if that overdraws the pool. So every share makes progress
// whatever the others hold, and shares cannot deadlock each other.
func (s *Share) Acquire(ctx context.Context, bytes int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p := s.plan
	p.mu.Lock()
	if s.takeIf(s.queue.Len() == 0 && s.admits(bytes), bytes) {
		p.mu.Unlock()
		return nil
	}
	w := &waiter{bytes, make(chan struct{})}
	place := s.queue.PushBack(w)
	p.waiters++
	p.mu.Unlock()
	select {
	case <-w.admitted:
		return nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-w.admitted:
		s.add(-bytes)
	default:
		s.queue.Remove(place)
		p.waiters--
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			s.refusals.add()
		}
	}
	p.wake()
	return ctx.Err()
}

// Overdraw takes bytes unless the share would exceed its maximum, even if the pool is empty. It is for
// memory that is in use already, and for a request that must finish before it can release anything.
func (s *Share) Overdraw(bytes int64) bool {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	return s.takeIf(s.used+bytes <= s.max+s.headroom(), bytes)
}

// Release gives bytes back.
func (s *Share) Release(bytes int64) { s.Add(-bytes) }

// Add changes the use unconditionally. It is for owners that keep within Capacity by rules of their own.
func (s *Share) Add(bytes int64) {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	if s.add(bytes); bytes < 0 {
		s.plan.wake()
	}
}

// Set is Add for an owner that knows its total.
func (s *Share) Set(bytes int64) {
	s.plan.mu.Lock()
	defer s.plan.mu.Unlock()
	s.add(bytes - s.used)
	s.plan.wake()
}

// Reservation is the part of a share that one task holds. It is not safe for concurrent use.
type Reservation struct {
	share *Share
	bytes int64
}

// Reserve returns an empty reservation.
func (s *Share) Reserve() *Reservation { return &Reservation{share: s} }

// GrowTo reports whether the reservation has at least that many bytes, or could get them without waiting.
func (r *Reservation) GrowTo(bytes int64) bool {
	if bytes > r.bytes && r.share.TryAcquire(bytes-r.bytes) {
		r.bytes = bytes
	}
	return r.bytes >= bytes
}

// Release empties the reservation.
func (r *Reservation) Release() {
	r.share.Release(r.bytes)
	r.bytes = 0
}
