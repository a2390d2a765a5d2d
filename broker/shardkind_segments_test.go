package broker_test

import (
	"errors"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/shardkind"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A segment that was backed up whole may have blocks of a shard that was purged
// since: they are left out. Misplaced and corrupt rows are rejected.
func TestBlocksOfPurgedShardsAreLeftOut(t *testing.T) {
	store, err := storage.Open(storage.Config{Dir: "db", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}()
	kept, purged := stream.ShardID{Stream: 1}, stream.ShardID{Stream: 2}
	b := store.NewBatch()
	b.Set(key.SegmentShard(3, 0, 5, kept), nil)
	b.Set(key.SegmentShard(3, 0, 6, purged), nil)
	if err := b.Commit(false); err != nil {
		t.Fatal(err)
	}
	b.Close()
	block := stream.AppendBlock(nil, stream.BlockHeader{First: 1, ArrivedMs: 1000}, []stream.Record{{PartitionKey: "k", Data: []byte("data")}})
	keep := shardkind.Kind.Segments.Filter(store, 3, kind.SegmentID{Segment: 5})
	at := func(group uint32, segment uint64, shard stream.ShardID) []byte {
		return key.BlockKey{Group: group, Segment: segment, Shard: shard, First: 1}.Append(nil)
	}
	for i, c := range []struct {
		key, value []byte
		taken      bool
		err        error
	}{
		{key: at(3, 5, kept), value: block, taken: true},
		{key: at(3, 5, kept), value: []byte("damage"), err: kind.ErrBadRow},
		{key: at(3, 5, purged), value: block},
		{key: at(3, 5, kept), value: block, taken: true},
		{key: at(3, 6, kept), value: block, err: kind.ErrBadRow},
		{key: at(4, 5, kept), value: block, err: kind.ErrBadRow},
		{key: []byte("key"), value: block, err: kind.ErrBadRow},
	} {
		if taken, err := keep(c.key, c.value); taken != c.taken || !errors.Is(err, c.err) {
			t.Errorf("case %d: %v, %v", i, taken, err)
		}
	}
}
