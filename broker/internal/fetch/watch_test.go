package fetch

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

// asked is a set of peers that respond to watch calls.
type asked func(ctx context.Context, node string, c watchCall) ([]int, error)

func (a asked) Call(ctx context.Context, node, _ string, request []byte) ([]byte, error) {
	var c watchCall
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, err
	}
	named, err := a(ctx, node, c)
	if err != nil {
		return nil, err
	}
	return json.Marshal(named)
}

// watchElsewhere runs a test on a node that watches group 1, which node a leads. add adds a watch at
// a position.
func watchElsewhere(t *testing.T, peers asked, test func(t *testing.T, c *cluster.Cluster, add func(next stream.Position) *atomic.Bool)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Bystander(t, peers)
		c.RememberLeader(1, "a")
		svc := &Service{cluster: c, watches: watches{groups: map[uint32]*watchedGroup{}}}
		test(t, c, func(next stream.Position) *atomic.Bool {
			var woken atomic.Bool
			svc.addWatch(1, &watch{Place{Next: next}, func() { woken.Store(true) }})
			return &woken
		})
	})
}

// Records that have expired would wake for ever: no reader gets past them.
func TestWatchIsNotForWhatHasExpired(t *testing.T) {
	var c clock
	n, _ := start(t, c.config(), Config{})
	sh := n.Active("s").OpenShards()[0]
	n.Append(sh, "old")
	worth := func() bool { return len(readablePlaces(n.Groups.Get(sh.Group), []Place{{Shard: sh.ID}})) > 0 }
	before := worth()
	c.advance(25 * time.Hour)
	if !before || worth() {
		t.Errorf("worth reading: %v, and %v when it has expired", before, worth())
	}
}

// firstOnes names the places at position 1 after a while, and never answers if there is none.
func firstOnes(ctx context.Context, c watchCall) (named []int, err error) {
	for i, p := range c.Places {
		if p.Next == 1 {
			named = append(named, i)
		}
	}
	if retry.Sleep(ctx, watchGrace/2); len(named) == 0 {
		<-ctx.Done()
	}
	if ctx.Err() != nil {
		return nil, cluster.ErrNoLeader
	}
	return named, nil
}

// A new watch does not wait for the question before it to end, nor for other new ones to cease.
func TestWatchesThatKeepComing(t *testing.T) {
	leader := func(ctx context.Context, _ string, c watchCall) ([]int, error) { return firstOnes(ctx, c) }
	watchElsewhere(t, leader, func(t *testing.T, _ *cluster.Cluster, add func(stream.Position) *atomic.Bool) {
		quiet := add(2)
		time.Sleep(time.Second)
		woken := add(1)
		for range 300 {
			time.Sleep(time.Millisecond)
			add(2)
		}
		if !woken.Load() || quiet.Load() {
			t.Errorf("woken %v, the quiet one %v", woken.Load(), quiet.Load())
		}
	})
}

func TestWatchOutlastsItsLeader(t *testing.T) {
	for name, old := range map[string]func(context.Context){
		"deposed": func(context.Context) {},
		"frozen":  func(ctx context.Context) { <-ctx.Done() },
	} {
		leaders := func(ctx context.Context, node string, c watchCall) ([]int, error) {
			if node == "a" {
				old(ctx)
				return nil, cluster.ErrNoLeader
			}
			return firstOnes(ctx, c)
		}
		watchElsewhere(t, leaders, func(t *testing.T, c *cluster.Cluster, add func(stream.Position) *atomic.Bool) {
			woken := add(1)
			time.Sleep(time.Minute)
			early := woken.Load()
			c.RememberLeader(1, "b")
			time.Sleep(time.Minute)
			if early || !woken.Load() {
				t.Errorf("%s: woken without a leader %v, with the next %v", name, early, woken.Load())
			}
		})
	}
}

func TestLeaderThatKnowsNoWatches(t *testing.T) {
	older := func(context.Context, string, watchCall) ([]int, error) {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "this node knows no such call")
	}
	watchElsewhere(t, older, func(t *testing.T, _ *cluster.Cluster, add func(stream.Position) *atomic.Bool) {
		woken := add(2)
		synctest.Wait()
		if !woken.Load() {
			t.Error("a watch waits for a leader that will never tell")
		}
	})
}
