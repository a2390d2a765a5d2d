package inspect

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// packedData is the directory of a node that has stopped, with ten entries whose blocks are in packs.
func packedData(t *testing.T, version uint32) string {
	t.Helper()
	dir := t.TempDir()
	n, err := node.Start(t.Context(), node.Config{DataDir: dir, Broker: broker.Config{Packing: coalesce.Packing{Many: 1, Enough: 1}, DataGroups: 1, Supports: version}})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	create(t, n)
	records := make([]broker.PutRecord, testRecords/10)
	for i := range records {
		records[i] = broker.PutRecord{PartitionKey: fmt.Sprint("key ", i), Data: []byte("data")}
	}
	for range 10 {
		if _, err := n.Broker().Put(t.Context(), testStream, records); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// changePack does something to the last pack of the group.
func changePack(t *testing.T, dir string, change func(b *storage.Batch, k, v []byte)) {
	t.Helper()
	store, err := storage.Open(storage.Config{Dir: node.StoreDir(dir)})
	if err != nil {
		t.Fatal(err)
	}
	it, err := store.NewIter(key.AllBlockBounds(1))
	if err != nil || !it.Last() {
		t.Fatalf("no rows: %v", err)
	}
	if k, _ := key.ParseBlock(it.Key()); !k.IsPack() {
		t.Fatalf("%+v is no pack", k)
	}
	b := store.NewBatch()
	change(b, it.Key(), slices.Clone(it.Value()))
	for _, err := range []error{it.Close(), b.Commit(true), store.Close()} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Rows of a newer version would be taken for damage.
func TestNewerFormatsAreNotJudged(t *testing.T) {
	dir := t.TempDir()
	n, err := node.Start(t.Context(), node.Config{DataDir: dir, Broker: broker.Config{Supports: metadata.ProgramVersion + 1}})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	create(t, n)
	stop(t, n)
	if r, err := Run(t.Context(), Config{Dir: dir}); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("supports only version %d; upgrade Runnel", metadata.ProgramVersion)) {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestPacks(t *testing.T) {
	t.Run("old", func(t *testing.T) { testPacks(t, metadata.VersionDense) })
	t.Run("indexed", func(t *testing.T) { testPacks(t, metadata.VersionJournal) })
}

// The pack is intact and has every record, but its blocks are not where the runs say.
func TestBlocksMovedWithinAPack(t *testing.T) {
	dir := packedData(t, metadata.VersionJournal)
	changePack(t, dir, func(b *storage.Batch, k, v []byte) {
		pack, _ := stream.ParsePack(v)
		var packer stream.Packer
		var moved []byte
		for i := range pack.Len() {
			old, _ := pack.Block(i)
			shorter := stream.AppendBlock(nil, old.Header(), make([]stream.Record, old.Header().Count))
			packer.Add(pack.Shard(i), shorter)
			moved = append(moved, shorter...)
		}
		b.Set(k, packer.Finish(moved))
	})
	if r, err := Run(t.Context(), Config{Dir: dir}); err != nil || !strings.Contains(fmt.Sprint(r.Findings), "offsets do not match") {
		t.Errorf("%+v, %v", r, err)
	}
}

func testPacks(t *testing.T, version uint32) {
	for want, change := range map[Kind]func(b *storage.Batch, k, v []byte){
		"":             func(*storage.Batch, []byte, []byte) {},
		BadBlock:       func(b *storage.Batch, k, v []byte) { v[50] ^= 1; b.Set(k, v) },
		MissingRecords: func(b *storage.Batch, k, _ []byte) { b.Delete(k) },
	} {
		dir := packedData(t, version)
		changePack(t, dir, change)
		r, err := Run(t.Context(), Config{Dir: dir})
		switch {
		case err != nil:
			t.Fatal(err)
		case want == "" && (len(r.Findings) > 0 || r.Verified.Records != testRecords || r.Groups[0].Segments[0].FoundBlocks != 10*testShards):
			t.Errorf("of sound data: %+v", r)
		case want != "" && !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Kind == want }):
			t.Errorf("want %s, found %+v", want, r.Findings)
		}
	}
}
