package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const (
	testMemtable = 4 << 20
	testSegment  = 3 << 20
)

// writeSegment writes as a data group does: blocks behind all others, and a small row behind those of each
// shard. The next one does not fit into its memtable.
func writeSegment(t *testing.T, s *Store, n uint64) {
	if err := s.MakeRoom(testSegment); err != nil {
		t.Fatal(err)
	}
	b := s.NewBatch()
	defer b.Close()
	for i := range uint32(testSegment >> 16) {
		shard := stream.ShardID{Index: i}
		b.Set(key.BlockKey{Group: 1, Segment: n, Shard: shard}.Append(nil), make([]byte, 1<<16))
		b.Set(key.ShardSegment(1, shard, stream.Position(n)), make([]byte, 100))
	}
	if err := b.Commit(false); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

// The rows that lead to blocks are ordered by shard, so each flush overlaps all that there are. If they were
// merged with it, or with each round, a byte would cost the more the more is stored.
func TestWhatIsStoredIsNotWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable})
		defer mustClose(t, s)
		const stored = 1000 // rows of each shard, as large as those of a hundred gigabytes together
		for i := range uint32(testSegment >> 16) {
			for n := range stream.Position(stored) {
				set(t, s, false, string(key.ShardSegment(1, stream.ShardID{Index: i}, n)), string(make([]byte, 500)))
			}
		}
		write := func(from, to uint64) Metrics {
			for n := from; n < to; n++ {
				writeSegment(t, s, stored+n)
			}
			time.Sleep(2 * roundPatience)
			return s.Metrics()
		}
		before, after := write(0, 32), write(32, 96)
		if compacted, put := after.CompactedBytes-before.CompactedBytes, uint64(64*testSegment); compacted > put/10 {
			t.Errorf("compactions wrote %d bytes for %d that were put", compacted, put)
		}
	})
}
