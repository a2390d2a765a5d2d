package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

func testTime(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// New formats are used when every node supports them and an operator has said so;
// then nobody can go back.
func TestFormatsAreRaisedByAllTogether(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var supports [3]atomic.Uint32
		for i := range supports {
			supports[i].Store(metadata.ProgramVersion)
		}
		next := uint32(metadata.ProgramVersion + 1)
		c := startTrio(t, func(i int, cfg *Config) { cfg.Broker.Supports = supports[i].Load() })
		ctx := testTime(t)
		for _, i := range []int{0, 2} {
			supports[i].Store(next)
			c.restart(i)
		}
		finalize := func() error {
			return c.nodes[1].Broker().Change(ctx, broker.Change{Op: broker.ChangeFinalize})
		}
		testenv.Eventually(t, "the new programs are known", func() bool {
			s, err := c.nodes[0].Broker().ClusterStatus(ctx)
			n := 0
			for _, m := range s.Nodes {
				if m.Supports == next {
					n++
				}
			}
			return err == nil && n == 2
		})
		if err := finalize(); err == nil || !strings.Contains(err.Error(), c.nodes[1].ID()) {
			t.Fatalf("with an old program among them: %v", err)
		}
		supports[0].Store(metadata.ProgramVersion) // back, and forth again
		c.restart(0)
		supports[0].Store(next)
		c.restart(0)
		supports[1].Store(next)
		c.restart(1)
		testenv.Eventually(t, "the formats are raised", func() bool { return finalize() == nil })
		testenv.Eventually(t, "all know", func() bool {
			return !slices.ContainsFunc(c.nodes[:], func(n *Node) bool { return n.Broker().Topology().Version != next })
		})
		supports[2].Store(metadata.ProgramVersion)
		c.close(2)
		if err := c.start(2, c.listen(2)); err == nil || !strings.Contains(err.Error(), "; upgrade ") {
			t.Fatalf("an old program after that: %v", err)
		}
		if c.nodes[2] != nil {
			c.close(2)
		}
	})
}

// A stream that one node calls ACTIVE can be read through every other.
func TestNewStreamIsReadEverywhere(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		for i := range testenv.Size(10, 30) {
			name := fmt.Sprintf("s%d", i)
			c.create(ctx, name, 1)
			for _, n := range c.nodes {
				if _, err := n.Broker().Iterator(ctx, name, "shardId-000000000000", broker.From{Kind: broker.TrimHorizon}); err != nil {
					t.Fatalf("stream %d: %v", i, err)
				}
			}
		}
	})
}

// A node whose clock is not that of the others leads nothing.
func TestWrongClockDoesNotLead(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var ahead [3]atomic.Int64
		c := startTrio(t, func(i int, cfg *Config) {
			cfg.Broker.Now = func() time.Time { return time.Now().Add(time.Duration(ahead[i].Load())) }
		})
		ctx := testTime(t)
		c.create(ctx, "s", 3)
		leads := func(node string) bool {
			s, err := c.nodes[0].Broker().ClusterStatus(ctx)
			return err != nil || slices.ContainsFunc(s.Groups[1:], func(g broker.PlacementStatus) bool { return g.Leader == node || g.Leader == "" })
		}
		const at = 1
		testenv.Eventually(t, "node 1 leads nothing", func() bool {
			for group := uint32(1); group <= 3; group++ {
				_ = c.nodes[0].Broker().Change(ctx, broker.Change{Op: broker.ChangeTransfer, Group: group, Node: c.nodes[2].ID()}) // it may lead it
			}
			return !leads(c.nodes[at].ID())
		})
		ahead[at].Store(int64(3 * time.Second)) // from its next election on
		wrong := c.nodes[at].ID()
		for group := uint32(1); group <= 3; group++ { // whoever leads, this one is told to
			err := c.nodes[0].Broker().Change(ctx, broker.Change{Op: broker.ChangeTransfer, Group: group, Node: wrong})
			if err != nil {
				t.Logf("group %d: %v", group, err)
			}
		}
		testenv.Eventually(t, "the others lead", func() bool { return !leads(wrong) })
		results, err := c.nodes[at].Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: "a", Data: []byte("1")}, {PartitionKey: "b"}, {PartitionKey: "c"}})
		if err != nil || slices.ContainsFunc(results, func(r broker.PutResult) bool { return r.Err != nil }) {
			t.Fatal(results, err)
		}
	})
}

// A damaged replica is out of service, the others go on, and one command brings it
// back.
func TestDamagedReplicaIsRebuilt(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "s", 3)
		put := func() {
			t.Helper()
			for key := range 30 {
				r, err := c.nodes[0].Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: string(rune('a' + key)), Data: []byte("data")}})
				if err != nil || r[0].Err != nil {
					t.Fatal(r, err)
				}
			}
		}
		put()
		victim := c.nodes[2]
		victim.Broker().Quarantine(2, errors.New("a block fails its checksum"))
		testenv.Eventually(t, "it is out of service", func() bool { return c.replica(ctx, victim, 2).Quarantined != "" })
		testenv.Eventually(t, "another leads", func() bool { // an election may last longer than a put waits
			s, err := c.nodes[0].Broker().ClusterStatus(ctx)
			return err == nil && s.Groups[2].Leader != "" && s.Groups[2].Leader != victim.ID()
		})
		put()
		c.rebuild(ctx, victim, 2)
		put()
		if got := c.read(ctx, 2, "s"); got["data"] != 90 {
			t.Errorf("%d records of 90", got["data"])
		}
	})
}

