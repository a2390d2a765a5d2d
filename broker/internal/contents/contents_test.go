package contents

import (
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestContentsAreReadAsTheyWereWritten(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 400 {
		c, next := Builder{version: byte(1 + round%3)}, Block{BlockHeader: stream.BlockHeader{First: 5, ArrivedMs: 9}, Pack: 3}
		var want, got []Block
		for range 1 + rng.IntN(60) {
			next.First += stream.Position(int(next.Count) + rng.IntN(8)/7)
			if rng.IntN(8) == 0 {
				next.Pack, next.Shard = next.First, stream.ShardID{Stream: stream.StreamID(rng.IntN(2))}
			}
			next.Shard.Index += 1 + rng.Uint32N(300)
			next.Count, next.Bytes, next.BeginsRun = 1+rng.Uint32N(2), rng.Uint64N(1<<20), rng.IntN(8) == 0
			if c.version == locatedVersion {
				next.Offset, next.Size = next.Offset+next.Size, uint32(next.Bytes)+42+rng.Uint32N(200)
				if next.First != c.next || next.Pack != c.pack {
					next.Offset = rng.Uint32N(1 << 20)
				}
			}
			c.Add(&next)
			want = append(want, next)
		}
		if err := Each(c.row, func(c Block) { got = append(got, c) }); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%v:\n%v, want\n%v", err, got, want)
		}
	}
}

func TestMalformedContents(t *testing.T) {
	for name, row := range map[string]string{
		"empty":                   "",
		"of a later version":      "040709",
		"a block without a size":  "030709" + "00070301000205" + "00",
		"a size that overflows":   "030709" + "00070301000205" + "00ffffffff0f",
		"a step from no block":    "020709" + "020c",
		"a step past all shards":  "020709" + "00070301000205" + "ffffffff0f0c",
		"a step without records":  "020709" + "00070301000205" + "010d00",
		"a step that ends early":  "020709" + "00070301000205" + "010d",
		"a pack before the first": "010709" + "070301080205",
	} {
		b, _ := hex.DecodeString(row)
		if Each(b, func(Block) {}) == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// TestGoldenRows compares the bytes with docs/internals/formats/shardlog.md.
func TestGoldenRows(t *testing.T) {
	id := func(index uint32) stream.ShardID { return stream.ShardID{Stream: 7, Index: index} }
	contentsRow := func(version byte, blocks int) []byte {
		c := Builder{version: version}
		for _, b := range []Block{
			{stream.BlockHeader{First: 7, ArrivedMs: 9, Count: 2, Bytes: 5}, id(3), 7, 0, 53, true},
			{stream.BlockHeader{First: 10, ArrivedMs: 9, Count: 1, Bytes: 6}, id(4), 7, 100, 48, false},
			{stream.BlockHeader{First: 11, ArrivedMs: 9, Count: 1, Bytes: 6}, id(6), 7, 148, 48, false},
			{stream.BlockHeader{First: 12, ArrivedMs: 9, Count: 3, Bytes: 6}, id(7), 7, 196, 60, false},
		}[:blocks] {
			c.Add(&b)
		}
		return c.row
	}
	for want, got := range map[string][]byte{
		"010709" + "070301000205" + "070402030106":                                     contentsRow(rowVersion, 2),
		"020709" + "00070301000205" + "00070402030106" + "020c" + "010d03":             contentsRow(terseVersion, 4),
		"030709" + "000703010002050030" + "00070402030106642a" + "020c2a" + "010d0336": contentsRow(locatedVersion, 4),
	} {
		if hex.EncodeToString(got) != want {
			t.Errorf("%x, want %s", got, want)
		}
	}
}
