package storage

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/internal/sweeper"
	"github.com/runnel-io/runnel/storage/key"
)

// A range delete gives the space back although nothing is written after it: a
// full disk must become free when something is deleted.
func TestDeletedSpaceComesBack(t *testing.T) {
	testenv.SlowUnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: 1 << 20})
		defer mustClose(t, s)
		row := func(i uint32) []byte { return binary.BigEndian.AppendUint32([]byte{0x42}, i) }
		commit := func(fill func(b *Batch)) {
			t.Helper()
			b := s.NewBatch()
			defer b.Close()
			fill(b)
			if err := b.Commit(true); err != nil {
				t.Fatal(err)
			}
		}
		value := bytes.Repeat([]byte{7}, 64<<10)
		for i := range uint32(256) {
			commit(func(b *Batch) { b.Set(row(i), value) })
		}
		time.Sleep(time.Minute)
		before := s.Metrics().TableBytes
		commit(func(b *Batch) { b.DeleteRange(row(0), row(256)) })
		time.Sleep(2 * reclaimAfter)
		if after := s.Metrics().TableBytes; before < 15<<20 || after > before/4 {
			t.Fatalf("%d bytes before, %d after", before, after)
		}
	})
}

// Blocks of a shard that is deleted lie between those of others, in tables that have to be written again. Pebble
// would leave the delete in a level above them, as long as other tables can move.
func TestSpaceAmidLiveBlocksComesBack(t *testing.T) {
	testenv.IntegrationOnly(t)
	testenv.Slow(t)
	const segments, old, nearlyAll = 48, 12, 40 // the old ones have left level 0
	for name, c := range map[string]struct {
		shards                            uint32 // that are deleted
		segments                          uint64 // from which
		crowded, restart, snapshot, stays bool
	}{
		"much":                    {segments: nearlyAll, shards: 20},
		"much, before a restart":  {segments: nearlyAll, shards: 20, restart: true},
		"much, beside a snapshot": {segments: old, shards: 20, snapshot: true},
		"recent, beside a snapshot, of a crowded disk": {segments: nearlyAll, shards: 20, snapshot: true, crowded: true},
		"little":                    {segments: nearlyAll, shards: 1, stays: true},
		"little, of a crowded disk": {segments: nearlyAll, shards: 1, crowded: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var crowded atomic.Bool
				cfg := Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable, FreeBytes: func(string) (free, total uint64, _ error) {
					if crowded.Load() {
						return 1 << 30, 10 << 30, nil
					}
					return 9 << 30, 10 << 30, nil
				}}
				s := open(t, cfg)
				defer func() { mustClose(t, s) }()
				for n := range uint64(segments) {
					writeSegment(t, s, n)
				}
				if err := s.Flush(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				before, compacted := s.Metrics().TableBytes, s.Metrics().CompactedBytes
				var held *Snapshot
				if c.snapshot {
					held = s.NewSnapshot()
				}
				deleteShards(t, s, c.segments, c.shards)
				if c.restart {
					mustClose(t, s)
					s = open(t, cfg)
				}
				time.Sleep(2 * reclaimAfter)
				if c.snapshot {
					if copied := s.Metrics().CompactedBytes - compacted; c.segments == old && copied > old*testSegment/2 { // Pebble merges a few by itself, and all in level 0
						t.Errorf("%d bytes were copied that the snapshot holds", copied)
					}
					if err := held.Close(); err != nil {
						t.Fatal(err)
					}
				}
				crowded.Store(c.crowded)
				time.Sleep(2 * sweeper.RetryDelay)
				deleted := c.segments * uint64(c.shards) << 16
				if after := s.Metrics().TableBytes; (after > before-deleted+1<<16) != c.stays {
					t.Errorf("%d bytes before, %d after %d were deleted", before, after, deleted)
				}
				compactions := s.Metrics().Compactions
				if time.Sleep(10 * sweeper.RetryDelay); s.Metrics().Compactions != compactions {
					t.Error("sweeps do not end")
				}
			})
		})
	}
}