// A fourth node takes what a drained one gives, which ends empty and can leave;
// back it can not come.
func TestDrainedNodeLeaves(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "s", 6)
		admin := c.nodes[0].Broker()
		leaving := c.nodes[2].ID()
		if err := admin.Change(ctx, broker.Change{Op: broker.ChangeDrain, Node: leaving}); err == nil {
			t.Fatal("one of three nodes was drained")
		}
		fourth, err := Start(ctx, peerConfig(t, storage.NewCrashableMem(), testnet.Listen(t), c.addrs[0]))
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := fourth.Close(context.WithoutCancel(ctx)); err != nil {
				t.Error(err)
			}
		}()
		if err := fourth.Ready(ctx); err != nil {
			t.Fatal(err)
		}
		for range 2 { // may be repeated
			if err := admin.Change(ctx, broker.Change{Op: broker.ChangeDrain, Node: leaving[:6]}); err != nil {
				t.Fatal(err)
			}
		}
		testenv.Eventually(t, "it holds nothing and may be removed", func() bool {
			return admin.Change(ctx, broker.Change{Op: broker.ChangeRemove, Node: leaving}) == nil
		})
		results, err := fourth.Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: "a"}, {PartitionKey: "b"}, {PartitionKey: "c"}})
		if err != nil || slices.ContainsFunc(results, func(r broker.PutResult) bool { return r.Err != nil }) {
			t.Fatal(results, err)
		}
		testenv.Eventually(t, "it is out of all groups", func() bool {
			s, err := admin.ClusterStatus(ctx)
			return err == nil && !slices.ContainsFunc(s.Groups, func(g broker.PlacementStatus) bool {
				for _, m := range g.Members {
					if m.Node == leaving {
						return true
					}
				}
				return g.Leader == ""
			})
		})
		select {
		case <-c.nodes[2].Failed():
			if err := c.nodes[2].Err(); !strings.Contains(err.Error(), "was removed from the cluster") {
				t.Error(err)
			}
		case <-ctx.Done():
			t.Error("the node that was removed goes on")
		}
	})
}

// A node that belongs to another cluster says so, as they do, and changes nothing.
func TestNodeOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var log lines
		c := startTrio(t, func(_ int, cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		cfg := peerConfig(t, storage.NewCrashableMem(), testnet.Listen(t))
		cfg.Expect, cfg.Broker.Replication = 1, 1
		ctx := testTime(t)
		other, err := Start(ctx, cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(other.Ready(ctx), other.Close(ctx)); err != nil {
			t.Fatal(err)
		}
		cfg.Peer, cfg.Join = testnet.Listen(t), c.addrs[:]
		before := len(c.nodes[0].Broker().Topology().Nodes)
		_, err = Start(ctx, cfg)
		if !errors.Is(err, ErrOtherCluster) {
			t.Fatalf("it starts: %v", err)
		}
		if !log.have("a node of another cluster") {
			t.Error("the cluster's logs do not tell")
		}
		if after := len(c.nodes[0].Broker().Topology().Nodes); after != before {
			t.Errorf("%d nodes, %d before", after, before)
		}
	})
}

