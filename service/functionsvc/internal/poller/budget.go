package poller

import (
	"context"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

// budget limits the records that a node's lanes hold. A function gets more only while it would hold no
// more than remains free. One that hangs can thus take half of the budget, a second one a quarter, and
// so on. A function that holds nothing may overdraw the budget, so that any record can be delivered.
type budget struct {
	share *memory.Share

	mu      sync.Mutex
	used    int
	states  int // see resizeState
	held    map[store.Ref]int
	waiting map[store.Ref][]*grant // oldest first
}

// grant is the memory of one lane.
type grant struct {
	budget   *budget
	function store.Ref
	bytes    int
	admitted chan struct{}
}

func newBudget(ctx context.Context, plan *memory.Plan) *budget {
	b := &budget{share: plan.Share(memory.Triggers), held: map[store.Ref]int{}, waiting: map[store.Ref][]*grant{}}
	plan.OnBalance(supervise.Func(ctx, func() { // the share's capacity may have grown
		b.mu.Lock()
		defer b.mu.Unlock()
		b.admit()
	}))
	return b
}

// acquire waits for memory. The caller must hold no other grant, and must set this one to 0 in the end.
func (b *budget) acquire(ctx context.Context, function store.Ref, size int) (*grant, error) {
	g := &grant{b, function, size, make(chan struct{})}
	b.enqueue(g)
	select {
	case <-g.admitted:
		return g, nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.waiting[function], g); i >= 0 {
		b.waiting[function] = slices.Delete(b.waiting[function], i, i+1)
	} else {
		b.charge(function, -size)
	}
	b.admit()
	return nil, ctx.Err()
}

func (b *budget) enqueue(g *grant) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting[g.function] = append(b.waiting[g.function], g)
	b.admit()
}

func (b *budget) fits(function store.Ref, size int) bool {
	held, free := b.held[function], int(b.share.Capacity())-b.used
	return held == 0 && free > 0 || held+size <= free-size
}

func (b *budget) charge(function store.Ref, size int) {
	b.used += size
	b.share.Add(int64(size))
	if b.held[function] += size; b.held[function] == 0 {
		delete(b.held, function)
	}
}

func (b *budget) admit() {
	for function, queue := range b.waiting {
		for ; len(queue) > 0 && b.fits(function, queue[0].bytes); queue = queue[1:] {
			b.charge(function, queue[0].bytes)
			close(queue[0].admitted)
		}
		if b.waiting[function] = queue; len(queue) == 0 {
			delete(b.waiting, function)
		}
	}
}

// growTo reports whether the grant has at least size bytes, or could get them without waiting.
func (g *grant) growTo(size int) bool {
	if size <= g.bytes {
		return true
	}
	g.budget.mu.Lock()
	defer g.budget.mu.Unlock()
	if g.budget.fits(g.function, size-g.bytes) {
		g.budget.charge(g.function, size-g.bytes)
		g.bytes = size
	}
	return g.bytes == size
}

// set records how much the lane really holds.
func (g *grant) set(size int) {
	g.budget.mu.Lock()
	defer g.budget.mu.Unlock()
	g.budget.charge(g.function, size-g.bytes)
	g.bytes = size
	g.budget.admit()
}

// resizeState records a change in the size of a tumbling window's state, and reports whether the window
// may stay open. States are counted apart from batches, because a lane must read to close its window.
func (b *budget) resizeState(from, to int) bool {
	const negligible = 4 << 10 // less than the lane's own stack
	b.mu.Lock()
	defer b.mu.Unlock()
	b.states += to - from
	b.share.Add(int64(to - from))
	return to <= max(from, negligible) || int64(b.states) <= b.share.Max()/4
}
