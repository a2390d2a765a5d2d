package restore_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"hash/fnv"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const patience = 60 * time.Second

// cluster is a number of nodes in this process.
type cluster struct {
	nodes  []*node.Node
	client *client.Client
}

// start starts nodes that found a cluster, or go on with one: the first has its
// data at dir, the others, and the first if dir is "", in memory.
func start(t *testing.T, n int, dir string, edit ...func(*node.Config)) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := &cluster{nodes: make([]*node.Node, n)}
	peers, join := make([]net.Listener, n), make([]string, n)
	for i := range n {
		peers[i] = testnet.Listen(t)
		join[i] = peers[i].Addr().String()
	}
	errs := make(chan error, n)
	for i := range n {
		cfg := node.Config{DataDir: "data", FS: storage.NewCrashableMem(), GRPC: testnet.Listen(t), Peer: peers[i], Join: join, Expect: n}
		if i == 0 && dir != "" {
			cfg.DataDir, cfg.FS = dir, nil
		}
		cfg.Broker = broker.Config{DataGroups: 2, Replication: min(n, 3), Advertised: broker.Addresses{Peer: join[i]}}
		cfg.Broker, cfg.Dial = cfg.Broker.WithClock(nil, testnet.Elapsed(t)), testnet.Dialer(t)
		for _, f := range edit {
			f(&cfg)
		}
		go func() {
			var err error
			if c.nodes[i], err = node.Start(ctx, cfg); err == nil {
				err = c.nodes[i].Ready(ctx)
			}
			errs <- err
		}()
	}
	for range n {
		if err := <-errs; err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if c.client, err = client.New(c.nodes[n-1].Addr().GRPC, client.WithDialOptions(testnet.DialOption(t))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.stop(t) })
	return c
}

func (c *cluster) stop(t *testing.T) {
	t.Helper()
	if c.client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := c.client.Close()
	c.client = nil
	var all sync.WaitGroup
	for _, n := range c.nodes {
		all.Go(func() {
			if err := n.Close(ctx); err != nil {
				t.Errorf("stop a node: %v", err)
			}
		})
	}
	all.Wait()
	if err != nil {
		t.Error(err)
	}
}

func (c *cluster) create(t *testing.T, name string, shards int) {
	t.Helper()
	if err := c.client.CreateStream(t.Context(), name, client.StreamSpec{Shards: shards}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.client.WaitActive(t.Context(), name); err != nil {
		t.Fatal(err)
	}
}

// ledger is what stands at each number that was ever served, by stream.
type ledger struct {
	mu   sync.Mutex
	seen map[place]uint64
}

type place struct{ stream, sequence string }

func newLedger() *ledger { return &ledger{seen: map[place]uint64{}} }

func sumOf(key string, data []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(key))
	_, _ = h.Write(data)
	return h.Sum64()
}

func (l *ledger) add(name string, seq stream.Sequence, key string, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen[place{name, seq.String()}] = sumOf(key, data)
}

func (l *ledger) copy() map[place]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.seen)
}

