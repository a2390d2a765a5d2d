package storage

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/internal/scheduler"
	"github.com/runnel-io/runnel/storage/key"
)

const (
	testMemtable = 4 << 20
	testSegment  = 3 << 20
)

func blockKey(segment uint64, shard uint32) key.BlockKey {
	k := key.BlockKey{Group: 1, Segment: segment}
	k.Shard.Index = shard
	return k
}

func runKey(segment uint64, shard uint32) []byte {
	lo, _ := key.ShardSegmentBounds(1, blockKey(segment, shard).Shard)
	return binary.BigEndian.AppendUint64(lo, segment)
}

// writeSegment writes as a data group does: blocks behind all others, and a small row behind those of each
// shard. Without the journal, each segment fills a memtable.
func writeSegment(t *testing.T, s *Store, n uint64) {
	b := s.NewBatch()
	defer b.Close()
	for i := range uint32(testSegment >> 16) {
		b.Set(blockKey(n, i).Append(nil), make([]byte, 1<<16))
		b.Set(runKey(n, i), make([]byte, 100))
	}
	if err := b.Commit(false); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
}

// The rows that lead to blocks are ordered by shard, so each flush overlaps all that there are. If they were
// merged with it, a byte would cost the more the more is stored.
func TestWhatIsStoredIsNotWrittenAgain(t *testing.T) {
	testenv.IntegrationOnly(t)
	synctest.Test(t, func(t *testing.T) {
		s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable})
		defer mustClose(t, s)
		if err := s.RaiseFormat(journalVersion); err != nil {
			t.Fatal(err)
		}
		const stored = 1000 // rows of each shard
		for i := range uint32(testSegment >> 16) {
			for n := range uint64(stored) {
				set(t, s, false, string(runKey(n, i)), string(make([]byte, 500)))
			}
		}
		write := func(from, to uint64) Metrics {
			for n := from; n < to; n++ {
				writeSegment(t, s, stored+n)
			}
			time.Sleep(20 * time.Second)
			return s.Metrics()
		}
		before, after := write(0, 32), write(32, 96)
		if compacted, put := after.CompactedBytes-before.CompactedBytes, uint64(64*testSegment); compacted > put/10 {
			t.Errorf("compactions wrote %d bytes for %d that were put", compacted, put)
		}
	})
}

func TestCompactionsWaitForSeveralFlushes(t *testing.T) {
	testenv.SlowUnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: testMemtable})
		defer mustClose(t, s)
		n := uint64(0)
		compactsIn := func(flushes int, pause time.Duration) bool {
			before := s.Metrics().Compactions
			for range flushes {
				n++
				writeSegment(t, s, n)
			}
			time.Sleep(pause)
			synctest.Wait()
			return s.Metrics().Compactions > before
		}
		compactsIn(3, time.Minute)
		if compactsIn(scheduler.GatherFlushes-1, 0) || !compactsIn(1, 0) {
			t.Error("compactions did not start with the last flush")
		}
		if compactsIn(3, scheduler.GatherTimeout-time.Second) || !compactsIn(0, time.Second) {
			t.Error("compactions did not start at the timeout")
		}
	})
}
