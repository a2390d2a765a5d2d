package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// trio is a cluster of three nodes on disks in memory.
type trio struct {
	t     *testing.T
	disks [3]storage.FS
	addrs [3]string
	nodes [3]*Node
	edit  func(i int, cfg *Config)
	// rolledBack is set by a test that puts an old disk back. In any other, a node that reports one fails the test.
	rolledBack bool
}

func startTrio(t *testing.T, edit func(i int, cfg *Config)) *trio {
	t.Helper()
	c := &trio{t: t, edit: edit}
	var listeners [3]net.Listener
	for i := range c.nodes {
		c.disks[i] = storage.NewCrashableMem()
		listeners[i] = testnet.Listen(t)
		c.addrs[i] = listeners[i].Addr().String()
	}
	errs := make(chan error, 3)
	for i := range c.nodes {
		go func() { errs <- c.start(i, listeners[i]) }()
	}
	t.Cleanup(c.stop)
	for range c.nodes {
		if err := <-errs; err != nil {
			t.Fatal(err)
		}
	}
	return c
}

const clusterPatience = 30 * time.Second

// peerConfig configures a node that serves its peers at l, and uses the test's network and clock.
func peerConfig(t *testing.T, disk storage.FS, l net.Listener, join ...string) Config {
	return Config{
		DataDir: "data", FS: disk, Peer: l, Join: slices.Clone(join), Dial: testnet.Dialer(t),
		Broker: broker.Config{Advertised: broker.Addresses{Peer: l.Addr().String()}}.WithClock(nil, testnet.Elapsed(t)),
	}
}

func (c *trio) start(i int, l net.Listener) error {
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	cfg := peerConfig(c.t, c.disks[i], l, c.addrs[:]...)
	cfg.Expect, cfg.Broker.DataGroups = 3, 3
	if c.edit != nil {
		c.edit(i, &cfg)
	}
	n, err := Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("node %d: %w", i, err)
	}
	c.nodes[i] = n
	if err := n.Ready(ctx); err != nil {
		return fmt.Errorf("node %d: %w", i, err)
	}
	return nil
}

func (c *trio) close(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	if alarms := c.rollbackAlarms(i); len(alarms) > 0 && !c.rolledBack {
		c.t.Errorf("node %d has a false alarm: %v", i, alarms)
	}
	if err := c.nodes[i].Close(ctx); err != nil {
		c.t.Errorf("stop node %d: %v", i, err)
	}
	c.nodes[i] = nil
}

func (c *trio) restart(i int) {
	c.t.Helper()
	c.close(i)
	if err := c.start(i, c.listen(i)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *trio) listen(i int) net.Listener {
	c.t.Helper()
	l, err := testnet.ListenAt(c.t, c.addrs[i])
	if err != nil {
		c.t.Fatal(err)
	}
	return l
}

func (c *trio) stop() {
	for i, n := range c.nodes {
		if n != nil {
			c.close(i)
		}
	}
}

func (c *trio) create(ctx context.Context, name string, shards int) {
	c.t.Helper()
	b := c.nodes[0].Broker()
	if err := b.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: shards}); err != nil {
		c.t.Fatal(err)
	}
	if info, err := b.DescribeStream(ctx, name); err != nil || info.Status != broker.StatusActive {
		c.t.Fatalf("the new stream is %v: %v", info.Status, err)
	}
}

// client returns a client of the nodes at addrs, which is closed when the test ends.
func (c *trio) client(addrs string, opts ...client.Option) *client.Client {
	c.t.Helper()
	cl, err := client.New(addrs, append(opts, client.WithDialOptions(testnet.DialOption(c.t)))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// read counts what a node gives of a stream without waiting.
func (c *trio) read(ctx context.Context, i int, name string) map[string]int {
	c.t.Helper()
	b := c.nodes[i].Broker()
	shards, _, err := b.ListShards(ctx, name, broker.ShardFilter{}, -1, 1000)
	if err != nil {
		c.t.Fatal(err)
	}
	gone, cancel := context.WithCancel(ctx)
	cancel()
	got := map[string]int{}
	for _, sh := range shards {
		sub, err := b.Subscribe(ctx, name, sh.ID.Name(), broker.From{Kind: broker.TrimHorizon})
		if err != nil {
			c.t.Fatal(err)
		}
		for {
			event, err := sub.Next(gone, 1<<20)
			if err != nil {
				break
			}
			for _, r := range event.Records() {
				got[string(r.Data)]++
			}
			if event.Ended {
				break
			}
		}
		sub.Close()
	}
	return got
}

// Any node takes records for every shard and gives all of them back, through a
// reshard and through the restart of each.
func TestAnyNodeServesAnyCall(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		c.create(ctx, "s", 6)
		want := 0
		put := func() {
			t.Helper()
			for i, n := range c.nodes {
				var records []broker.PutRecord
				for range 40 {
					records = append(records, broker.PutRecord{PartitionKey: fmt.Sprint("key", want), Data: fmt.Append(nil, want)})
					want++
				}
				results, err := n.Broker().Put(ctx, "s", records)
				if err != nil {
					t.Fatalf("node %d: %v", i, err)
				}
				for _, r := range results {
					if r.Err != nil {
						t.Fatalf("node %d: %v", i, r.Err)
					}
				}
			}
		}
		check := func() {
			t.Helper()
			for i := range c.nodes {
				got := c.read(ctx, i, "s")
				if len(got) != want {
					t.Fatalf("node %d gives %d records of %d", i, len(got), want)
				}
				for data, times := range got {
					if times != 1 {
						t.Fatalf("node %d gives record %s %d times", i, data, times)
					}
				}
			}
		}
		put()
		check()
		if err := c.nodes[2].Broker().SplitShard(ctx, "s", stream.ShardName(0), stream.HashKey{Hi: 1 << 60}); err != nil {
			t.Fatal(err)
		}
		put()
		check()
		for i := range c.nodes {
			c.restart(i)
			put()
		}
		check()
	})
}

