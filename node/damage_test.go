package node

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// A damaged block is not served, what is sound is, and the node no longer calls
// itself ready.
func TestDamageIsNotReady(t *testing.T) {
	t.Parallel()
	c := &cutter{rng: rand.New(rand.NewPCG(1, 0)), fs: storage.NewCrashableMem(), ledger: newLedger()}
	if err := c.cycle(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	n, err := c.start(t.Context(), c.fs) // it writes what is in the log to tables
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(n.healthy(t.Context()), n.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	flipData(t, c.fs)
	n, err = Start(t.Context(), Config{DataDir: "data", FS: c.fs})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Close(t.Context()) }() // it may not be able to write its tables
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.ledger.check(t.Context(), n.Broker(), cutStream); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Fatalf("a reading of everything: %v", err)
	}
	if err := n.healthy(t.Context()); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("with a damaged block the node says of itself: %v", err)
	}
}

// flipData flips a bit of a record in the journal: in the middle of a pack, before its table of blocks.
func flipData(t *testing.T, fs storage.FS) {
	t.Helper()
	pack, dir := middlePack(t, fs), fs.PathJoin(StoreDir("data"), "journal")
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	flipped := false
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		f, err := fs.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(f)
		if at := bytes.LastIndex(content, pack); err == nil && at >= 0 {
			flipped, err = true, faultfs.Flip(fs, path, int64(at+len(pack)/2), 1)
		}
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if !flipped {
		t.Fatal("no journal file has the pack")
	}
}

func middlePack(t *testing.T, fs storage.FS) []byte {
	t.Helper()
	store, err := storage.Open(storage.Config{Dir: StoreDir("data"), FS: fs, ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	it, err := store.NewIter(key.BlocksOfAllBounds())
	if err != nil {
		t.Fatal(err)
	}
	var packs [][]byte
	for ok := it.First(); ok; ok = it.Next() {
		packs = append(packs, bytes.Clone(it.Value()))
	}
	if err := errors.Join(it.Close(), store.Close()); err != nil || len(packs) == 0 {
		t.Fatalf("found %d packs: %v", len(packs), err)
	}
	return packs[len(packs)/2]
}
