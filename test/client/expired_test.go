package client_test

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/client/internal/testlink"
)

type expiries struct {
	mu  sync.Mutex
	all []client.Expired
}

func (e *expiries) option() client.SubscribeOption {
	return client.OnExpired(func(x client.Expired) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.all = append(e.all, x)
	})
}

func (e *expiries) take() []client.Expired {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.all
	e.all = nil
	return all
}

// report returns one report about the first shard of "s".
func report(from, next stream.Position, certain bool) []client.Expired {
	return []client.Expired{{Stream: "s", Shard: stream.ShardName(0), From: from, Next: next, Certain: certain}}
}

// aging is a node with stream "s", whose positions have gaps because a second stream shares them.
type aging struct {
	*clienttest.Node
	t *testing.T
	c *client.Client
}

func startAging(t *testing.T) aging {
	n := clienttest.Start(t)
	n.Create("s", 1)
	n.Create("neighbor", 16)
	return aging{n, t, n.Client()}
}

func (a aging) put(tag string) stream.Position {
	a.t.Helper()
	gap := make([]client.Record, 100)
	for i := range gap {
		gap[i].PartitionKey = string(rune('0' + i))
	}
	_, err := a.c.PutMany(a.t.Context(), "neighbor", gap)
	must(a.t, err)
	return fill(a.t, a.c, tag, 1)[0].Sequence.Position
}

// pass moves the clock, and leaves the node time to remove what has expired.
func (a aging) pass(d time.Duration) {
	a.Advance(d)
	time.Sleep(20 * time.Minute)
}

func (a aging) subscribe(from client.From, e *expiries) *client.Subscription {
	a.t.Helper()
	sub, err := a.c.Subscribe(a.t.Context(), "s", stream.ShardName(0), from, e.option())
	must(a.t, err)
	a.t.Cleanup(sub.Close)
	return sub
}

func TestOnExpiredReportsWhatAReaderMissed(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, e := startAging(t), &expiries{}
		first, second := a.put("first"), a.put("second")
		a.pass(time.Hour)
		kept := a.put("kept")
		if kept == second+1 {
			t.Fatal("the positions have no gap")
		}
		a.pass(23 * time.Hour)
		for _, c := range []struct {
			name string
			from client.From
			want []client.Expired
		}{
			{"from the horizon", client.Horizon(), nil},
			{"after the last expired record", client.AtPosition(second + 1), nil},
			{"before it", client.AtPosition(first + 1), report(first+1, kept, true)},
			{"at it", client.AtPosition(second), report(second, kept, true)},
			{"from the start", client.AtPosition(1), report(1, kept, true)},
		} {
			got := next(t, a.subscribe(c.from, e), 1)
			if reports := e.take(); !slices.Equal(reports, c.want) || !slices.Equal(got, []string{"kept"}) {
				t.Errorf("%s: read %q with reports %+v, want %+v", c.name, got, reports, c.want)
			}
		}
	})
}

func TestOnExpiredAfterTheRecordsHaveLeftTheDisk(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, e := startAging(t), &expiries{}
		first, last := a.put("first"), a.put("last")
		connected := a.subscribe(client.AtPosition(last+1), e)
		a.pass(3 * time.Hour)
		a.pass(25 * time.Hour)

		// No later record is needed for the report.
		sub, err := a.c.Subscribe(t.Context(), "s", stream.ShardName(0), client.AtPosition(first+1), e.option(), client.WithIdle())
		must(t, err)
		defer sub.Close()
		b, err := sub.Next(aMinute(t))
		must(t, err)
		if got := e.take(); b.MillisBehind != 0 || !slices.Equal(got, report(first+1, last+1, true)) {
			t.Errorf("%d ms behind, with reports %+v", b.MillisBehind, got)
		}

		fresh := a.put("fresh")
		next(t, connected, 1)
		next(t, sub, 1)
		if got := e.take(); len(got) > 0 {
			t.Errorf("readers that stayed connected to an idle shard got %+v", got)
		}
		next(t, a.subscribe(client.AtPosition(first+1), e), 1)
		if got := e.take(); !slices.Equal(got, report(first+1, fresh, false)) {
			t.Errorf("a reader that was absent got %+v", got)
		}
	})
}

