package recovery

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/freeport"
	"github.com/runnel-io/runnel/internal/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// The power is cut before each operation of the disk in turn, and the recovery repeated on what is left.
func TestInterruptedRecoveryIsRepeated(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	disk, given := survivor(ctx, t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))

	var mu sync.Mutex
	var cuts []*storage.MemFS
	recoverOn(t, faultfs.Hook(disk, func(string) error {
		mu.Lock()
		defer mu.Unlock()
		cuts = append(cuts, disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
		return nil
	}))
	if len(cuts) < 20 {
		t.Fatalf("a recovery of %d operations", len(cuts))
	}
	places := make(chan struct{}, 8) // most of it waits for elections
	var all sync.WaitGroup
	for i, left := range cuts {
		all.Go(func() {
			places <- struct{}{}
			defer func() { <-places }()
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				recoverOn(t, left)
				goesOn(ctx, t, left, given)
			})
		})
	}
	all.Wait()
}

func recoverOn(t *testing.T, disk storage.FS) {
	t.Helper()
	if _, _, err := Run(Config{Dir: "data", FS: disk, Random: crand.Reader, Now: time.Now}); err != nil {
		t.Fatal(err)
	}
}

// survivor is the disk of one of three nodes, which has the records of a stream of one shard.
func survivor(ctx context.Context, t *testing.T) (disk *storage.MemFS, given []stream.Position) {
	var listeners [3]net.Listener
	var disks [3]*storage.MemFS
	var nodes [3]*node.Node
	var errs [3]error
	var join []string
	for i := range listeners {
		listeners[i], disks[i] = listen(t), storage.NewCrashableMem()
		join = append(join, listeners[i].Addr().String())
	}
	var all sync.WaitGroup
	for i := range nodes {
		all.Go(func() { nodes[i], errs[i] = start(ctx, disks[i], listeners[i], join) })
	}
	all.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	b := nodes[0].Broker()
	if err := b.CreateStream(ctx, broker.StreamSpec{Name: "s", Shards: 1}); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		put(ctx, t, b)
	}
	given = positions(ctx, t, b)
	// After a start it is ready when it has what the others have.
	if err := nodes[2].Close(ctx); err != nil {
		t.Fatal(err)
	}
	var err error
	if nodes[2], err = start(ctx, disks[2], listen(t), join); err != nil {
		t.Fatal(err)
	}
	for _, n := range slices.Backward(nodes[:]) {
		if err := n.Close(ctx); err != nil {
			t.Fatal(err)
		}
	}
	return disks[2], given
}

// goesOn starts a node that was recovered. It has the records, and gives no position that the lost ones may have given.
func goesOn(ctx context.Context, t *testing.T, disk storage.FS, given []stream.Position) {
	l := listen(t)
	n, err := start(ctx, disk, l, []string{l.Addr().String()})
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
}

// positions are those of all records, as a leader tells them.
func positions(ctx context.Context, t *testing.T, b *broker.Broker) (all []stream.Position) {
	t.Helper()
	var read broker.ReadResult
	insist(ctx, t, func() error {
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

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := freeport.Listen()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func start(ctx context.Context, disk storage.FS, l net.Listener, join []string) (*node.Node, error) {
	n, err := node.Start(ctx, node.Config{
		DataDir: "data", FS: disk, Peer: l, Join: join, Expect: 3,
		Broker: broker.Config{Advertised: broker.Addresses{Peer: l.Addr().String()}, DataGroups: 3},
	})
	if err != nil {
		return nil, err
	}
	return n, n.Ready(ctx)
}

// put stores a record, perhaps more than once.
func put(ctx context.Context, t *testing.T, b *broker.Broker) (at stream.Position) {
	t.Helper()
	insist(ctx, t, func() error {
		r, err := b.Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: []byte("data")}})
		if err != nil {
			return err
		}
		at = r[0].Sequence.Position
		return r[0].Err
	})
	return at
}

func insist(ctx context.Context, t *testing.T, do func() error) {
	t.Helper()
	for err := do(); err != nil; err = do() {
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
