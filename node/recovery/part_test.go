package recovery

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// prepareParts makes the outdated node part 1, so that no choice can follow from the numbers.
func prepareParts(t *testing.T, disk storage.FS) {
	t.Helper()
	for i, dir := range []string{"2", "1", "0"} {
		if _, _, err := Run(Config{Dir: dir, Part: i + 1, Parts: 3, FS: disk, Random: crand.Reader}); err != nil {
			t.Fatal(err)
		}
	}
}

// partsContinue starts the three parts, and checks that they have the records and reuse no position.
func partsContinue(t *testing.T, disk storage.FS, given []stream.Position) {
	testnet.Simulate(t, func(t *testing.T) {
		time.Sleep(time.Hour) // each simulation begins at the same time
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		listeners, join := make([]net.Listener, 3), make([]string, 3)
		for i := range listeners {
			listeners[i] = testnet.Listen(t)
			join[i] = listeners[i].Addr().String()
		}
		nodes, errs := make([]*node.Node, 3), make([]error, 3)
		var all sync.WaitGroup
		for i := range nodes {
			all.Go(func() { nodes[i], errs[i] = start(ctx, t, disk, fmt.Sprint(i), listeners[i], join) })
		}
		all.Wait()
		for _, n := range nodes {
			if n != nil {
				defer n.Close(t.Context())
			}
		}
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
		next := put(ctx, t, nodes[2].Broker())
		for _, n := range nodes {
			if got, want := positions(ctx, t, n.Broker()), append(slices.Clone(given), next); !slices.Equal(got, want) || next < 1<<50 {
				t.Errorf("node %s has %v, want %v", n.ID(), got, want)
			}
			for _, c := range n.Broker().Cluster().Health().Conditions() {
				if c.Kind == health.ReplicaRolledBack {
					t.Errorf("node %s has a false alarm: %s", n.ID(), c.Message)
				}
			}
		}
	})
}

// All nodes lose power while they form their cluster. Only node 1 has all records.
func TestPartsSurvivePowerCuts(t *testing.T) {
	t.Parallel()
	disk, given := survivors(t)
	change(t, disk, erase)
	prepareParts(t, disk)
	rng := testenv.Rand(t)
	var (
		mu      sync.Mutex
		cuts    []*storage.MemFS
		renames []int // the cuts before each pledge, and before each part becomes a member
	)
	partsContinue(t, faultfs.Hook(faultfs.LinkUnder(disk, &mu), func(name string) error {
		mu.Lock()
		defer mu.Unlock()
		if len(renames) == 6 {
			return nil
		}
		if path.Base(name) == "membership" {
			renames = append(renames, len(cuts))
		}
		if len(renames) > 0 {
			cuts = append(cuts, disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng}))
		}
		return nil
	}), given)
	if len(renames) != 6 {
		t.Fatalf("the membership files were replaced %d times", len(renames))
	}
	for i, left := range cuts {
		if i%testenv.Size(50, 1) == 0 || slices.Contains(renames[3:], i) {
			t.Run(fmt.Sprint(i), func(t *testing.T) { partsContinue(t, left, given) })
		}
	}
}

func TestPartCanStillRecoverAlone(t *testing.T) {
	t.Parallel()
	disk, given := survivors(t)
	prepareParts(t, disk)
	recoverOn(t, disk)
	goesOn(t, disk, given)
}