func TestFollowerContinuesAfterAnExpiredShard(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, e := startAging(t), &expiries{}
		link := testlink.New(testnet.Dialer(t))
		c := a.Client(link.Option())
		read := a.put("read")
		reporting, err := c.Follow(t.Context(), "s", client.Horizon(), e.option())
		must(t, err)
		defer reporting.Close()
		plain, err := c.Follow(t.Context(), "s", client.Horizon())
		must(t, err)
		defer plain.Close()
		next(t, reporting, 1)
		next(t, plain, 1)
		link.Cut()
		a.put("missed")
		reshard(t, a.c, 2)
		reshard(t, a.c, 4)
		a.Advance(25 * time.Hour)
		fill(t, a.c, "fresh", 40)
		link.Heal()
		if got := next(t, reporting, 40); slices.ContainsFunc(got, func(s string) bool { return s != "fresh" }) {
			t.Errorf("read %q", got)
		}
		if got := e.take(); !slices.Equal(got, report(read+1, stream.MaxPosition, false)) {
			t.Errorf("reports: %+v", got)
		}
		if _, err := plain.Next(aMinute(t)); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("without OnExpired, Next returned %v", err)
		}
	})
}

// Two of the nodes forward the subscription to the leader, or serve it from their replica.
func TestOnExpiredThroughEveryNode(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var ahead atomic.Int64
		nodes := testcluster.StartCluster(t, 3, func(c *node.Config) {
			elapsed := testnet.Elapsed(t)
			c.Broker = c.Broker.WithClock(
				func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) },
				func() time.Duration { return elapsed() + time.Duration(ahead.Load()) })
		})
		admin := nodes[0].Client(t)
		testcluster.Create(t, admin, "s", 1)
		missed := fill(t, admin, "missed", 1)[0].Sequence.Position
		ahead.Store(int64(25 * time.Hour))
		time.Sleep(time.Minute)
		kept := fill(t, admin, "kept", 1)[0].Sequence.Position
		for i, n := range nodes {
			for _, stale := range []time.Duration{0, time.Minute} {
				e := &expiries{}
				sub, err := n.Client(t, client.WithGivenNodes()).
					Subscribe(t.Context(), "s", stream.ShardName(0), client.AtPosition(missed), e.option(), client.FromReplicas(stale))
				must(t, err)
				next(t, sub, 1)
				sub.Close()
				if got := e.take(); !slices.Equal(got, report(missed, kept, true)) {
					t.Errorf("node %d with staleness %v: %+v", i, stale, got)
				}
			}
		}
	})
}

func TestWithStreamID(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		c := n.Client()
		info, err := c.DescribeStream(t.Context(), "s")
		must(t, err)
		for _, want := range []bool{true, false} {
			sub, subErr := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.AtPosition(1), client.WithStreamID(info.ID))
			f, followErr := c.Follow(t.Context(), "s", client.Horizon(), client.WithStreamID(info.ID))
			for _, err := range []error{subErr, followErr} {
				if want != (err == nil) || err != nil && stream.CodeOf(err) != stream.CodeNotFound {
					t.Fatalf("the stream is the same: %v; got %v", want, err)
				}
			}
			if want {
				sub.Close()
				f.Close()
			}
			recreate(t, c, 1)
		}
	})
}

// The follower has finished one parent of a merge when the other, and the merged shard, expire.
func TestFollowerFindsTheChildrenOfAnExpiredMerge(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n, e := clienttest.Start(t), &expiries{}
		n.Create("s", 2)
		c := n.Client()
		// Shard 0 needs a grant for each record, so it stays behind.
		for range 20 {
			_, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "a", Data: []byte("old")})
			must(t, err)
		}
		reshard(t, c, 1)
		f, err := c.Follow(t.Context(), "s", client.Horizon(), e.option(), client.WithCredit(1))
		must(t, err)
		defer f.Close()
		time.Sleep(time.Second)
		for ended := false; !ended; {
			b, err := f.Next(aMinute(t))
			must(t, err)
			if ended = b.Ended; ended && b.Shard != stream.ShardName(1) {
				t.Fatalf("%s ended first", b.Shard)
			}
		}
		reshard(t, c, 2)
		n.Advance(25 * time.Hour)
		fill(t, c, "fresh", 40)
		for fresh := 0; fresh < 40; {
			for _, data := range next(t, f, 1) {
				if data == "fresh" {
					fresh++
				}
			}
		}
		if got := e.take(); len(got) != 2 || got[0].Shard != stream.ShardName(0) || got[1].Shard != stream.ShardName(2) {
			t.Errorf("reports: %+v", got)
		}
	})
}

