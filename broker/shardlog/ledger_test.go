package shardlog

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"unsafe"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage/key"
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

// TestPassesChangeNothing plays one log into a replica whose shards never have a pass when an
// entry begins, and into one at which hardly anybody looks. Passes are spent, runs get full, and the
// first shard is too far from the others to have one.
func TestPassesChangeNothing(t *testing.T) {
	for seed := range uint64(4) {
		rng := rand.New(rand.NewPCG(seed, 1))
		strict := newReplica(t, 0)
		ids := strict.openedMany(0, 5000, 5001, 5004, 5009, math.MaxUint16/8)
		ids = append(ids[:5], id(5010), ids[5]) // one that is unknown
		strict.do(Stamp{1, 1000}, Configure{SegmentBytes: 1000 << (3 * (seed % 2))})
		for n := range int64(3 * maxRunBlocks / 2) {
			strict.m.outdateRoster()
			strict.meddle(rng, Stamp{1, 1000 + n}, ids)
		}

		lazy, noted := newReplica(t, 0), 0
		for _, e := range strict.log {
			lazy.append(e)
		}
		for left := len(lazy.log); left > 0; left = len(lazy.log) - lazy.applied {
			lazy.apply(1 + rng.IntN(min(left, 4)))
			noted = max(noted, len(lazy.m.noted.ledger.blocks))
			if rng.IntN(200) == 0 {
				lazy.m.Shards()
			}
		}
		if noted < 100 {
			t.Errorf("seed %d: at most %d blocks were in the ledger", seed, noted)
		}
		if fmt.Sprint(lazy.results) != fmt.Sprint(strict.results) || lazy.dump() != strict.dump() || !slices.Equal(lazy.m.Shards(), strict.m.Shards()) {
			t.Fatalf("seed %d: answers, rows or shards differ:\n%+v\n%+v", seed, lazy.m.Shards(), strict.m.Shards())
		}
		for _, s := range strict.m.Shards() {
			if got, want := lazy.readAll(s.ID, 0, 0, 1000), strict.readAll(s.ID, 0, 0, 1000); !slices.Equal(got, want) || uint64(len(got)) != s.Records {
				t.Errorf("seed %d: %d and %d records are read of the %d of %v", seed, len(got), len(want), s.Records, s.ID)
			}
		}
	}
}

// meddle applies a pack for most of the shards, or now and then what a pass must not outlast.
func (r *replica) meddle(rng *rand.Rand, at Stamp, ids []stream.ShardID) {
	one := ids[2+rng.IntN(2):][:1] // the others are left alone
	records := texts("p", 1+rng.IntN(3))
	switch rng.IntN(400) {
	case 0:
		r.do(at, SetRetention{Hours: 24 << rng.IntN(2), Shards: one})
	case 1:
		r.do(at, SetSealing{Sealing: Sealing{Key: uint32(at.Ms), Ended: rng.IntN(3) > 0}, Shards: one})
	case 2:
		r.do(at, CloseShards{Shards: ids[4:5]})
	case 3, 4, 5: // a block alone, and the same shard in two packs behind it
		rows := []raftlog.Row{r.place(at, one[0], records)}
		k, _ := key.ParseBlock(pack(r.m, at.Ms, records, one...).Key)
		for range 2 {
			k.First += stream.Position(len(records))
			rows = append(rows, packRow(blockRow(k.Class, k.Segment, one[0], k.First, at.Ms, records)))
		}
		r.do(at, Append{}, rows...)
	default:
		most := slices.DeleteFunc(slices.Clone(ids), func(id stream.ShardID) bool { return id != ids[1] && rng.IntN(8) == 0 })
		r.do(at, Append{}, pack(r.m, at.Ms, records, most...))
	}
}

// Readers post the ledger while Apply goes on. Each must find all that was published before it looked.
func TestReadersPostTheLedger(t *testing.T) {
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

func TestWaitersHearOfBlocksWithPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t, 0)
		ids := r.openedMany(0, 1)
		for range 3 {
			r.putPack(Stamp{1, 1000}, ids...)
		}
		if len(r.m.noted.ledger.blocks) == 0 {
			t.Fatal("no block had a pass")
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

func TestLedgerIsBounded(t *testing.T) {
	r := newReplica(t, 0)
	indexes := make([]uint32, 1000)
	for i := range indexes {
		indexes[i] = uint32(i)
	}
	ids := r.openedMany(indexes...)
	for range maxLedgerBlocks/len(ids) + 5 {
		if r.putPack(Stamp{1, 1000}, ids...); len(r.m.noted.ledger.blocks) >= maxLedgerBlocks {
			t.Fatalf("%d blocks are noted", len(r.m.noted.ledger.blocks))
		}
	}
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