// put stores records of a size, some at a time, and notes them.
func (c *cluster) put(ctx context.Context, l *ledger, name, label string, n, size int) error {
	for i := 0; i < n; i += 20 {
		batch := make([]client.Record, min(20, n-i))
		for j := range batch {
			data := testenv.Noise(fmt.Sprint(label, i+j), size)
			copy(data, fmt.Sprintf("%s-%d", label, i+j))
			batch[j] = client.Record{PartitionKey: fmt.Sprintf("%s-%d", label, i+j), Data: data}
		}
		results, err := c.client.PutMany(ctx, name, batch)
		for j, r := range results {
			if r.Err == nil {
				l.add(name, r.Sequence, batch[j].PartitionKey, batch[j].Data)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read is everything that a stream has.
func (c *cluster) read(t *testing.T, name string) map[place]uint64 {
	t.Helper()
	all := map[place]uint64{}
	shards, err := c.client.ListShards(t.Context(), name, client.ShardFilter{})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range shards {
		for r, err := range c.client.ReadShard(t.Context(), name, s.ID, client.Horizon()) {
			if err != nil {
				t.Fatalf("read %s of %s: %v", s.ID, name, err)
			}
			at := place{name, r.Sequence.String()}
			if _, twice := all[at]; twice {
				t.Fatalf("number %v is there twice", at)
			}
			all[at] = sumOf(r.PartitionKey, r.Data)
		}
	}
	return all
}

// tick is how long a step of a backup or of a load takes. Simulated time passes only while all goroutines
// wait, so without it a load would stop the clock, or would not overlap with the backup.
const tick = 2 * time.Millisecond

func (c *cluster) backup(t *testing.T, to backup.Place) *backup.Manifest {
	t.Helper()
	from := hookedSource{backup.Cluster{Calls: c.client.Backups()}, func(uint32) { time.Sleep(tick) }}
	m, err := backup.Take(t.Context(), from, to, backup.Options{
		Random: rand.Reader, Now: time.Now, Program: "test",
		Pace: func(context.Context, int) error { time.Sleep(tick); return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func restored(t *testing.T, from backup.Place, m *backup.Manifest) (dir string, res restore.Result) {
	t.Helper()
	dir = t.TempDir()
	res, err := restore.Run(t.Context(), restore.Config{From: from, Manifest: m, Dir: dir, Random: rand.Reader, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	return dir, res
}

// load puts records and changes shards until it is stopped.
func (c *cluster) load(t *testing.T, l *ledger, name string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	var failed atomic.Pointer[error]
	fail := func(err error) {
		if err != nil && ctx.Err() == nil {
			failed.CompareAndSwap(nil, &err)
		}
	}
	for w := range 2 {
		all.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				fail(c.put(ctx, l, name, fmt.Sprintf("load-%d-%d", w, i), 20, 100))
				time.Sleep(tick)
			}
		})
	}
	all.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_, err := c.client.UpdateShardCount(ctx, name, 2+i%3)
			if err == nil {
				_, err = c.client.WaitActive(ctx, name)
			}
			fail(err)
			time.Sleep(tick)
		}
	})
	return func() {
		cancel()
		all.Wait()
		if err := failed.Load(); err != nil {
			t.Errorf("load: %v", *err)
		}
	}
}

// TestRestoredClusterGoesOn backs up three nodes under load and while shards are
// split and merged, and goes on with one node, and then three.
func TestRestoredClusterGoesOn(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, l, to := start(t, 3, ""), newLedger(), backup.Dir(t.TempDir())
		old.create(t, "load", 2)
		old.create(t, "bulk", 2)
		if err := old.put(t.Context(), l, "bulk", "bulk", 450, 64<<10); err != nil {
			t.Fatal(err)
		}
		stop := old.load(t, l, "load")
		if err := old.put(t.Context(), l, "load", "early", 100, 100); err != nil {
			t.Fatal(err)
		}
		before := l.copy()
		m := old.backup(t, to)
		late := newLedger()
		if err := old.put(t.Context(), late, "bulk", "late", 100, 100); err != nil {
			t.Fatal(err)
		}
		stop()
		maps.Copy(l.seen, late.seen)
		old.create(t, "later", 1)
		if err := old.put(t.Context(), l, "later", "later", 20, 100); err != nil {
			t.Fatal(err)
		}
		if m2 := old.backup(t, to); m2.Written > m.Written/2 {
			t.Errorf("the first backup wrote %d bytes, and the second %d", m.Written, m2.Written)
		}
		old.stop(t)

		if err := backup.Verify(t.Context(), to, m, nil); err != nil {
			t.Fatal(err)
		}
		dir, res := restored(t, to, m)
		if res.Streams != 2 || res.Records < uint64(len(before)) || res.Cluster == m.Cluster {
			t.Errorf("restored: %+v", res)
		}
		after := start(t, 1, dir)
		got := after.read(t, "load")
		maps.Copy(got, after.read(t, "bulk"))
		for at, sum := range before {
			if got[at] != sum {
				t.Fatalf("the record at %v, acknowledged before the backup began, is not there", at)
			}
		}
		served := l.copy()
		for at, sum := range got {
			if s, ok := served[at]; ok && s != sum {
				t.Fatalf("number %v stands for other bytes", at)
			}
			served[at] = sum
		}
		after.goesOn(t, served)
		after.readsOn(t, late.seen)
	})
}

// A restore loses the records after the backup, but does not issue their positions again.
func TestReaderFromBeforeARestoreRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, to, lost := start(t, 1, ""), backup.Dir(t.TempDir()), newLedger()
		old.create(t, "one", 1)
		m := old.backup(t, to)
		time.Sleep(2 * time.Second)
		if err := old.put(t.Context(), lost, "one", "lost", 1, 100); err != nil {
			t.Fatal(err)
		}
		old.stop(t)
		time.Sleep(2 * time.Second)
		dir, _ := restored(t, to, m)
		after := start(t, 1, dir)
		b := after.nodes[0].Broker()
		for _, when := range []string{"before", "after"} {
			for at := range lost.seen {
				if _, err := b.Iterator(t.Context(), "one", stream.ShardName(0), stream.From{Kind: stream.AfterSequence, Sequence: at.sequence}); err != nil {
					t.Fatal(err)
				}
			}
			if b.Cluster().Health().Counts()[health.SequenceReused] != 0 {
				t.Fatalf("resuming %s the first new record has raised the alarm", when)
			}
			if err := after.put(t.Context(), newLedger(), "one", "fresh", 1, 100); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestUnusedGroupIsRaisedToo restores a data group that had nothing when the backup was made:
// later the old cluster may have given numbers in it.
func TestUnusedGroupIsRaisedToo(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, to := start(t, 1, ""), backup.Dir(t.TempDir())
		old.create(t, "one", 1)
		m := old.backup(t, to)
		old.stop(t)
		dir, _ := restored(t, to, m)
		after, l := start(t, 1, dir), newLedger()
		after.create(t, "all", 4)
		if err := after.put(t.Context(), l, "all", "fresh", 100, 100); err != nil {
			t.Fatal(err)
		}
		for at := range l.seen {
			if seq, err := stream.ParseSequence(at.sequence); err != nil || seq.Position < 1<<40 {
				t.Fatalf("number %v could have been given by the old cluster: %v", at, err)
			}
		}
	})
}

// TestEachRestoreGoesOnBehindTheOthers restores one backup three times. What the cluster was given
// each time is lost with it, and its consumers remember its numbers.
func TestEachRestoreGoesOnBehindTheOthers(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		old, served, to := start(t, 1, ""), map[place]uint64{}, backup.Dir(t.TempDir())
		old.create(t, "load", 1)
		old.create(t, "bulk", 2)
		m := old.backup(t, to)
		late := newLedger()
		if err := old.put(t.Context(), late, "bulk", "late", 100, 100); err != nil {
			t.Fatal(err)
		}
		old.stop(t)
		for range 3 {
			maps.Copy(served, late.seen)
			dir, _ := restored(t, to, m)
			after := start(t, 1, dir)
			late = after.goesOn(t, served)
			after.readsOn(t, served)
			after.stop(t)
		}
	})
}

