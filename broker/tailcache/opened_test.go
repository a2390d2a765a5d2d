package tailcache

import (
	"crypto/rand"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// sealedEntry is an entry with one sealed block, and that block opened.
func sealedEntry(t *testing.T, first stream.Position) (Entry, stream.Block) {
	t.Helper()
	key := stream.NewDataKey(1, [stream.DataKeySize]byte{}, rand.Reader)
	seal, err := key.Seal()
	if err != nil {
		t.Fatal(err)
	}
	records := []stream.Record{{PartitionKey: "k", Data: make([]byte, 1000)}}
	b, err := stream.ParseStoredBlock(stream.AppendSealedBlock(nil, stream.BlockHeader{First: first}, records, shard(0), seal))
	if err != nil {
		t.Fatal(err)
	}
	opened, err := key.Open(b, shard(0))
	if err != nil {
		t.Fatal(err)
	}
	return Entry{Items: []Item{{Shard: shard(0), Block: b, Before: first - 1}}}, opened
}

func TestOpenedBlocksAreShared(t *testing.T) {
	c := New(1 << 20)
	one, openedOne := sealedEntry(t, 1)
	two, _ := sealedEntry(t, 2)
	c.Add(1, []Entry{one, two})
	before := c.Stats().Bytes
	c.Opened(1, shard(0), openedOne)
	c.Opened(1, shard(0), openedOne)
	blocks, hit := c.Read(1, shard(0), 1, most, 0, 9, 1<<20)
	if !hit || len(blocks) != 2 || blocks[0].Sealed() || !blocks[1].Sealed() {
		t.Fatalf("hit %v, %v", hit, firsts(blocks))
	}
	if got := c.Stats().Bytes - before; got != int64(len(openedOne.Encoded())) {
		t.Errorf("it counts as %d bytes", got)
	}
}

// What is not there any more, or never was, does not come back.
func TestOpenedBlocksComeTooLate(t *testing.T) {
	_, opened := sealedEntry(t, 1)
	entry, _ := sealedEntry(t, 2)
	c := New(1 << 20)
	c.Opened(1, shard(0), opened)
	c.Add(1, []Entry{entry})
	c.Opened(1, shard(0), opened)
	if _, hit := c.Read(1, shard(0), 1, most, 0, 9, 1<<20); hit {
		t.Error("it came back")
	}
	c.DropGroup(1)
	if s := c.Stats(); s.Bytes != 0 || s.Entries != 0 {
		t.Errorf("%+v is left", s)
	}
}

func TestOpenedBlocksKeepWithinTheBound(t *testing.T) {
	var entries []Entry
	var opened []stream.Block
	for first := stream.Position(1); first <= 10; first++ {
		e, o := sealedEntry(t, first)
		entries, opened = append(entries, e), append(opened, o)
	}
	c := New(12_500)
	c.Add(1, entries)
	for _, o := range opened {
		c.Opened(1, shard(0), o)
		if s := c.Stats(); s.Bytes > c.max {
			t.Fatalf("%+v", s)
		}
	}
	if blocks, hit := c.Read(1, shard(0), 10, most, 0, 9, 1<<20); !hit || blocks[0].Sealed() {
		t.Error("the newest is not opened")
	}
}

func TestOpenedBlocksOfPacksAreShared(t *testing.T) {
	entry, opened := sealedEntry(t, 1)
	sealed := entry.Items[0].Block.Encoded()
	var packer stream.Packer
	packer.Add(0, sealed)
	pack, err := stream.ParsePack(packer.Finish(sealed))
	if err != nil {
		t.Fatal(err)
	}
	c := New(1 << 20)
	c.Add(1, []Entry{{Packs: []Pack{{First: 1, Last: 1, Pack: pack}}}})
	before := c.Stats().Bytes
	c.Opened(1, shard(1), opened) // not in the pack
	for _, wantSealed := range []bool{true, false} {
		if b, hit, err := c.Block(1, 1, 0); !hit || err != nil || b.Sealed() != wantSealed {
			t.Fatalf("hit %t, sealed %t: %v", hit, b.Sealed(), err)
		}
		c.Opened(1, shard(0), opened)
	}
	if got := c.Stats().Bytes - before; got != int64(len(opened.Encoded()))+itemBytes {
		t.Errorf("the opened block counts as %d bytes", got)
	}
	if _, _, err := c.Block(1, 1, 1); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Errorf("a shard that is not in the pack: %v", err)
	}
	c.DropGroup(1)
	if _, hit, _ := c.Block(1, 1, 0); hit || c.Stats().Bytes != 0 {
		t.Errorf("hit %t, and %+v is left", hit, c.Stats())
	}
}
