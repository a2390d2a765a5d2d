package shardlog

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"unsafe"

	"github.com/runnel-io/runnel/stream"
)

// openedMany opens shards with these indexes.
func (r *replica) openedMany(indexes ...uint32) (ids []stream.ShardID) {
	var specs []ShardSpec
	for _, i := range indexes {
		specs, ids = append(specs, spec(i, 24)), append(ids, id(i))
	}
	r.opened(Stamp{1, 1000}, specs...)
	return ids
}

// Readers run concurrently with Apply. Each must find all that was published before it looked.
func TestReadersSeeAllThatIsPublished(t *testing.T) {
	r := newReplica(t, 1<<20)
	ids := r.openedMany(0, 1, 2, 3)
	r.do(Stamp{1, 1000}, Configure{SegmentBytes: 1000})
	published := make(chan uint64)
	var readers sync.WaitGroup
	for _, shard := range ids {
		readers.Go(func() {
			for entries := range published {
				s, _ := r.m.Shard(shard)
				if s.Records < entries || uint64(s.LastPosition) != (s.Records-1)*uint64(len(ids))+uint64(shard.Index)+1 {
					t.Errorf("after %d entries: %+v", entries, s)
				}
				if blocks, _, err := r.m.Read(shard, s.LastPosition, 0, 1, 1); err != nil || len(blocks) != 1 || blocks[0].Last() != s.LastPosition {
					t.Errorf("%d blocks at the end of %+v: %v", len(blocks), s, err)
				}
			}
		})
	}
	for n := range uint64(1500) {
		if r.putPack(Stamp{1, 1000}, ids...); n%3 == 0 {
			published <- n + 1
		}
	}
	close(published)
	readers.Wait()
}

func TestPackedBlocksWakeWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t, 0)
		ids := r.openedMany(0, 1)
		for range 3 {
			r.putPack(Stamp{1, 1000}, ids...)
		}
		ctx, cancel := context.WithCancel(t.Context())
		waited := make(chan error)
		go func() { waited <- r.m.Wait(ctx, ids[1], r.m.NextPosition()) }()
		synctest.Wait()
		r.putPack(Stamp{1, 1000}, ids...)
		synctest.Wait()
		cancel()
		if err := <-waited; err != nil {
			t.Errorf("the waiter was not woken: %v", err)
		}
	})
}

// A reader who finds nothing is one all the same: what comes for its shard should be in the cache.
func TestPollsKeepTheTailOfTheGroup(t *testing.T) {
	const cacheBytes = 20_000
	for _, polls := range []bool{false, true} {
		r := newReplica(t, cacheBytes)
		ids := r.openedMany(0, 1)
		for range 200 {
			if r.putPack(Stamp{1, 1000}, ids[0]); polls {
				r.readAll(ids[1], 0, 0, 1)
			}
		}
		if kept := r.cache.Stats().Bytes; (kept > cacheBytes/2) != polls {
			t.Errorf("with polls %t, %d bytes are kept", polls, kept)
		}
	}
}

func TestShardHasAnOddNumberOfCacheLines(t *testing.T) {
	if size := unsafe.Sizeof(shard{}); unsafe.Sizeof(uintptr(0)) == 8 && (size <= 416 || size > 448) { // what Go allocates as 448
		t.Errorf("a shard has %d bytes", size)
	}
}
