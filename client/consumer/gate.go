package consumer

import (
	"context"
	"sync"
)

// gate holds up who wants to handle a record: while the program has paused its shard, and
// while the member has not heard from the cluster for so long that others may have it.
type gate struct {
	session session

	mu      sync.Mutex
	all     bool            // paused, but for
	except  map[string]bool // these, of which the contrary is true
	changed chan struct{}   // closed when any of it changes
}

func newGate() *gate { return &gate{except: map[string]bool{}, changed: make(chan struct{})} }

func (g *gate) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *gate) pause(shards []string, paused bool) {
	g.change(func() {
		if len(shards) == 0 {
			g.all = paused
			clear(g.except)
		}
		for _, s := range shards {
			if paused == g.all {
				delete(g.except, s)
			} else {
				g.except[s] = true
			}
		}
	})
}

func (g *gate) paused(shard string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.all != g.except[shard]
}

// pass waits until the next record of the shard may be handled, and returns the session's term. It
// returns nil if ctx ends.
func (g *gate) pass(ctx context.Context, shard string) (term context.Context) {
	for {
		g.mu.Lock()
		open := g.all == g.except[shard]
		changed := g.changed
		g.mu.Unlock()
		if term = g.session.current(); open && term != nil && ctx.Err() == nil {
			return term
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
