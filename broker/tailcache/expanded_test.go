package tailcache

import (
	"sync"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

const expandedBytes = 100_000

// compressedEntry returns an entry with one compressed block of shard 0.
func compressedEntry(t *testing.T, first stream.Position, arrivedMs int64) (Entry, stream.Block) {
	t.Helper()
	body := frames.Append(nil, frames.Fast, stream.AppendBlockBody(nil, []stream.Record{{Data: make([]byte, expandedBytes)}}))
	h := stream.BlockHeader{First: first, ArrivedMs: arrivedMs, Count: 1, Bytes: expandedBytes}
	encoded := stream.AppendCompressedBlock(nil, h, body, shard(0), nil)
	var packer stream.Packer
	packer.Add(0, encoded)
	pack, err := stream.ParsePack(packer.Finish(encoded))
	if err != nil {
		t.Fatal(err)
	}
	block, err := pack.Block(0)
	if err != nil {
		t.Fatal(err)
	}
	return Entry{Packs: []Pack{{First: first, Last: first, Pack: pack}}}, block
}

func TestReadersShareOneExpansion(t *testing.T) {
	c := New(1 << 20)
	entry, block := compressedEntry(t, 1, 5)
	c.Add(1, []Entry{entry})
	before := c.Stats().Bytes
	var got [16]stream.Block
	var readers sync.WaitGroup
	for i := range got {
		readers.Go(func() { got[i], _, _ = c.Expand(1, shard(0), block) })
	}
	readers.Wait()
	for i, b := range got {
		if len(b.Encoded()) != block.ExpandedSize() || &b.Encoded()[0] != &got[0].Encoded()[0] {
			t.Fatalf("reader %d got %d bytes of its own", i, len(b.Encoded()))
		}
	}
	if grown := c.Stats().Bytes - before; grown != int64(block.ExpandedSize())+itemBytes {
		t.Errorf("the expansion counts as %d bytes", grown)
	}
	if stored, _, err := c.Block(1, 1, 0); !stored.Compressed() {
		t.Errorf("the compressed form is gone: %v", err)
	}
	_, other := compressedEntry(t, 1, 6)
	if _, hit, _ := c.Expand(1, shard(0), other); hit {
		t.Error("another block at the same position got the expansion")
	}
}

func TestExpansionsAreEvictedWithTheirEntries(t *testing.T) {
	const limit = 4 * expandedBytes
	c := New(limit)
	var readers sync.WaitGroup
	for first := range stream.Position(100) {
		entry, block := compressedEntry(t, first+1, 5)
		c.Add(1, []Entry{entry})
		readers.Go(func() {
			if b, hit, err := c.Expand(1, shard(0), block); hit && (b.Compressed() || b.Header() != block.Header()) {
				t.Errorf("block %d expanded to %+v: %v", first+1, b.Header(), err)
			}
		})
	}
	readers.Wait()
	if s := c.Stats(); s.Bytes > limit || s.Entries > limit/expandedBytes {
		t.Errorf("the cache holds %+v", s)
	}
	if c.DropGroup(1); c.Stats().Bytes != 0 {
		t.Errorf("the empty cache counts %d bytes", c.Stats().Bytes)
	}
}
