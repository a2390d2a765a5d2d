package shardlog

import (
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

func TestContentsAreReadAsTheyWereWritten(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 400 {
		c, next := contents{terse: round%2 == 1}, content{BlockHeader: stream.BlockHeader{First: 5, ArrivedMs: 9}, pack: 3}
		var want, got []content
		for range 1 + rng.IntN(60) {
			next.First += stream.Position(int(next.Count) + rng.IntN(8)/7)
			if rng.IntN(8) == 0 {
				next.pack, next.shard = next.First, stream.ShardID{Stream: stream.StreamID(rng.IntN(2))}
			}
			next.shard.Index += 1 + rng.Uint32N(300)
			next.Count, next.Bytes, next.beginsRun = 1+rng.Uint32N(2), rng.Uint64N(1<<20), rng.IntN(8) == 0
			c.add(next.shard, &next.BlockHeader, next.pack, next.beginsRun)
			want = append(want, next)
		}
		if err := eachContent(c.row, func(c content) { got = append(got, c) }); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%v:\n%v, want\n%v", err, got, want)
		}
	}
}

func TestMalformedContents(t *testing.T) {
	for name, row := range map[string]string{
		"empty":                   "",
		"of a later version":      "030709",
		"a step from no block":    "020709" + "020c",
		"a step past all shards":  "020709" + "00070301000205" + "ffffffff0f0c",
		"a step without records":  "020709" + "00070301000205" + "010d00",
		"a step that ends early":  "020709" + "00070301000205" + "010d",
		"a pack before the first": "010709" + "070301080205",
	} {
		b, _ := hex.DecodeString(row)
		if eachContent(b, func(content) {}) == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// Builds that know no dense packs must be able to start from the contents of other packs.
func TestOnlyDensePacksMakeTerseContents(t *testing.T) {
	r, class := newReplica(t, 0), Packed(0)
	r.openedMany(0, 1)
	for i, row := range []func(...raftlog.Row) raftlog.Row{packRow, denseRow, packRow} {
		first := stream.Position(1 + 2*i)
		r.do(Stamp{1, 1000}, Append{}, row(blockRow(class, 1, id(0), first, 1000, texts("p", 1)), blockRow(class, 1, id(1), first+1, 1000, texts("p", 1))))
		v, _, err := get(r.m.store, contentsKey(r.m.group, class, first))
		if want := []byte{rowVersion, terseVersion}[i%2]; err != nil || len(v) == 0 || v[0] != want {
			t.Errorf("entry %d: %x, %v; want version %d", i, v, err, want)
		}
	}
}
