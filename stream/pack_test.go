package stream

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"
)

// examplePack is that of docs/internals/formats/block.md.
func examplePack() []byte {
	var p Packer
	var b []byte
	for i, shard := range []uint32{3, 9} {
		begin := len(b)
		b = AppendBlock(b, BlockHeader{First: Position(7 + i), ArrivedMs: 1000}, []Record{{PartitionKey: "k", Data: []byte{'a' + byte(i)}}})
		p.Add(shard, b[begin:])
	}
	return p.Finish(b)
}

func TestPack(t *testing.T) {
	b := examplePack()
	const want = "030000002c00000056dd698d" + "09000000580000007aec93c6" + "0200000001000000ea014034"
	if got := hex.EncodeToString(b[2*44:]); got != want {
		t.Errorf("behind the blocks is %s", got)
	}
	p, err := ParsePack(b)
	if err != nil || p.Len() != 2 || p.Size() != len(b) {
		t.Fatalf("%d blocks in %d bytes, %v", p.Len(), p.Size(), err)
	}
	for shard := range uint32(11) {
		i, ok := p.Find(shard)
		if ok != (shard == 3 || shard == 9) {
			t.Errorf("shard %d is found: %t", shard, ok)
		}
		if !ok {
			continue
		}
		if block, err := p.Block(i); err != nil || block.Header().First != Position(7+i) {
			t.Errorf("block of shard %d: %+v, %v", shard, block.Header(), err)
		}
	}
}

// checkPack reads all of a pack.
func checkPack(b []byte) error {
	p, err := ParsePack(b)
	if err != nil {
		return err
	}
	outlines, together := p.Check(nil)
	for i := 0; together == nil && i < p.Len(); i++ {
		b, err := p.KeptBlock(i)
		if want := (Outline{b.Header(), p.Shard(i), b.KeyNumber(), uint32(len(b.Encoded()))}); err != nil || outlines[i] != want {
			panic(fmt.Sprintf("block %d is %+v, %v; its outline is %+v", i, want, err, outlines[i]))
		}
	}
	for i := 0; err == nil && i < p.Len(); i++ {
		var b Block
		if b, err = p.Block(i); err == nil {
			_, err = ParseStoredBlock(b.Encoded())
		}
	}
	if (err == nil) != (together == nil) || CodeOf(err) != CodeOf(together) {
		panic(fmt.Sprintf("block by block: %v; together: %v", err, together))
	}
	return err
}

func TestDamagedPacksAreRefused(t *testing.T) {
	good := examplePack()
	for bit := range 8 * len(good) {
		b := bytes.Clone(good)
		b[bit/8] ^= 1 << (bit % 8)
		if err := checkPack(b); CodeOf(err) != CodeCorrupt {
			t.Fatalf("with bit %d flipped: %v", bit, err)
		}
	}
	for n := range len(good) {
		if checkPack(good[:n]) == nil || checkPack(good[len(good)-n:]) == nil {
			t.Fatalf("%d bytes of it are taken", n)
		}
	}
	swapped := append(append(bytes.Clone(good[44:88]), good[:44]...), good[88:]...)
	if checkPack(swapped) == nil {
		t.Error("the block of one shard is taken for that of another")
	}
	var p Packer
	p.Add(9, good[:44])
	p.Add(3, good[44:88])
	if checkPack(p.Finish(bytes.Clone(good[:88]))) == nil {
		t.Error("shards are taken out of order")
	}
}

func FuzzPack(f *testing.F) {
	f.Add(examplePack())
	f.Add(exampleDense())
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, b := range [][]byte{b, resummed(b)} {
			if err := checkPack(b); err != nil && CodeOf(err) != CodeCorrupt {
				t.Fatal(err)
			}
		}
	})
}