// Without a majority a replica serves what it has, and says that there may be more:
// nobody is told that he has read everything.
func TestLoneReplicaKnowsThatThereMayBeMore(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		b := c.nodes[0].Broker()
		if r, err := b.Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: []byte("data")}}); err != nil || r[0].Err != nil {
			t.Fatal(r, err)
		}
		testenv.Eventually(t, "the replica has the record", func() bool { return c.read(ctx, 0, "s")["data"] == 1 })
		token, err := b.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		if err != nil {
			t.Fatal(err)
		}
		sub, err := b.Subscribe(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		if err != nil {
			t.Fatal(err)
		}
		defer sub.Close()
		testenv.Eventually(t, "all replicas have it", func() bool { return caughtUpAll(ctx, c) })
		var others sync.WaitGroup
		for _, i := range []int{1, 2} {
			others.Go(func() { c.close(i) })
		}
		others.Wait()
		var res broker.ReadResult
		testenv.Eventually(t, "it serves without a leader", func() bool {
			res, err = b.ReadUpTo(ctx, token, 10, 1<<20)
			return err == nil && res.Stale
		})
		if len(res.Blocks) != 1 || res.MillisBehind == 0 {
			t.Errorf("%d blocks, %d ms behind", len(res.Blocks), res.MillisBehind)
		}
		if res, err = b.ReadUpTo(ctx, res.NextToken, 10, 1<<20); err != nil || len(res.Blocks) != 0 || !res.Stale || res.MillisBehind == 0 {
			t.Errorf("after that: %+v, %v", res, err)
		}
		testenv.Eventually(t, "it describes a stream without a leader", func() bool {
			info, err := b.DescribeStream(ctx, "s")
			return err == nil && info.Stale
		})
		if shards, _, err := b.ListShards(ctx, "s", broker.ShardFilter{}, -1, 10); err != nil || len(shards) != 1 || !shards[0].Stale {
			t.Errorf("listed: %+v, %v", shards, err)
		}
		// There may be what it has not heard of.
		if _, err := b.DescribeStream(ctx, "new"); stream.CodeOf(err) != stream.CodeUnavailable {
			t.Errorf("described, unknown: %v", err)
		}
		for name, after := range map[string]int64{"new": -1, "s": 0} {
			if shards, _, err := b.ListShards(ctx, name, broker.ShardFilter{}, after, 10); stream.CodeOf(err) != stream.CodeUnavailable {
				t.Errorf("listed after shard %d of %s: %+v, %v", after, name, shards, err)
			}
		}
		gone, cancel := context.WithCancel(ctx)
		cancel()
		if event, err := sub.Next(gone, 1<<20); err != nil || len(event.Blocks) != 1 || event.MillisBehind == 0 {
			t.Errorf("subscribed: %+v, %v", event, err)
		}
		if event, err := sub.Next(gone, 1<<20); stream.CodeOf(err) != stream.CodeUnavailable {
			t.Errorf("after that: %+v, %v", event, err)
		}
	})
}

// The replica of the metadata, too, can be closed and opened again while its node
// serves.
func TestMetadataIsRestarted(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "before", 2)
		for range 3 {
			for _, n := range c.nodes {
				b := n.Broker()
				if b.MetadataLeader() == n.ID() {
					continue
				}
				testenv.Eventually(t, "the replica is restarted", func() bool {
					_, err := b.Local().Call(ctx, "group.restart", []byte("0"))
					return err == nil || b.MetadataLeader() == n.ID()
				})
			}
		}
		c.create(ctx, "after", 2)
		for i, n := range c.nodes {
			testenv.Eventually(t, "the replica follows", func() bool {
				info, err := n.Broker().Lookup("after")
				return err == nil && info.Status == broker.StatusActive
			})
			if r, err := n.Broker().Put(ctx, "after", []broker.PutRecord{{PartitionKey: "k", Data: fmt.Append(nil, i)}}); err != nil || r[0].Err != nil {
				t.Errorf("node %d: %v, %v", i, r, err)
			}
		}
		// Whoever leads afterwards works on what is to be done.
		leader := slices.IndexFunc(c.nodes[:], func(n *Node) bool { return n.Broker().MetadataLeader() == n.ID() })
		if leader >= 0 {
			if err := c.nodes[leader].Broker().StepDown(ctx); err != nil {
				t.Error(err)
			}
		}
		c.create(ctx, "last", 2)
	})
}

// The cure for a replica of a data group that stands still: it is closed and opened, and has everything.
func TestDataGroupIsRestarted(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		group := c.groupWithShards(ctx)
		for _, n := range c.nodes {
			c.putNoted(ctx, l, 10, "")
			if _, err := n.Broker().Local().Call(ctx, "group.restart", fmt.Append(nil, group)); err != nil {
				t.Fatal(err)
			}
			c.putNoted(ctx, l, 10, "")
			testenv.Eventually(t, "it serves everything", func() bool { return c.leads(ctx, n, group) && l.check(ctx, n.Broker(), "s") == nil })
		}
	})
}

// A node that stops hands over what it leads before it is gone: it has seen the term of its heir.
func TestStopHandsTheLeadOver(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		var led broker.GroupReport
		testenv.Eventually(t, "it leads", func() bool {
			c.leads(ctx, c.nodes[2], 1)
			led = c.replica(ctx, c.nodes[2], 1)
			return led.State == "leader"
		})
		c.close(2)
		store, err := storage.Open(storage.Config{Dir: StoreDir("data"), FS: c.disks[2], ReadOnly: true, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		if left, errs := raftlog.Inspect(raftlog.Config{Store: store}, 1); left.Term <= led.Term || len(errs) > 0 {
			t.Errorf("it led in term %d, and ended in term %d: %v", led.Term, left.Term, errs)
		}
	})
}

// caughtUpAll tells whether every replica of every group has applied what its
// leader has.
func caughtUpAll(ctx context.Context, c *trio) bool {
	s, err := c.nodes[0].Broker().ClusterStatus(ctx)
	if err != nil {
		return false
	}
	for id := uint32(1); id <= 3; id++ {
		applied := map[uint64]bool{}
		for _, n := range s.Nodes {
			g, _ := n.Status.Group(id)
			applied[g.Applied] = true
		}
		if len(applied) != 1 {
			return false
		}
	}
	return true
}