// deleteShards deletes the blocks of so many shards in the middle of the first segments.
func deleteShards(t *testing.T, s *Store, segments uint64, shards uint32) {
	b := s.NewBatch()
	defer b.Close()
	for n := range segments {
		b.DeleteRange(blockKey(n, 7).Append(nil), blockKey(n, 7+shards).Append(nil))
	}
	if err := b.Commit(true); err != nil {
		t.Fatal(err)
	}
}

// Close comes at the moment at which a sweep begins, so that it meets it at any step.
func TestCloseAmidASweep(t *testing.T) {
	testenv.SlowUnderRace(t)
	for range 10 {
		synctest.Test(t, func(t *testing.T) {
			s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable})
			for n := range uint64(4) {
				writeSegment(t, s, n)
			}
			time.Sleep(time.Minute)
			deleteShards(t, s, 3, 20)
			if err := s.Flush(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(sweeper.Delay)
			mustClose(t, s)
		})
	}
}

// storeWithSegments has segments in tables, of which the first dozen have left level 0. It is closed.
func storeWithSegments(t *testing.T) Config {
	cfg := Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable}
	synctest.Test(t, func(t *testing.T) {
		s := open(t, cfg)
		for n := range uint64(48) {
			writeSegment(t, s, n)
		}
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		mustClose(t, s)
	})
	return cfg
}

// A merge needs room before it frees any, and a store whose log or flush finds none stops.
func TestNoSweepWithoutRoom(t *testing.T) {
	testenv.IntegrationOnly(t)
	cfg := storeWithSegments(t)
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Uint64
		cfg.FreeBytes = func(string) (_, total uint64, _ error) { return free.Load(), 10 << 30, nil }
		s := open(t, cfg)
		defer mustClose(t, s)
		before := s.Metrics().TableBytes
		deleteShards(t, s, 12, 1)
		time.Sleep(2*reclaimAfter + 2*sweeper.RetryDelay)
		if after := s.Metrics().TableBytes; after < before-6<<16 { // Pebble merges a few by itself
			t.Errorf("%d bytes before, %d after: tables were merged on a full disk", before, after)
		}
		free.Store(1 << 30)
		time.Sleep(2 * sweeper.RetryDelay)
		if after := s.Metrics().TableBytes; after > before-11<<16 {
			t.Errorf("%d bytes before, %d after there was room again", before, after)
		}
	})
}

// The clock is the real one: the store pauses after a failure while it holds a mutex.
func TestSweepGoesPastADamagedTable(t *testing.T) {
	testenv.IntegrationOnly(t)
	cfg := storeWithSegments(t)
	var damages atomic.Int64
	cfg.OnCorruption = func(*CorruptionError) { damages.Add(1) }
	cfg.FreeBytes = func(string) (free, total uint64, _ error) { return 1 << 30, 10 << 30, nil }
	s := open(t, cfg)
	defer mustClose(t, s)
	levels, err := dbOf(s).SSTables(pebble.WithKeyRangeFilter(key.SegmentBounds(1, 0, 5)))
	tables := slices.Concat(levels[1:]...)
	if err != nil || len(tables) != 1 {
		t.Fatalf("%d tables below level 0: %v", len(tables), err)
	}
	if err := faultfs.Flip(cfg.FS, "data/"+tables[0].BackingSSTNum.String()+".sst", 1000, 1); err != nil {
		t.Fatal(err)
	}
	before := s.Metrics().TableBytes
	deleteShards(t, s, 12, 1)
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	w, failures := newSweeper(s), 0
	w.Start(s.db) // nothing wakes it
	defer w.Stop()
	for patience := time.Now().Add(time.Minute); s.Metrics().TableBytes > before-10<<16 || damages.Load() == 0; time.Sleep(20 * time.Millisecond) {
		if _, err := w.Sweep(); pebble.IsCorruptionError(err) {
			failures++
		} else if err != nil || time.Now().After(patience) {
			t.Fatalf("%d bytes before, %d now, %d damages: %v", before, s.Metrics().TableBytes, damages.Load(), err)
		}
	}
	if _, err := w.Sweep(); err != nil || failures != 1 || s.Err() != nil {
		t.Errorf("%d sweeps have failed; the next: %v; the store: %v", failures, err, s.Err())
	}
}