// Who stops hands over to nodes that are there, and does not try those that have
// ended.
func TestNodesThatHaveEndedAreKnown(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		first, last := c.nodes[0].ID(), c.nodes[2]
		if last.refuses(t.Context(), first) {
			t.Error("a node that runs is taken for one that has ended")
		}
		c.close(0)
		c.close(1)
		if !last.refuses(t.Context(), first) {
			t.Error("a node that has ended is taken for one that runs")
		}
	})
}

// The check whether a peer has exited goes through Config.Dial, like every other connection to it.
func TestExitCheckUsesConfiguredDial(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var refuse atomic.Bool
		c := startTrio(t, func(_ int, cfg *Config) {
			cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if refuse.Load() {
					return nil, syscall.ECONNREFUSED
				}
				return testnet.Dialer(t)(ctx, addr)
			}
		})
		refuse.Store(true)
		defer refuse.Store(false)
		if !c.nodes[2].refuses(t.Context(), c.nodes[0].ID()) {
			t.Error("the check connected to the peer without Config.Dial")
		}
	})
}

// Records without a key go to the shards of all nodes, from any of them.
func TestScatteredRecordsAreForwarded(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		b := c.nodes[1].Broker()
		if err := b.CreateStream(ctx, broker.StreamSpec{Name: "s", Shards: 3, OnDemand: true, ScatterKeys: true}); err != nil {
			t.Fatal(err)
		}
		got := map[uint32]int{}
		testenv.Eventually(t, "every shard has records", func() bool {
			results, err := b.Put(ctx, "s", []broker.PutRecord{{Data: []byte("1")}, {Data: []byte("2")}})
			if err == nil && results[0].Err == nil {
				if results[1].Shard != results[0].Shard {
					t.Errorf("a batch is in shards %d and %d", results[0].Shard, results[1].Shard)
				}
				got[results[0].Shard]++
			}
			return len(got) == 3
		})
	})
}

// A node that has not heard of a change yet does not refuse what it allows.
func TestWhatIsAllowedIsAllowedEverywhere(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		for kib := 2048; kib <= testenv.Size(3072, 6144); kib += 1024 {
			testenv.Eventually(t, "the size is set", func() bool { return c.nodes[0].Broker().SetMaxRecordSize(ctx, "s", kib) == nil })
			record := broker.PutRecord{PartitionKey: "k", Data: make([]byte, kib<<10-1)}
			for i, n := range c.nodes {
				_, err := n.Broker().Put(ctx, "s", []broker.PutRecord{record})
				if stream.CodeOf(err) == stream.CodeValidation && err != nil {
					t.Fatalf("node %d, %d KiB: %v", i, kib, err)
				}
			}
		}
	})
}

// What one node gives an iterator for, others read, though they have not heard yet that the
// stream is active.
func TestIteratorsAreGoodEverywhere(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "first", 1)
		for i := range testenv.Size(6, 20) {
			name := fmt.Sprint("s", i)
			made := c.nodes[i%3].Broker()
			if err := made.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: 1}); err != nil {
				t.Fatal(err)
			}
			token, err := made.Iterator(ctx, name, "0", broker.From{Kind: broker.TrimHorizon})
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range c.nodes {
				if _, err := n.Broker().Read(ctx, token, 1); stream.CodeOf(err) == stream.CodeNotFound {
					t.Fatalf("%s: %v", name, err)
				}
			}
		}
	})
}

// TestNodesKnowWhatWasDoneThroughThem changes a stream through each node, which then has
// to know of the change, whoever leads.
func TestNodesKnowWhatWasDoneThroughThem(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx, cancel := context.WithTimeout(t.Context(), clusterPatience)
		defer cancel()
		c.create(ctx, "s", 1)
		for round := range testenv.Size(4, 10) {
			enable := round%2 == 0
			for i, n := range c.nodes {
				metric := []string{"IncomingBytes", "OutgoingBytes", "IncomingRecords"}[i]
				if _, _, err := n.Broker().SetMonitoring(ctx, "s", enable, []string{metric}); err != nil {
					t.Fatal(err)
				}
				info, err := n.Broker().Lookup("s")
				if err != nil || slices.Contains(info.Monitored, metric) != enable {
					t.Fatalf("round %d, node %d: %v is not %v in %v, %v", round, i, metric, enable, info.Monitored, err)
				}
			}
		}
	})
}
