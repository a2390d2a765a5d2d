package store

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/internal/fanout"
)

// pollEvery is how often a follower looks for commits whose announcement was lost.
const pollEvery = 2 * time.Second

// Follow waits until a stream has fragments with a number above after, and returns the first of them.
func (s *Store) Follow(ctx context.Context, v *Stream, after uint64) (found []Fragment, _ error) {
	for {
		changed := s.commits.next(v.ID)
		err := withRetries(ctx, func(ctx context.Context) error {
			current, err := s.current(ctx, v)
			if err == nil {
				found, err = s.List(ctx, current, Query{ToMs: math.MaxInt64, After: after, Limit: pageFragments})
			}
			return err
		})
		if err != nil || len(found) > 0 {
			return found, err
		}
		select {
		case <-changed:
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// callCommitted carries the IDs of streams that have changed.
const callCommitted broker.ServiceCall[[]string, cluster.Empty] = "video.committed"

// notifier wakes the followers of streams on all nodes.
type notifier struct {
	broker *broker.Broker

	mu      sync.Mutex
	waiting map[string]chan struct{}   // by stream ID
	unsent  map[string]map[string]bool // stream IDs by node; a node has an entry while send runs for it
}

func newNotifier(b *broker.Broker) *notifier {
	n := &notifier{broker: b, waiting: map[string]chan struct{}{}, unsent: map[string]map[string]bool{}}
	callCommitted.Handle(b, func(_ context.Context, ids []string) (cluster.Empty, error) {
		n.wake(ids...)
		return cluster.Empty{}, nil
	})
	return n
}

// next returns a channel that is closed when a stream changes.
func (n *notifier) next(id string) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting[id] == nil {
		n.waiting[id] = make(chan struct{})
	}
	return n.waiting[id]
}

func (n *notifier) wake(ids ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		if changed := n.waiting[id]; changed != nil {
			close(changed)
			delete(n.waiting, id)
		}
	}
}

func (n *notifier) wakeAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, changed := range n.waiting {
		close(changed)
	}
	clear(n.waiting)
}

// announce does not block. Each peer has one call in flight, so a dead one delays no other.
func (n *notifier) announce(ctx context.Context, id string) {
	n.wake(id)
	c := n.broker.Cluster()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range fanout.Peers(c) {
		if n.unsent[node] == nil {
			n.unsent[node] = map[string]bool{}
			c.Go(supervise.Func(supervise.Detach(ctx), func() { n.send(c.Context(), node) }))
		}
		n.unsent[node][id] = true
	}
}

func (n *notifier) send(ctx context.Context, node string) {
	for ids := n.takeUnsent(node); len(ids) > 0; ids = n.takeUnsent(node) {
		ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
		_, _ = callCommitted.At(ctx, n.broker, node, ids) // followers also poll
		cancel()
	}
}

func (n *notifier) takeUnsent(node string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	ids := slices.Collect(maps.Keys(n.unsent[node]))
	if clear(n.unsent[node]); len(ids) == 0 {
		delete(n.unsent, node)
	}
	return ids
}