// Shard 4 descends from shard 0 through shard 3, which the follower has never seen.
func TestFollowerKeepsTheOrderAcrossAnExpiredGeneration(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 2)
		c, link := n.Client(), testlink.New(testnet.Dialer(t))
		var reported atomic.Bool
		f, err := n.Client(link.Option()).Follow(t.Context(), "s", client.Horizon(), client.OnExpired(func(x client.Expired) {
			if x.Shard == stream.ShardName(0) {
				time.Sleep(20 * time.Second)
				reported.Store(true)
			}
		}))
		must(t, err)
		defer f.Close()
		time.Sleep(time.Second)
		link.Cut()
		must(t, c.SplitShard(t.Context(), "s", stream.ShardName(0), stream.HashKey{Hi: 1}))
		_, err = c.WaitActive(t.Context(), "s")
		must(t, err)
		must(t, c.MergeShards(t.Context(), "s", stream.ShardName(3), stream.ShardName(1)))
		_, err = c.WaitActive(t.Context(), "s")
		must(t, err)
		n.Advance(25 * time.Hour)
		fill(t, c, "fresh", 1)
		link.Heal()
		if next(t, f, 1); !reported.Load() {
			t.Error("a record of shard 4 came before the report about shard 0")
		}
	})
}

// Shard 4 is found while its grandparent is still being read, whose own end does not lead to it.
func TestFollowerStartsAShardThatWaitedForAnAncestor(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n, e := clienttest.Start(t), &expiries{}
		n.Create("s", 1)
		c, link := n.Client(), testlink.New(testnet.Dialer(t))
		fill(t, c, "old", 1)
		must(t, c.SplitShard(t.Context(), "s", stream.ShardName(0), stream.HashKey{Hi: 1})) // the keys go to shard 2
		_, err := c.WaitActive(t.Context(), "s")
		must(t, err)
		f, err := n.Client(link.Option()).Follow(t.Context(), "s", client.Horizon(), e.option(), client.WithShards(stream.ShardName(0), stream.ShardName(2)))
		must(t, err)
		defer f.Close()
		time.Sleep(time.Second) // shard 0 waits for the caller with its last batch
		link.Cut()
		must(t, c.SplitShard(t.Context(), "s", stream.ShardName(2), stream.HashKey{Hi: 2}))
		_, err = c.WaitActive(t.Context(), "s")
		must(t, err)
		n.Advance(25 * time.Hour)
		fill(t, c, "fresh", 1)
		link.Heal()
		time.Sleep(time.Minute)
		if got := next(t, f, 2); !slices.Equal(got, []string{"old", "fresh"}) {
			t.Errorf("read %q", got)
		}
	})
}

// Shard 6 merges shard 1 with shard 5, which descends from shard 0 through a shard that expired unseen.
func TestFollowerWaitsForAParentBehindAnExpiredGeneration(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 2)
		c, link := n.Client(), testlink.New(testnet.Dialer(t))
		settle := func(err error) {
			t.Helper()
			must(t, err)
			_, err = c.WaitActive(t.Context(), "s")
			must(t, err)
		}
		f, err := n.Client(link.Option()).Follow(t.Context(), "s", client.Horizon(), client.OnExpired(func(client.Expired) {
			time.Sleep(20 * time.Second) // shard 1 ends meanwhile
		}))
		must(t, err)
		defer f.Close()
		time.Sleep(time.Second)
		link.Cut()
		settle(c.SplitShard(t.Context(), "s", stream.ShardName(0), stream.HashKey{Hi: 1}))
		settle(c.SplitShard(t.Context(), "s", stream.ShardName(3), stream.HashKey{Hi: 2}))
		n.Advance(25 * time.Hour)
		put := func(data string) {
			t.Helper()
			_, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "a", Data: []byte(data)}) // in the lower half
			must(t, err)
		}
		put("first")
		settle(c.MergeShards(t.Context(), "s", stream.ShardName(5), stream.ShardName(1)))
		put("second")
		link.Heal()
		if got := next(t, f, 2); !slices.Equal(got, []string{"first", "second"}) {
			t.Errorf("read %q", got)
		}
	})
}
