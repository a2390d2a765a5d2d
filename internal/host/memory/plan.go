package memory

import (
	"slices"
	"sync"
	"time"
)

const mib = 1 << 20

// Least is the smallest heap that a plan divides. The fixed shares would not fit into much less.
const Least = Plenty / 3

// balanceInterval is well below the second for which a request waits for memory.
const balanceInterval = 250 * time.Millisecond

// Plan divides one node's heap. Every share has a minimum that no other can take. The rest of the
// heap is a pool, from which each share borrows up to its maximum:
//
//	heap = sum of the minimums + pool
//
// The pool can be overdrawn for a time; see Share.Acquire, Share.Overdraw, requestsPart and the kind lasting.
// The brief and buffering shares of services then borrow nothing until it is repaid. A Plan is safe for concurrent use.
type Plan struct {
	heap, pool int64
	spare      int64 // see AllowGrowth
	shares     []*Share

	mu sync.Mutex // also guards the shares
	loans
	waiters   int
	balancers []func()
}

// NewPlan divides a heap, or Least if that is more. deliveryBytes is --delivery-memory.
func NewPlan(heap, deliveryBytes int64) *Plan {
	heap = max(heap, Least)
	// A third of what exceeds Plenty is room for garbage, so that a full node does not collect all the time.
	garbage := max(0, heap-Plenty) / 3
	scale := func(bytes, to int64) int64 { return int64(float64(bytes) * float64(to) / Plenty) }
	deliveryBytes = scale(deliveryBytes, min(heap, Plenty))
	p := &Plan{heap: heap, pool: heap}
	for use, r := range rules {
		s := &Share{plan: p, remote: &remote{}, use: Use(use), name: r.name, kind: r.kind, min: scale(r.min*mib, heap-garbage), max: r.bound(scale(r.max*mib, heap))}
		switch use := Use(use); {
		case use == Delivery:
			s.max = deliveryBytes / 4 * 3
		case use == FailingDelivery:
			s.max = deliveryBytes / 4
		case use == Runtime:
			s.min += garbage
			s.max = s.min
		case r.kind == fixed:
			s.min = r.bound(s.min)
			s.max = s.min
		}
		s.min = min(s.min, s.max)
		p.pool -= s.min
		p.shares = append(p.shares, s)
	}
	return p
}

// Share returns the share for a use. A nil Plan, as outside a node, returns a new independent share with
// the default maximum.
func (p *Plan) Share(use Use) *Share {
	if p == nil {
		return NewShare(max(rules[use].min, rules[use].max) * mib)
	}
	return p.shares[use]
}

// ShareOr is like Share, but a nil Plan returns an independent share of that many bytes.
func (p *Plan) ShareOr(use Use, bytes int64) *Share {
	if p == nil {
		return NewShare(bytes)
	}
	return p.shares[use]
}

// Heap returns the bytes that the plan divides.
func (p *Plan) Heap() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.heap + p.growth()
}

// Pool returns the size of the pool.
func (p *Plan) Pool() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pool + p.growth()
}

// Borrowed returns how much of the pool is in use.
func (p *Plan) Borrowed() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.borrowed
}

// Usage describes a share at one moment, in bytes.
type Usage struct {
	Name           string
	Min, Max, Used int64
	// Shortages counts the requests that had to wait, were refused or settled for less.
	Shortages uint64
}

// Usage describes all shares. Fixed shares count as full.
func (p *Plan) Usage() (all []Usage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.shares {
		u := Usage{Name: s.name, Min: s.min, Max: min(s.max, s.min+p.pool), Used: s.used, Shortages: s.shortages}
		if s.kind == lasting {
			u.Max = s.Max()
		}
		if s.kind == fixed {
			u.Used = s.min
		}
		all = append(all, u)
	}
	return all
}

// OnBalance registers a function that Run calls a few times a second. It is for owners that can give
// memory back, or that measure their use instead of reserving it. It must not block. A nil Plan ignores it.
func (p *Plan) OnBalance(balance func()) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.balancers = append(p.balancers, balance)
}

// Run calls the functions of OnBalance, and makes the runtime's heap limit follow the plan, until stop is closed.
func (p *Plan) Run(stop <-chan struct{}) {
	tick := time.NewTicker(balanceInterval)
	defer tick.Stop()
	var raised int64
	defer func() { raiseHeapLimit(-raised) }()
	for {
		select {
		case <-tick.C:
		case <-stop:
			return
		}
		p.mu.Lock()
		balancers, growth := slices.Clip(p.balancers), p.growth()
		p.mu.Unlock()
		raiseHeapLimit(growth - raised)
		raised = growth
		for _, balance := range balancers {
			balance()
		}
	}
}

// wake admits the waiters for which there is room now.
func (p *Plan) wake() {
	for _, s := range p.shares {
		if p.waiters == 0 {
			return
		}
		for first := s.queue.Front(); first != nil; first = s.queue.Front() {
			w := first.Value.(*waiter)
			if !s.admits(w.bytes) {
				break
			}
			s.add(w.bytes)
			s.queue.Remove(first)
			p.waiters--
			close(w.admitted)
		}
	}
}
