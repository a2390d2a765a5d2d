package storage

import (
	"bytes"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// wantSize checks that the closed files hold little more than the rows.
func (v *valueStore) wantSize(rows blockRows) {
	v.t.Helper()
	v.want(rows)
	_, total := v.closedFiles()
	if live := int64(len(rows)) * 8 << 10; total < live || total > live+live/10 {
		v.t.Fatalf("the files have %d bytes for %d bytes of values", total, live)
	}
	if got := v.Metrics().ValueBytes; got != uint64(total) {
		v.t.Fatalf("the metrics count %d bytes, but the files have %d", got, total)
	}
}

func TestValueSpaceComesBackAndTheStoreIdles(t *testing.T) {
	testenv.SlowUnderRace(t)
	for name, c := range map[string]struct {
		deleted                 uint32 // of 8 groups
		crowded, restart, stays bool
	}{
		"all":                       {deleted: 8},
		"half":                      {deleted: 4},
		"half, before a restart":    {deleted: 4, restart: true},
		"little":                    {deleted: 1, stays: true},
		"little, on a crowded disk": {deleted: 1, crowded: true, restart: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var activity atomic.Int64
				cfg := Config{FS: faultfs.Hook(NewCrashableMem(), func(string) error { activity.Add(1); return nil })}
				cfg.FreeBytes = func(string) (free, total uint64, _ error) {
					if activity.Add(1); c.crowded {
						return 1 << 30, 10 << 30, nil
					}
					return 3 << 29, 10 << 30, nil
				}
				v := openValueStore(t, cfg)
				defer func() { v.close() }()
				rows := v.fill(8, 36)
				v.remove(rows, groupSpan(1, c.deleted))
				if c.restart {
					v.close()
					v = openValueStore(t, cfg)
				}
				time.Sleep(2 * time.Hour)
				if m := v.Metrics(); !c.stays {
					v.wantSize(rows)
				} else if m.RewrittenBytes > 0 || m.DeadBytes < m.ValueBytes/10 {
					t.Errorf("%d bytes were rewritten, and %d of %d are dead", m.RewrittenBytes, m.DeadBytes, m.ValueBytes)
				}
				activity.Store(0)
				if time.Sleep(24 * time.Hour); activity.Load() > 0 {
					t.Errorf("an idle store used the disk %d times", activity.Load())
				}
			})
		})
	}
}

// Retention deletes the segments that share a file one after the other.
func TestExpiryRewritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := openValueStore(t, Config{FS: NewCrashableMem()})
		defer v.close()
		rows := v.fill(8, 7)
		v.must(v.retireJournalFile())
		for g := range uint32(8) {
			v.remove(rows, groupSpan(g+1, g+1))
			time.Sleep(30 * time.Second)
		}
		v.wantSize(rows)
		if n := v.Metrics().RewrittenBytes; n > 0 {
			t.Errorf("%d bytes were rewritten", n)
		}
	})
}

func TestSnapshotKeepsOnlyFilesThatItCanSee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := openValueStore(t, Config{FS: NewCrashableMem()})
		defer v.close()
		k := string(valueKey(1, 1, 0, 3))
		want := v.fill(1, 4)[k]
		v.must(v.retireJournalFile())
		snap := v.NewSnapshot()
		v.remove(v.fill(2, 80), groupSpan(1, 2))
		time.Sleep(time.Minute)
		if paths, _ := v.closedFiles(); len(paths) != 1 {
			t.Errorf("the snapshot keeps %v, want one file", paths)
		}
		if got, _ := read(t, snap, k); got != string(want) {
			t.Error("the snapshot's value has changed")
		}
		later := v.NewSnapshot()
		defer later.Close()
		v.must(snap.Close())
		time.Sleep(time.Minute)
		v.wantSize(nil)
	})
}

func TestRewriteWaitsForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Uint64
		var failIn, attempts atomic.Int64
		v := openValueStore(t, Config{
			FreeBytes: func(string) (uint64, uint64, error) { return free.Load(), 10 << 30, nil },
			FS: faultfs.Hook(NewCrashableMem(), func(path string) error {
				if (strings.HasSuffix(path, ".part") || strings.HasSuffix(path, ".val")) && attempts.Add(1) == failIn.Load() {
					return syscall.ENOSPC
				}
				return nil
			}),
		})
		defer v.close()
		rows := v.fill(2, 8)
		v.must(v.retireJournalFile())
		v.remove(rows, groupSpan(1, 1))
		if err := v.collector.Drain(t.Context()); !errors.Is(err, ErrDiskFull) {
			t.Fatalf("without free space: %v", err)
		}
		free.Store(1 << 20) // far below the reserve
		for step, name := range []string{"create", "write", "sync", "rename"} {
			attempts.Store(0)
			failIn.Store(int64(step + 1))
			err := v.collector.Drain(t.Context())
			if paths, _ := v.closedFiles(); !errors.Is(err, syscall.ENOSPC) || len(paths) != 1 {
				t.Fatalf("a failed %s returned %v and left %v", name, err, paths)
			}
			v.want(rows)
		}
		time.Sleep(5 * time.Minute)
		v.wantSize(rows)
	})
}

// The collector's scan can see a deletion that was committed, without a sync, during its pass.
func TestReclaimSyncsTheDeletionsThatItSaw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := NewCrashableMem()
		var v *valueStore
		var cut *MemFS
		var armed atomic.Bool
		v = openValueStore(t, Config{
			FS: mem,
			FreeBytes: func(string) (uint64, uint64, error) { // called between the counts and the scan
				if armed.Swap(false) {
					v.remove(nil, groupSpan(3, 3))
				}
				return 9 << 30, 10 << 30, nil
			},
			Fault: func(at fault.Point, _ uint32) {
				if at == fault.RewriteInstalled {
					cut = mem.CrashClone(CrashCloneCfg{})
				}
			},
		})
		defer v.close()
		rows := v.fill(4, 4)
		v.must(v.retireJournalFile())
		v.remove(rows, groupSpan(1, 2))
		synctest.Wait() // a compaction that ends later would sync the journal and hide a missing sync
		armed.Store(true)
		v.drain()
		rows.remove(groupSpan(3, 3))
		after := openValueStore(t, Config{FS: cut})
		defer after.close()
		after.want(rows)
	})
}

// Rows that cannot be read may become readable again, so their values must stay.
func TestUnreadableRowsKeepTheirValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{FS: NewCrashableMem()}
		v := openValueStore(t, cfg)
		rows := v.fill(3, 4)
		v.must(v.retireJournalFile())
		span := groupSpan(3, 3)
		v.must(dbOf(v.Store).Compact(t.Context(), span.Lo, span.Hi, false))
		levels, err := dbOf(v.Store).SSTables(pebble.WithKeyRangeFilter(span.Lo, span.Hi))
		v.must(err)
		v.close()
		flip := func() {
			v.must(faultfs.Flip(cfg.FS, "data/"+levels[len(levels)-1][0].BackingSSTNum.String()+".sst", 10, 1))
		}
		flip()
		v = openValueStore(t, cfg)
		defer v.close()
		v.remove(rows, groupSpan(1, 2))
		if err := v.collector.Drain(t.Context()); err == nil {
			t.Error("the collector ignored a corrupt table")
		}
		v.wantReports(3)
		flip()
		v.drain()
		v.wantSize(rows)
	})
}

func TestReadsDuringRewrites(t *testing.T) {
	v := openValueStore(t, Config{Dir: t.TempDir()})
	defer v.close()
	written := v.fill(16, 12)
	var readers sync.WaitGroup
	var done atomic.Bool
	defer readers.Wait()
	defer done.Store(true)
	for range 2 {
		readers.Go(func() {
			for !done.Load() {
				for k, want := range written {
					got, closer, err := v.Get([]byte(k))
					if errors.Is(err, ErrNotFound) && !groupSpan(16, 16).Has([]byte(k)) {
						continue
					}
					if err != nil || !bytes.Equal(got, want) {
						t.Errorf("row %x has a wrong value or error %v", k, err)
						return
					}
					_ = closer.Close()
				}
			}
		})
	}
	for _, last := range []uint32{8, 12, 15} {
		before := v.Metrics().ReclaimedBytes
		v.remove(nil, groupSpan(1, last))
		for v.drain(); v.Metrics().ReclaimedBytes == before; v.drain() {
			time.Sleep(time.Millisecond) // a reader keeps the files
		}
	}
}
