package recovery

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// The power is cut before each operation of the disk in turn, and the recovery repeated on what is left.
// The node lacks the records, or can not read them; they come from a survivor.
func TestInterruptedRecoveryIsRepeated(t *testing.T) {
	t.Parallel()
	before, given := survivors(t)
	for want, harm := range map[error]func(*Config, *storage.Store, uint32) error{
		ErrIncomplete: erase,
		storage.ErrCorrupt: func(_ *Config, store *storage.Store, group uint32) error {
			return store.WriteFile(logstore.MarkName(group), []byte("no watermark"))
		},
	} {
		disk := before.CrashClone(storage.CrashCloneCfg{})
		change(t, disk, harm)
		if _, _, err := Run(Config{Dir: "0", FS: disk}); !errors.Is(err, want) {
			t.Fatalf("without a survivor: %v", err)
		}
		interrupt(t, disk, given)
	}
}

func interrupt(t *testing.T, disk *storage.MemFS, given []stream.Position) {
	rng := testenv.Rand(t)

	var mu sync.Mutex
	var cuts []*storage.MemFS
	recoverOn(t, faultfs.Hook(faultfs.LinkUnder(disk, &mu), func(string) error {
		mu.Lock()
		defer mu.Unlock()
		cuts = append(cuts, disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
		return nil
	}))
	if len(cuts) < 20 {
		t.Fatalf("a recovery of %d operations", len(cuts))
	}
	for i, left := range cuts {
		if i%testenv.Size(6, 1) != 0 {
			continue
		}
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			soundIsWhole(t, left)
			recoverOn(t, left)
			goesOn(t, left, given)
		})
	}
}

// soundIsWhole fails if node 0 has a replica that passes for sound, and has shards but no records.
func soundIsWhole(t *testing.T, disk storage.FS) {
	cfg := Config{Dir: "0", FS: disk}
	store, err := cfg.open(true)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	plan, _ := cfg.plan(store) // none if it is damaged
	for _, g := range plan.Groups {
		blocks, err := store.NewIter(key.AllBlockBounds(g.ID))
		if err != nil {
			t.Fatal(err)
		}
		if g.Shards > 0 && g.Here && !g.suspect && !blocks.First() {
			t.Errorf("group %d has lost its records, and nothing tells", g.ID)
		}
		if err := blocks.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// The node's own replica gives way to a survivor's that is better, whatever was done before.
func TestBetterReplicaIsTaken(t *testing.T) {
	t.Parallel()
	before, given := survivors(t)
	write := func(store *storage.Store, do func(*storage.Batch)) error {
		b := store.NewBatch()
		defer b.Close()
		do(b)
		return b.Commit(true)
	}
	for name, harm := range map[string]func(*testing.T, storage.FS){
		"out of service": func(t *testing.T, disk storage.FS) {
			change(t, disk, func(_ *Config, store *storage.Store, group uint32) error {
				return write(store, func(b *storage.Batch) {
					b.DeleteRange(key.AllBlockBounds(group))
					snapshot.PutSuspect(b, group)
				})
			})
		},
		"damaged": func(t *testing.T, disk storage.FS) {
			change(t, disk, func(_ *Config, store *storage.Store, group uint32) error {
				return write(store, func(b *storage.Batch) { b.Set(key.GroupState(group, "shardlog"), []byte{0xff}) })
			})
			if _, err := Look(Config{Dir: "0", FS: disk}); !errors.Is(err, storage.ErrCorrupt) {
				t.Errorf("without a survivor: %v", err)
			}
		},
		"far behind, and recovered without the survivor": func(t *testing.T, disk storage.FS) {
			change(t, disk, func(cfg *Config, store *storage.Store, group uint32) error {
				from, err := cfg.at("2").open(true)
				if err != nil {
					return err
				}
				return errors.Join(raftlog.Adopt(store, from, group, broker.ShardKind().NewMachine(group, store, nil), false), from.Close())
			})
			for range 3 { // each has a later term
				if _, _, err := Run(Config{Dir: "0", FS: disk, Random: crand.Reader, Now: time.Now}); err != nil {
					t.Fatal(err)
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk := before.CrashClone(storage.CrashCloneCfg{})
			harm(t, disk)
			plan, err := Look(Config{Dir: "0", Survivors: []string{"1"}, FS: disk})
			if err != nil || (len(plan.PassedOver) == 0) != strings.HasPrefix(name, "far behind") {
				t.Errorf("passed over are %q: %v", plan.PassedOver, err)
			}
			recoverOn(t, disk)
			goesOn(t, disk, given)
		})
	}
}

func recoverOn(t *testing.T, disk storage.FS) {
	t.Helper()
	if _, _, err := Run(Config{Dir: "0", Survivors: []string{"1"}, FS: disk, Random: crand.Reader, Now: time.Now}); err != nil {
		t.Fatal(err)
	}
}

// survivors is a disk with the directories of three nodes. 0 has the newest metadata, 1 the records of a stream of one shard, and 2
// at most the first.
func survivors(t *testing.T) (disk *storage.MemFS, given []stream.Position) {
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		disk = storage.NewCrashableMem()
		var listeners [3]net.Listener
		var nodes [3]*node.Node
		var errs [3]error
		var join []string
		for i := range listeners {
			listeners[i] = testnet.Listen(t)
			join = append(join, listeners[i].Addr().String())
		}
		var all sync.WaitGroup
		for i := range nodes {
			all.Go(func() { nodes[i], errs[i] = start(ctx, t, disk, fmt.Sprint(i), listeners[i], join) })
		}
		all.Wait()
		if err := errors.Join(errs[:]...); err != nil {
			t.Fatal(err)
		}
		b := nodes[0].Broker()
		createStream(ctx, t, b)
		put(ctx, t, b)
		if err := nodes[2].Close(ctx); err != nil {
			t.Fatal(err)
		}
		for range 5 {
			put(ctx, t, b)
		}
		given = positions(ctx, t, b)
		testenv.EventuallyNoError(t, "node 0 leads the metadata", func() error {
			if b.MetadataLeader() == nodes[0].ID() {
				return nil
			}
			return errors.Join(errors.New("another leads the metadata"), b.Change(ctx, broker.Change{Op: broker.ChangeTransfer, Node: nodes[0].ID()}))
		})
		if err := b.SetDocument(ctx, "test/newer", 0, []byte("{}")); err != nil { // so that node 2 never has the best metadata
			t.Fatal(err)
		}
		// Planning reads unapplied entries, so corruption in one would be found before any copy.
		testenv.EventuallyNoError(t, "the survivors agree", func() error {
			status, err := b.ClusterStatus(ctx)
			applied := map[string][]uint64{}
			for _, n := range status.Nodes {
				for _, g := range n.Status.Groups {
					applied[n.ID] = append(applied[n.ID], g.Applied)
				}
			}
			if first := applied[nodes[0].ID()]; err == nil && (first == nil || !slices.Equal(first, applied[nodes[1].ID()])) {
				return fmt.Errorf("the survivors have applied different entries: %v", applied)
			}
			return err
		})
		for _, n := range slices.Backward(nodes[:2]) {
			if err := n.Close(ctx); err != nil {
				t.Fatal(err)
			}
		}
	})
	return disk, given
}

// change does something to the group that has shards, in the store of node 0.
func change(t *testing.T, disk storage.FS, do func(cfg *Config, store *storage.Store, group uint32) error) {
	t.Helper()
	cfg := Config{Dir: "0", FS: disk}
	plan, err := Look(cfg)
	if err != nil {
		t.Fatal(err)
	}
	store, err := cfg.open(false)
	if err != nil {
		t.Fatal(err)
	}
	group := plan.Groups[slices.IndexFunc(plan.Groups, func(g Group) bool { return g.Shards > 0 })].ID
	if err := errors.Join(do(&cfg, store, group), store.Close()); err != nil {
		t.Fatal(err)
	}
}

// erase takes a group from a node, as if it had been placed elsewhere.
func erase(cfg *Config, store *storage.Store, group uint32) error {
	logs := cfg.logs(store)
	logs.NodeID, logs.OnFatal = "any", func(error) {}
	host, err := raftlog.NewHost(logs)
	if err != nil {
		return err
	}
	return errors.Join(host.Erase(group, broker.ShardKind().NewMachine(group, store, nil)), host.Close(context.Background()))
}

// goesOn starts a node that was recovered. It has the records, and gives no position that the lost ones may have given.
func goesOn(t *testing.T, disk storage.FS, given []stream.Position) {
	testnet.Simulate(t, func(t *testing.T) {
		time.Sleep(time.Hour) // each simulation begins at the same time, but the clock must not go back
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		l := testnet.Listen(t)
		n, err := start(ctx, t, disk, "0", l, []string{l.Addr().String()})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := n.Close(ctx); err != nil {
				t.Error(err)
			}
		}()
		b := n.Broker()
		next := put(ctx, t, b)
		if next < 1<<50 {
			t.Errorf("it goes on at position %d", next)
		}
		if got, want := positions(ctx, t, b), append(slices.Clone(given), next); !slices.Equal(got, want) {
			t.Errorf("it has %v, want %v", got, want)
		}
	})
}