// readsOn reads behind numbers that only an old cluster has given, as a consumer
// does that has stored them: it gets everything that the new cluster has taken.
func (c *cluster) readsOn(t *testing.T, late map[place]uint64) {
	t.Helper()
	last := map[uint32]stream.Sequence{}
	for at := range late {
		seq, err := stream.ParseSequence(at.sequence)
		if err != nil {
			t.Fatal(err)
		}
		if at.stream == "bulk" && seq.Position > last[seq.Shard].Position {
			last[seq.Shard] = seq
		}
	}
	read := 0
	for shard, seq := range last {
		for r, err := range c.client.ReadShard(t.Context(), "bulk", stream.ShardName(shard), client.After(seq)) {
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasPrefix(r.PartitionKey, "fresh-") {
				t.Fatalf("behind %v comes %s", seq, r.PartitionKey)
			}
			read++
		}
	}
	if read != 200 {
		t.Errorf("%d of 200 new records come behind numbers of the old cluster", read)
	}
}

// goesOn puts records into a restored cluster and holds their numbers against
// all that were ever served.
func (c *cluster) goesOn(t *testing.T, served map[place]uint64) (fresh *ledger) {
	t.Helper()
	most := stream.Position(0)
	for at := range served {
		seq, err := stream.ParseSequence(at.sequence)
		if err != nil {
			t.Fatal(err)
		}
		most = max(most, seq.Position)
	}
	info, err := c.client.DescribeStream(t.Context(), "load")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.client.UpdateShardCount(t.Context(), "load", info.OpenShards+1); err != nil {
		t.Fatal(err)
	}
	c.create(t, "later", 1) // the old cluster had one of that name after the backup
	fresh = newLedger()
	for _, name := range []string{"load", "bulk", "later"} {
		if err := c.put(t.Context(), fresh, name, "fresh", 200, 100); err != nil {
			t.Fatal(err)
		}
	}
	for at, sum := range fresh.copy() {
		if old, ok := served[at]; ok && old != sum {
			t.Errorf("number %v was served before, with other bytes", at)
		}
	}
	for at := range fresh.copy() {
		if seq, err := stream.ParseSequence(at.sequence); err != nil || seq.Position <= most {
			t.Fatalf("number %v is not greater than %d: %v", at, most, err)
		}
	}
	return fresh
}
