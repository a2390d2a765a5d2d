package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// tieredNode is a standalone node with one group and one stream, in simulated time.
type tieredNode struct {
	*node
	files     storage.FS
	remote    tiertest.Store
	skipped   atomic.Int64 // time that has passed for clocks, but not for timers
	freeBytes atomic.Uint64
	want      []string
}

const tieredDiskBytes = 1 << 40

func withTieredNode(t *testing.T, cfg Config, test func(*testing.T, *tieredNode)) {
	synctest.Test(t, func(t *testing.T) {
		n, files, begun := &tieredNode{node: &node{t: t}}, storage.NewCrashableMem(), time.Now()
		n.files = files
		n.freeBytes.Store(tieredDiskBytes)
		now := func() time.Time { return time.Now().Add(time.Duration(n.skipped.Load())) }
		cfg = cfg.WithClock(now, func() time.Duration { return now().Sub(begun) })
		cfg.DataGroups, cfg.TailCacheBytes, cfg.trimEvery = 1, 1, time.Second
		client := tier.NewClient(&n.remote, 0)
		t.Cleanup(client.Close)
		var err error
		n.store, err = storage.Open(storage.Config{Dir: "data", FS: files, FreeBytes: func(string) (uint64, uint64, error) {
			return n.freeBytes.Load(), tieredDiskBytes, nil
		}})
		n.must(err)
		n.host, err = raftlog.NewHost(raftlog.Config{NodeID: "n1", Store: n.store, FS: files})
		n.must(err)
		n.Broker, err = Open(t.Context(), cfg, Deps{Store: n.store, Host: n.host, Tier: client})
		n.must(err)
		t.Cleanup(n.stop)
		n.must(n.Ready(t.Context()))
		n.create("s", 4)
		test(t, n)
	})
}