// positions are those of all records, as a leader tells them.
func positions(ctx context.Context, t *testing.T, b *broker.Broker) (all []stream.Position) {
	t.Helper()
	var read broker.ReadResult
	testenv.EventuallyNoError(t, "a leader serves the records", func() error {
		token, err := b.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		if err == nil {
			read, err = b.Read(ctx, token, 100)
		}
		if err == nil && read.Stale {
			err = errors.New("there is no leader")
		}
		return err
	})
	for stamp := range read.Records() {
		all = append(all, stamp.Sequence.Position)
	}
	return all
}

func start(ctx context.Context, t *testing.T, disk storage.FS, dir string, l net.Listener, join []string) (*node.Node, error) {
	n, err := node.Start(ctx, node.Config{
		DataDir: dir, FS: disk, Peer: l, Join: join, Expect: 3, Dial: testnet.Dialer(t),
		Broker: broker.Config{Advertised: broker.Addresses{Peer: l.Addr().String()}, DataGroups: 3}.WithClock(nil, testnet.Elapsed(t)),
	})
	if err != nil {
		return nil, err
	}
	return n, n.Ready(ctx)
}

// createStream creates the stream "s".
func createStream(ctx context.Context, t *testing.T, b *broker.Broker) {
	t.Helper()
	if err := b.CreateStream(ctx, broker.StreamSpec{Name: "s", Shards: 1}); err != nil {
		t.Fatal(err)
	}
}

func put(ctx context.Context, t *testing.T, b *broker.Broker) stream.Position {
	t.Helper()
	r, err := b.Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: []byte("data")}})
	if err != nil || r[0].Err != nil {
		t.Fatal(r, err)
	}
	return r[0].Sequence.Position
}
