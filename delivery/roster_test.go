package delivery

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
)

// rosterNode is an engine with a Roster that the test controls, which counts what its pipelines do.
type rosterNode struct {
	*memoryCluster
	engine *Engine
	shelf  *shelf

	chosen, paused     atomic.Bool
	heartbeats, checks atomic.Int64 // every timer of a pipeline leads to a check for a pause
}

func startRosterNode(t *testing.T, streams ...Stream) *rosterNode {
	n := &rosterNode{memoryCluster: newMemoryCluster(t, 1), shelf: newShelf(t)}
	var stop func()
	n.engine, stop = run(Config{
		Streams: &fixed{streams: streams}, Source: n, Roster: n, Paused: n.pauseReason,
		Open: openerOf(func(string) destination.Store { return n.shelf }),
	})
	t.Cleanup(stop)
	synctest.Wait()
	return n
}

func (*rosterNode) Run(context.Context, func()) {}

func (n *rosterNode) Chosen(string, string) bool { return n.chosen.Load() }

func (n *rosterNode) pauseReason(uint64) string {
	if n.checks.Add(1); n.paused.Load() {
		return "paused"
	}
	return ""
}

func (n *rosterNode) Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error) {
	n.heartbeats.Add(1)
	return n.memoryCluster.Heartbeat(ctx, name, h)
}

func (n *rosterNode) set(flag *atomic.Bool, value bool) {
	flag.Store(value)
	n.engine.reviewAll()
	synctest.Wait()
}

func (n *rosterNode) memberCount() int {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.members)
}

func (n *rosterNode) wantDormant() {
	n.t.Helper()
	before := n.checks.Load()
	time.Sleep(time.Hour)
	if wakeUps := n.checks.Load() - before; wakeUps > 0 || n.memberCount() > 0 {
		n.t.Errorf("%d wake-ups in an hour, and %d members", wakeUps, n.memberCount())
	}
}

func TestDeliveryStreamsOfOtherNodesCostNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		streams := slices.Repeat([]Stream{orders(0)}, 500)
		for i := range streams {
			streams[i].ID = uint64(i)
		}
		before := countGoroutines()
		n := startRosterNode(t, streams...)
		n.wantDormant()
		n.set(&n.paused, true)
		n.wantDormant()
		if err := n.engine.AwaitPause(t.Context(), 7); err != nil || n.engine.Status()[7].Paused == "" {
			t.Errorf("the pause is not confirmed: %v", err)
		}
		if more := countGoroutines() - before; more > 10 || n.heartbeats.Load() > 0 {
			t.Errorf("%d goroutines and %d heartbeats", more, n.heartbeats.Load())
		}
	})
}

func TestEngineFollowsItsRoster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startRosterNode(t, orders(0))
		for delivered := 1; delivered <= 2; delivered++ {
			n.put(0, "a")
			n.wantDormant()
			if n.set(&n.chosen, true); len(n.shelf.contents()) != delivered {
				t.Errorf("got %q, want %d objects", n.shelf.contents(), delivered)
			}
			n.set(&n.chosen, false)
		}
	})
}

func TestNodeIsAMemberWhileItRetriesDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startRosterNode(t, orders(0))
		p, _ := n.engine.named("orders")
		_, end, err := p.beginRetry(t.Context())
		if err != nil || n.memberCount() != 1 {
			t.Fatalf("%d members, %v", n.memberCount(), err)
		}
		end()
		time.Sleep(session)
		n.wantDormant()
	})
}

// countGoroutines stops the world to count. runtime.NumGoroutine does not, and can be 32 too high while goroutines exit.
func countGoroutines() int {
	n, _ := runtime.GoroutineProfile(make([]runtime.StackRecord, 1))
	return n
}
