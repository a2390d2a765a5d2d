package replay

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const testShards, testPacks = 16, 3*parallelReads + 5

func dataAt(p stream.Position) []byte { return bytes.Repeat([]byte{byte(p)}, 700) }

// storedRegion writes packs to real files and reopens the store. It returns the blocks by shard.
func storedRegion(t *testing.T) (_ *storage.Store, shards [testShards][]Location) {
	cfg := storage.Config{Dir: t.TempDir()}
	store, err := storage.Open(cfg)
	if err == nil {
		err = store.RaiseFormat(5)
	}
	if err != nil {
		t.Fatal(err)
	}
	b := store.NewBatch()
	for first := stream.Position(1); first < testPacks*testShards; first += testShards {
		var packer stream.Packer
		var pack []byte
		for shard := range uint32(testShards) {
			p, offset := first+stream.Position(shard), len(pack)
			pack = stream.AppendBlock(pack, stream.BlockHeader{First: p}, []stream.Record{{Data: dataAt(p)}})
			packer.Add(shard, pack[offset:])
			shards[shard] = append(shards[shard], Location{Pack: first, First: p, Last: p, Offset: uint32(offset), Size: uint32(len(pack) - offset)})
		}
		b.Set(segment(1).packKey(nil, first), packer.Finish(pack))
	}
	if err := errors.Join(b.Commit(true), store.Close()); err != nil {
		t.Fatal(err)
	}
	if store, err = storage.Open(cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	return store, shards
}

func TestReadFromFiles(t *testing.T) {
	store, shards := storedRegion(t)
	r, err := begin(t, NewScheduler(), Bulk).Open(store, segment(1), fullSegment)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	check := func(when string, want []Location) {
		t.Helper()
		blocks, err := r.Append(t.Context(), nil, want)
		if err != nil || len(blocks) != len(want) {
			t.Fatalf("%s: %d of %d blocks, %v", when, len(blocks), len(want), err)
		}
		for i, block := range blocks {
			for p, record := range block.All() {
				if p != want[i].First || !bytes.Equal(record.Data, dataAt(p)) {
					t.Fatalf("%s: block %d has the wrong record, at position %d", when, i, p)
				}
			}
		}
	}
	check("at first", shards[0])
	check("with cached extents", shards[8])
	if r.readAhead(t.Context(), 1); r.it.Error() != nil {
		t.Fatal(r.it.Error())
	}
	check("after a read-ahead", shards[15])

	stale := r.hints.get(1, shards[0][testPacks-1].Pack)
	if stale == nil {
		t.Fatal("the last pack's extent is not cached")
	}
	for _, at := range shards[3] {
		r.hints.put(1, at.Pack, *stale)
	}
	check("with stale extents", shards[3])

	s := r.call.scheduler
	s.wrote = time.Now().Add(time.Hour)
	check("alone beside writes", shards[1])
	for range maxCalls - 1 {
		begin(t, s, Bulk)
	}
	if blocks, err := r.Append(t.Context(), nil, shards[1]); len(blocks) != crowdedBlocks || err != nil {
		t.Errorf("in a crowd beside writes: %d blocks, %v", len(blocks), err)
	}

	misplaced, absent := shards[0][0], shards[0][0]
	misplaced.Offset++
	absent.Pack++
	for at, want := range map[Location]error{misplaced: storage.ErrCorrupt, absent: ErrNoPack} {
		if _, err := r.Block(at); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", at, err, want)
		}
	}
}
