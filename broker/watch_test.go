package broker

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// watching watches the first shard of a stream. The channel is closed when that is over.
func (n *node) watching(ctx context.Context, name string, next stream.Position) <-chan struct{} {
	woken := make(chan struct{})
	n.Watch(ctx, name, stream.ShardName(0), next, func() { close(woken) })
	return woken
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestWatch(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1})
	ctx := t.Context()
	wakes := func(by string, woken <-chan struct{}) {
		t.Helper()
		eventually(t, "woken by "+by, func() bool { return isClosed(woken) })
	}
	for _, name := range []string{"quiet", "busy", "split", "deleted"} {
		n.create(name, 1)
	}
	n.put("quiet", "k", "read already")
	quiet := n.watching(ctx, "quiet", n.group(1).machine.NextPosition())
	busy, split, deleted := n.watching(ctx, "busy", 0), n.watching(ctx, "split", 0), n.watching(ctx, "deleted", 0)

	n.put("busy", "k", "new")
	wakes("a record", busy)
	wakes("a record that was there", n.watching(ctx, "busy", 0))
	if isClosed(split) || isClosed(deleted) {
		t.Error("woken by the records of another stream")
	}
	if err := n.SplitShard(ctx, "split", stream.ShardName(0), stream.HashKey{Hi: 1}); err != nil {
		t.Fatal(err)
	}
	wakes("a split", split)
	if err := n.DeleteStream(ctx, "deleted", true); err != nil {
		t.Fatal(err)
	}
	wakes("a deletion", deleted)
	wakes("a stream that is not there", n.watching(ctx, "none", 0))

	brief, cancel := context.WithCancel(ctx)
	given := n.watching(brief, "quiet", stream.MaxPosition)
	cancel()
	wakes("its context", given)
	if isClosed(quiet) {
		t.Error("woken without a reason")
	}
	n.stop()
	wakes("the end of the broker", quiet)
}

// Records that have expired would wake for ever: no reader gets past them.
func TestWatchIsNotForWhatHasExpired(t *testing.T) {
	c := newStill()
	n := startNode(t, storage.NewCrashableMem(), c.config())
	n.create("s", 1)
	n.put("s", "k", "old")
	r, _ := n.watchable("s", stream.ShardName(0))
	worth := func() bool { return len(n.group(r.shard.Group).worthReading([]place{{Shard: r.shard.ID}})) > 0 }
	before := worth()
	c.advance(25 * time.Hour)
	if !before || worth() {
		t.Errorf("worth reading: %v, and %v when it has expired", before, worth())
	}
}

// asked are peers that answer questions about watches by a function.
type asked func(ctx context.Context, node string, c watchCall) ([]int, error)

func (a asked) Peer(node string) Peer { return askedPeer{node: node, answer: a} }

type askedPeer struct {
	answerer
	node   string
	answer asked
}

func (p askedPeer) Call(ctx context.Context, _ string, request []byte) ([]byte, error) {
	var c watchCall
	if err := json.Unmarshal(request, &c); err != nil {
		return nil, err
	}
	named, err := p.answer(ctx, p.node, c)
	if err != nil {
		return nil, err
	}
	return json.Marshal(named)
}

// watchElsewhere runs a test with a broker that watches group 1, which node a leads. add watches at a
// position.
func watchElsewhere(t *testing.T, peers asked, test func(t *testing.T, b *Broker, add func(next stream.Position) *atomic.Bool)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		b := bystander(ctx, peers)
		defer b.tasks.Wait()
		defer cancel()
		b.watches.groups = map[uint32]*watchedGroup{}
		b.leaders.set(1, "a")
		test(t, b, func(next stream.Position) *atomic.Bool {
			var woken atomic.Bool
			b.addWatch(1, &watch{place{Next: next}, func() { woken.Store(true) }})
			return &woken
		})
	})
}

// firstOnes names the places at position 1 after a while, and never answers if there is none.
func firstOnes(ctx context.Context, c watchCall) (named []int, err error) {
	for i, p := range c.Places {
		if p.Next == 1 {
			named = append(named, i)
		}
	}
	if rest(ctx, watchGrace/2); len(named) == 0 {
		<-ctx.Done()
	}
	if ctx.Err() != nil {
		return nil, errNoLeader
	}
	return named, nil
}

// A new watch does not wait for the question before it to end, nor for other new ones to cease.
func TestWatchesThatKeepComing(t *testing.T) {
	leader := func(ctx context.Context, _ string, c watchCall) ([]int, error) { return firstOnes(ctx, c) }
	watchElsewhere(t, leader, func(t *testing.T, _ *Broker, add func(stream.Position) *atomic.Bool) {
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
				return nil, errNoLeader
			}
			return firstOnes(ctx, c)
		}
		watchElsewhere(t, leaders, func(t *testing.T, b *Broker, add func(stream.Position) *atomic.Bool) {
			woken := add(1)
			time.Sleep(time.Minute)
			early := woken.Load()
			b.leaders.set(1, "b")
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
	watchElsewhere(t, older, func(t *testing.T, _ *Broker, add func(stream.Position) *atomic.Bool) {
		woken := add(2)
		synctest.Wait()
		if !woken.Load() {
			t.Error("a watch waits for a leader that will never tell")
		}
	})
}
