//go:build faults

package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// way is one way to a shard: through a node.
type way struct {
	shard uint32
	node  int
}

type ack struct{ begun, at time.Time }

type refused struct {
	way  way
	at   time.Time
	took time.Duration
	err  error
}

// load puts to every shard through every node, and by a client that finds the leaders
// itself, each way by one writer that puts
// one call after the other and never the same record twice, and follows the stream through
// every node meanwhile. A writer whose put fails goes on with the next.
type load struct {
	*workload.Ledger
	c      *cluster
	shards []client.ShardInfo
	pause  time.Duration // the longest between two calls of a writer

	cancel context.CancelFunc
	all    sync.WaitGroup
	stop   sync.Once

	mu      sync.Mutex
	acks    map[way][]ack
	refused []refused
}

// begin starts the load through nodes.
func (c *cluster) load(pause time.Duration, nodes ...int) *load {
	c.t.Helper()
	shards, err := c.connect(nodes[0]).ListShards(c.bounded(), streamName, client.ShardFilter{})
	if err != nil {
		c.t.Fatal(err)
	}
	l := &load{Ledger: workload.NewLedger(streamName, c.random), c: c, shards: shards, pause: pause, acks: map[way][]ack{}}
	ctx, cancel := context.WithCancel(c.t.Context())
	l.cancel = cancel
	c.t.Cleanup(l.end)
	for _, n := range append([]int{anyNode}, nodes...) {
		cl := c.connect(n)
		for _, s := range shards {
			l.all.Go(func() { l.write(ctx, cl, n, s) })
		}
		l.all.Go(func() { l.follow(ctx, cl) })
	}
	l.back(nodes...)
	return l
}

// end stops writers and followers.
func (l *load) end() {
	l.stop.Do(func() {
		l.cancel()
		l.all.Wait()
	})
}

func (l *load) write(ctx context.Context, cl *client.Client, node int, shard client.ShardInfo) {
	w, key := way{shard.Index, node}, fmt.Sprintf("node-%d-shard-%d", node, shard.Index)
	for ctx.Err() == nil {
		begun := time.Now()
		err := l.Put(ctx, cl, key, shard)
		l.mu.Lock()
		if err == nil {
			l.acks[w] = append(l.acks[w], ack{begun, time.Now()})
		} else if ctx.Err() == nil {
			l.refused = append(l.refused, refused{w, begun, time.Since(begun), err})
		}
		l.mu.Unlock()
		select {
		case <-time.After(upTo(l.Random, l.pause)): // the load's pace
		case <-ctx.Done():
		}
	}
}

// follow reads what is put until ctx ends: what it was served must be there ever
// after, acknowledged or not.
func (l *load) follow(ctx context.Context, cl *client.Client) {
	for from := client.Horizon(); ctx.Err() == nil; from = client.Latest() {
		l.Follow(ctx, cl, from)
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// back waits until every way through these nodes has stored a put that was begun
// after the call, and tells how long that took.
func (l *load) back(nodes ...int) time.Duration {
	l.c.t.Helper()
	return l.backSince(time.Now(), nodes...)
}

func (l *load) backSince(since time.Time, nodes ...int) time.Duration {
	l.c.t.Helper()
	testenv.Within(l.c.t, time.Minute-time.Since(since), "puts are stored again", func() error {
		if late := l.late(since, nodes); len(late) > 0 {
			return fmt.Errorf("none was through %v; the last refusals: %v", late, l.last(5))
		}
		return nil
	})
	return time.Since(since)
}

// late are the ways that have stored nothing that was begun since.
func (l *load) late(since time.Time, nodes []int) (late []way) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range nodes {
		for _, s := range l.shards {
			acks := l.acks[way{s.Index, n}]
			if len(acks) == 0 || acks[len(acks)-1].begun.Before(since) {
				late = append(late, way{s.Index, n})
			}
		}
	}
	return late
}

// gap is the longest time since from in which no put to some shard was stored
// through any of the nodes.
func (l *load) gap(from time.Time, nodes ...int) (longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.shards {
		times := []time.Time{from, time.Now()}
		for _, n := range nodes {
			for _, a := range l.acks[way{s.Index, n}] {
				if a.at.After(from) {
					times = append(times, a.at)
				}
			}
		}
		slices.SortFunc(times, time.Time.Compare)
		for i := range times[1:] {
			longest = max(longest, times[i+1].Sub(times[i]))
		}
	}
	return longest
}

// last are the last refusals.
func (l *load) last(n int) []error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, r := range l.refused[max(0, len(l.refused)-n):] {
		errs = append(errs, fmt.Errorf("node %d, shard %d, after %v: %w", r.way.node, r.way.shard, r.took, r.err))
	}
	return errs
}

// verify ends the load, reads everything back through each of the nodes, and
// compares it with what was put and with what each other node and the followers were
// served.
func (l *load) verify(nodes ...int) {
	t := l.c.t
	t.Helper()
	l.end()
	for _, n := range nodes {
		cl := l.c.connect(n)
		for _, s := range l.shards {
			if err := l.Read(l.c.bounded(), cl, s); err != nil {
				t.Fatalf("read %s through node %d: %v", s.ID, n, err)
			}
		}
	}
	if err := l.Err(); err != nil {
		t.Error(err)
	}
	counts := l.Checker.Counts()
	t.Logf("puts: %d acknowledged, %d refused, %d of unknown outcome; %d records were served to followers",
		counts.Acked, counts.Refused, counts.Unknown, l.Followed.Load())
	if counts.Acked == 0 || l.Followed.Load() == 0 {
		t.Error("the load did not load")
	}
}

// outage does something and measures for how long it takes away writes through
// nodes that go on or come back.
func (l *load) outage(fault string, nodes []int, do func()) {
	t := l.c.t
	t.Helper()
	begun := time.Now()
	do()
	back := l.back(nodes...)
	found := l.backSince(begun, anyNode)
	const ms = time.Millisecond
	t.Logf("MEASURED %s: writes were back through every node that can serve after %v, by a client that looks for the leaders after %v; the longest time without a put on some shard was %v",
		fault, back.Round(ms), found.Round(ms), l.gap(begun, nodes...).Round(ms))
	if back > tolerated {
		t.Errorf("%s: writes were back after %v, promised are %v", fault, back, promised)
	}
}
