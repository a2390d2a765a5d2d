package recovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// A recovered cluster has a new identity. It reads the objects that were evicted under the old one,
// and deletes them with their stream.
func TestRecoveredClusterInheritsEvictedObjects(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		disk, remote := storage.NewCrashableMem(), t.TempDir()
		var want []stream.Position
		allEvicted := func(s broker.TierStats) bool {
			return s.EvictedBytes == s.RemoteBytes && s.RemoteObjects >= int64(len(want))
		}
		evictOne := func(b *broker.Broker, identities int) {
			want = append(want, put(ctx, t, b))
			testenv.EventuallyNoError(t, "the record is evicted", func() error {
				dirs, err := filepath.Glob(filepath.Join(remote, "*/[1-3]"))
				if s := b.TierStats(); len(dirs) != identities || !slices.ContainsFunc(s, allEvicted) {
					return fmt.Errorf("the record has not been evicted: %+v, objects in %v", s, dirs)
				}
				return err
			})
		}
		withTieredNodes(ctx, t, disk, remote, 3, func(b *broker.Broker) {
			createStream(ctx, t, b)
			evictOne(b, 1)
		})
		recoverOn(t, disk)
		var evicted []string
		change(t, disk, func(_ *Config, store *storage.Store, _ uint32) error {
			refs, err := broker.SampleEvicted(store)
			for _, ref := range refs {
				evicted = append(evicted, filepath.Join(remote, ref.Name))
			}
			return err
		})
		if len(evicted) == 0 {
			t.Fatal("the recovered node has no evicted objects")
		}
		withTieredNodes(ctx, t, disk, remote, 1, func(b *broker.Broker) {
			evictOne(b, 2)
			if got := allPositions(ctx, t, b); !slices.Contains(got, want[0]) || !slices.Contains(got, want[1]) {
				t.Errorf("read %v, want %v", got, want)
			}
			testenv.EventuallyNoError(t, "the inherited object is deleted", func() error {
				err := b.Undo().DeleteAtOnce(ctx, "s")
				if _, gone := os.Stat(evicted[0]); gone == nil {
					return errors.Join(err, fmt.Errorf("the inherited object %s is left", evicted[0]))
				}
				return nil
			})
		})
	})
}

// withTieredNodes runs a cluster that keeps no records on its disks, and calls use with node 0.
func withTieredNodes(ctx context.Context, t *testing.T, disk storage.FS, remote string, count int, use func(*broker.Broker)) {
	listeners, join := make([]net.Listener, count), make([]string, count)
	for i := range count {
		listeners[i] = testnet.Listen(t)
		join[i] = listeners[i].Addr().String()
	}
	nodes, errs := make([]*node.Node, count), make([]error, count)
	var all sync.WaitGroup
	for i := range count {
		all.Go(func() {
			if nodes[i], errs[i] = node.Start(ctx, node.Config{
				DataDir: fmt.Sprint(i), FS: disk, Peer: listeners[i], Join: join, Expect: 3, TierTo: remote, Dial: testnet.Dialer(t),
				Broker: broker.Config{Advertised: broker.Addresses{Peer: join[i]}, DataGroups: 3, TierLocalBytes: 1}.WithClock(nil, testnet.Elapsed(t)),
			}); errs[i] == nil {
				errs[i] = nodes[i].Ready(ctx)
			}
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	defer func() {
		for _, n := range slices.Backward(nodes) {
			if err := n.Close(ctx); err != nil {
				t.Error(err)
			}
		}
	}()
	use(nodes[0].Broker())
}

func allPositions(ctx context.Context, t *testing.T, b *broker.Broker) (all []stream.Position) {
	testenv.EventuallyNoError(t, "the records are read", func() error {
		all = nil
		token, err := b.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
		for err == nil {
			var read broker.ReadResult
			if read, err = b.Read(ctx, token, 100); len(read.Blocks) == 0 {
				break
			}
			for stamp := range read.Records() {
				all = append(all, stamp.Sequence.Position)
			}
			token = read.NextToken
		}
		return err
	})
	return all
}
