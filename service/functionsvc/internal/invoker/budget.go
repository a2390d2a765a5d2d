package invoker

import (
	"sync"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

// leastCost covers the goroutine of an invocation, and so limits their number.
const leastCost = 32 << 10

// budget limits the payloads of the invocations that wait or run. A function may hold at most half
// of what the others leave, so that functions that hang do not lock out the rest. An empty budget
// admits any payload.
type budget struct {
	share *memory.Share

	mu    sync.Mutex
	total int
	held  map[store.Ref]int
}

func (b *budget) reserve(ref store.Ref, payloadBytes int) (release func(), err error) {
	cost := max(payloadBytes, leastCost)
	b.mu.Lock()
	defer b.mu.Unlock()
	if others := b.total - b.held[ref]; b.total > 0 && b.held[ref]+cost > (int(b.share.Capacity())-others)/2 {
		return nil, throttled("too many invocations are waiting on this node")
	}
	if b.held == nil {
		b.held = map[store.Ref]int{}
	}
	b.total += cost
	b.share.Add(int64(cost))
	b.held[ref] += cost
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.total -= cost
		b.share.Release(int64(cost))
		if b.held[ref] -= cost; b.held[ref] == 0 {
			delete(b.held, ref)
		}
	}, nil
}
