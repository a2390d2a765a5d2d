package storage

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A range delete gives the space back although nothing is written after it: a
// full disk must become free when something is deleted.
func TestDeletedSpaceComesBack(t *testing.T) {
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
				time.Sleep(2 * sweepAgain)
				deleted := c.segments * uint64(c.shards) << 16
				if after := s.Metrics().TableBytes; (after > before-deleted+1<<16) != c.stays {
					t.Errorf("%d bytes before, %d after %d were deleted", before, after, deleted)
				}
				compactions := s.Metrics().Compactions
				if time.Sleep(10 * sweepAgain); s.Metrics().Compactions != compactions {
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
			time.Sleep(sweepAfter)
			mustClose(t, s)
		})
	}
}
