package stream

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// exampleDense is that of docs/internals/formats/block.md.
func exampleDense() []byte {
	var p DensePacker
	b := p.Append(nil, 3, []Record{{PartitionKey: "k", Data: []byte("a")}})
	b = p.Append(b, 9, []Record{{PartitionKey: "k", Data: []byte("b")}, {Data: []byte("c")}})
	return p.Finish(b, 7, 1000)
}

func TestDenseFormat(t *testing.T) {
	const want = "6b616b6263" + "010001000000" + "010001000000" + "000001000000" + "0300000001000200" + "0900000003000500" +
		"0700000000000000" + "e803000000000000" + "02000000" + "02000000" + "bbf32610"
	if got := hex.EncodeToString(exampleDense()); got != want {
		t.Errorf("the pack is %s", got)
	}
}

// Nobody who reads a pack can tell which form it has.
func TestDensePacksHoldTheSameBlocks(t *testing.T) {
	record := rapid.Custom(func(t *rapid.T) Record {
		return Record{PartitionKey: rapid.StringN(0, 4, -1).Draw(t, "key"), Data: rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "data")}
	})
	var whole Packer
	var dense DensePacker
	rapid.Check(t, func(t *rapid.T) {
		blocks := rapid.SliceOfN(rapid.SliceOfN(record, 1, 4), 1, 20).Draw(t, "blocks")
		first := rapid.SampledFrom([]Position{1, 1 << 50, MaxPosition - 80}).Draw(t, "first")
		a, b, next := []byte("key"), []byte("key"), first
		for i, records := range blocks {
			begin := len(a)
			a = AppendBlock(a, BlockHeader{First: next, ArrivedMs: 77}, records)
			whole.Add(uint32(i*i), a[begin:])
			b = dense.Append(b, uint32(i*i), records)
			next += Position(len(records))
		}
		a, b = whole.Finish(a)[3:], dense.Finish(b, first, 77)[3:]
		want, _ := ParsePack(a)
		got, err := ParsePack(b)
		saved := len(blocks)*(BlockOverhead+PackBlockOverhead-DenseBlockOverhead) + PackOverhead - DenseOverhead
		if err != nil || got.Len() != len(blocks) || got.Size() != len(a)-saved {
			t.Fatalf("%d blocks in %d bytes: %v", got.Len(), got.Size(), err)
		}
		wantOutlines, _ := want.Check(nil)
		if outlines, err := got.Check(nil); err != nil || !slices.Equal(outlines, wantOutlines) {
			t.Fatalf("outlines %+v, want %+v: %v", outlines, wantOutlines, err)
		}
		for i := range blocks {
			wantBlock, _ := want.Block(i)
			at, found := got.Find(uint32(i * i))
			block, err := got.Block(i)
			if at != i || !found || err != nil || block.Header() != wantBlock.Header() || !bytes.Equal(block.Encoded(), wantBlock.Encoded()) {
				t.Fatalf("block %d, found at %d: %x, want %x: %v", i, at, block.Encoded(), wantBlock.Encoded(), err)
			}
		}
	})
}

// resummed has the right checksum, whatever else it says.
func resummed(b []byte) []byte {
	body := bytes.Clone(b[:max(len(b)-blockSumSize, 0)])
	return binary.LittleEndian.AppendUint32(body, crc32.Checksum(body, castagnoli))
}

func TestDamagedDensePacksAreRefused(t *testing.T) {
	good := exampleDense()
	for bit := range 8 * len(good) {
		b := bytes.Clone(good)
		b[bit/8] ^= 1 << (bit % 8)
		if err := checkPack(b); CodeOf(err) != CodeCorrupt {
			t.Fatalf("with bit %d flipped: %v", bit, err)
		}
		_ = checkPack(resummed(b)) // which panics if it yields a block that is none
	}
	for n := range len(good) {
		if checkPack(good[:n]) == nil || checkPack(resummed(good[len(good)-n:])) == nil {
			t.Fatalf("%d bytes of it are taken", n)
		}
	}
	one := []Record{{Data: []byte("a")}}
	var p DensePacker
	for name, b := range map[string][]byte{
		"shards out of order":     p.Finish(p.Append(p.Append(nil, 9, one), 3, one), 1, 0),
		"a shard twice":           p.Finish(p.Append(p.Append(nil, 3, one), 3, one), 1, 0),
		"a block without records": p.Finish(p.Append(p.Append(nil, 3, one), 4, nil), 1, 0),
		"no block":                p.Finish(nil, 1, 0),
		"position 0":              p.Finish(p.Append(nil, 3, one), 0, 0),
		"the last position":       p.Finish(p.Append(nil, 3, one), MaxPosition, 0),
		"before 1970":             p.Finish(p.Append(nil, 3, one), 1, -1),
		"too many bytes":          p.Finish(p.Append(nil, 3, []Record{{Data: make([]byte, 1<<16+1)}}), 1, 0),
	} {
		if err := checkPack(b); CodeOf(err) != CodeCorrupt {
			t.Errorf("%s: %v", name, err)
		}
	}
}