func (n *tieredNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// fill puts four records of a size each second.
func (n *tieredNode) fill(seconds, recordBytes int) {
	for range 4 * seconds {
		key := fmt.Sprintf("%06d", len(n.want))
		n.put("s", key, string(testenv.Noise(key, recordBytes)))
		n.want = append(n.want, key)
		time.Sleep(time.Second / 4)
	}
}

// after lets time pass, waits for longer than the offloader's backoff, and checks the statistics.
func (n *tieredNode) after(d time.Duration, what string, holds func(TierStats) bool) {
	n.t.Helper()
	synctest.Wait()
	n.skipped.Add(int64(d))
	time.Sleep(20 * time.Second)
	if s := n.TierStats()[0]; !holds(s) {
		n.t.Fatalf("want %s, got %+v and objects %v", what, s, n.remote.Names())
	}
}

func (n *tieredNode) hasAllRecords() {
	n.t.Helper()
	var got []string
	for _, r := range n.readStream("s") {
		got = append(got, r.key)
	}
	if slices.Sort(got); !slices.Equal(got, n.want) {
		n.t.Fatalf("read %v, want %v", got, n.want)
	}
}

func (n *tieredNode) empty(s TierStats) bool {
	return s.RemoteObjects == 0 && s.GarbageObjects == 0 && len(n.remote.Names()) == 0
}

func (n *tieredNode) failAt(ops ...tiertest.Op) {
	n.remote.SetHook(func(_ context.Context, op tiertest.Op, _ string) error {
		if slices.Contains(ops, op) {
			return io.ErrClosedPipe
		}
		return nil
	})
}

func allEvicted(s TierStats) bool { return s.LocalBytes == 0 && s.EvictedBytes > 0 && s.Err == nil }

func TestTierSizeBudget(t *testing.T) {
	const budget = 32 << 10
	withTieredNode(t, Config{TierLocalBytes: budget}, func(t *testing.T, n *tieredNode) {
		n.fill(30, 1000)
		n.after(0, "most of the budget in use", func(s TierStats) bool {
			return s.LocalBytes <= budget && s.LocalBytes > budget/2 && s.PendingBytes == 0
		})
		n.hasAllRecords()
		n.must(n.Undo().DeleteAtOnce(t.Context(), "s"))
		n.after(0, "no objects of the deleted stream", n.empty)
	})
}

func TestTierAgeBudgetOfAQuietStream(t *testing.T) {
	withTieredNode(t, Config{TierLocalAge: time.Hour}, func(t *testing.T, n *tieredNode) {
		n.fill(2, 10)
		n.after(0, "no upload yet", n.empty)
		n.after(50*time.Minute, "an upload without an eviction", func(s TierStats) bool { return s.RemoteObjects == 1 && s.EvictedBytes == 0 })
		n.after(10*time.Minute, "an eviction", allEvicted)
		n.after(22*time.Hour, "the object until retention ends", allEvicted)
		n.hasAllRecords()
		n.after(time.Hour, "no expired objects", n.empty)
	})
}

func TestTierEvictsWhenTheDiskIsShort(t *testing.T) {
	withTieredNode(t, Config{}, func(t *testing.T, n *tieredNode) {
		n.fill(2, 200_000)
		n.after(0, "no upload yet", n.empty)
		n.freeBytes.Store(tieredDiskBytes / 6)
		n.after(0, "an eviction", allEvicted)
		n.hasAllRecords()
	})
}

func TestTierOutage(t *testing.T) {
	withTieredNode(t, Config{TierLocalAge: time.Second}, func(t *testing.T, n *tieredNode) {
		n.failAt(tiertest.Stored, tiertest.Remove)
		n.fill(10, 1000)
		n.after(0, "a reported backlog", func(s TierStats) bool {
			return errors.Is(s.Err, io.ErrClosedPipe) && time.Since(s.FailingSince) > 25*time.Second && s.PendingBytes == s.LocalBytes && s.RemoteObjects == 0
		})
		n.hasAllRecords()
		n.failAt(tiertest.Remove)
		n.after(0, "evictions although deletions fail", func(s TierStats) bool { return s.LocalBytes == 0 && s.Err != nil })
		n.failAt()
		n.after(0, "no abandoned objects", func(s TierStats) bool {
			return allEvicted(s) && s.FailingSince.IsZero() && int(s.RemoteObjects) == len(n.remote.Names())
		})
		n.hasAllRecords()
	})
}

func TestTierUploadsALostObjectAgain(t *testing.T) {
	withTieredNode(t, Config{TierLocalAge: time.Hour}, func(t *testing.T, n *tieredNode) {
		n.fill(2, 10)
		n.after(30*time.Minute, "an upload", func(s TierStats) bool { return s.RemoteObjects == 1 })
		n.remote.Set(n.remote.Names()[0], nil)
		n.after(30*time.Minute, "an eviction", allEvicted)
		n.hasAllRecords()
	})
}

func TestTierDeletesAnUploadThatCompletesLate(t *testing.T) {
	withTieredNode(t, Config{TierLocalAge: time.Second}, func(t *testing.T, n *tieredNode) {
		var late atomic.Pointer[string]
		n.remote.SetHook(func(_ context.Context, op tiertest.Op, name string) error {
			if op == tiertest.Put && late.CompareAndSwap(nil, &name) {
				return context.DeadlineExceeded
			}
			return nil
		})
		n.fill(1, 10)
		n.after(0, "the first deletion", func(s TierStats) bool { return allEvicted(s) && s.Deletes == 1 })
		n.remote.Set(*late.Load(), []byte("late"))
		foreign := *late.Load() + "0"
		n.remote.Set(foreign, []byte("never announced"))
		n.after(time.Hour, "the second deletion, and no other", func(s TierStats) bool {
			return s.GarbageObjects == 0 && n.remote.Get(*late.Load()) == nil && n.remote.Get(foreign) != nil
		})
	})
}

func TestTierWaitsForTheFormatVersion(t *testing.T) {
	withTieredNode(t, Config{TierLocalAge: time.Second, Supports: metadata.VersionDense}, func(t *testing.T, n *tieredNode) {
		n.fill(1, 10)
		n.after(0, "the remedy and no upload", func(s TierStats) bool { return n.empty(s) && strings.Contains(fmt.Sprint(s.Err), "finalize") })
	})
}

func TestTierReportsAStoreThatHangs(t *testing.T) {
	withTieredNode(t, Config{TierLocalAge: time.Second}, func(t *testing.T, n *tieredNode) {
		n.remote.SetHook(func(ctx context.Context, _ tiertest.Op, _ string) error {
			<-ctx.Done()
			return ctx.Err()
		})
		n.fill(2, 10)
		time.Sleep(time.Minute)
		n.after(0, "an error", func(s TierStats) bool { return strings.Contains(fmt.Sprint(s.Err), "no progress") })
		n.failAt()
		time.Sleep(2 * time.Minute)
		n.after(0, "an eviction", allEvicted)
	})
}

func TestTierCanBeTurnedOffUntilRecordsAreEvicted(t *testing.T) {
	for _, evicted := range []bool{false, true} {
		withTieredNode(t, Config{TierLocalAge: time.Minute}, func(t *testing.T, n *tieredNode) {
			n.fill(1, 10)
			if evicted {
				time.Sleep(time.Minute)
			}
			n.after(0, "an upload", func(s TierStats) bool { return s.RemoteObjects == 1 && allEvicted(s) == evicted })
			n.node = n.restart(n.files, Config{DataGroups: 1})
			n.fill(3, 10)
			if s := n.TierStats(); strings.Contains(fmt.Sprint(s), "without --tier-to") != evicted {
				t.Errorf("with evicted = %t: %+v", evicted, s)
			}
		})
	}
}

func TestTierDownloadsOnlyOldUploadsBeforeEviction(t *testing.T) {
	// An index takes one request, and a whole object two. The upload reads the whole object.
	for age, want := range map[time.Duration]int64{10 * time.Second: 3, 2 * time.Minute: 4} {
		withTieredNode(t, Config{TierLocalAge: age}, func(t *testing.T, n *tieredNode) {
			var reads atomic.Int64
			n.remote.SetHook(func(_ context.Context, op tiertest.Op, _ string) error {
				if op == tiertest.Read {
					reads.Add(1)
				}
				return nil
			})
			n.fill(1, 10)
			time.Sleep(age)
			if n.after(0, "an eviction", allEvicted); reads.Load() != want {
				t.Errorf("with a local age of %s: %d reads, want %d", age, reads.Load(), want)
			}
		})
	}
}
