package runindex

import (
	"math/rand/v2"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func randomRun(rng *rand.Rand, blocks int) Run {
	x := Run{Segment: SegmentID{Class: FirstIndexed, Segment: 1}}
	at, records := stream.Position(1+rng.IntN(1000)), uint32(0)
	for range blocks {
		within, count := rng.Uint32N(300), 1+rng.Uint32N(200)
		records += count
		x.Packs = append(x.Packs, InPack{At: at, End: within + count, Records: records, Offset: rng.Uint32N(1 << 20), Size: 37 + rng.Uint32N(5000)})
		at += stream.Position(within + count + rng.Uint32N(1000))
	}
	x.First = BlockFirst(x.Packs, 0)
	return x
}

// checkParts compares the parts of a row's list with the whole list, from a position on.
func checkParts(t *testing.T, row []byte, whole Run, from stream.Position, most int) {
	_, list, _ := DecodeRunHead(whole.First, row)
	i := 0
	for i < len(whole.Packs) && whole.Packs[i].At+stream.Position(whole.Packs[i].End) <= from {
		i++
	}
	var blocks Blocks
	for blocks.Reset(whole.First, list); blocks.More(); blocks.Keep() {
		part, before, err := blocks.Next(nil, from, most)
		if err != nil || len(part) > most {
			t.Fatalf("a part of %d blocks: %v", len(part), err)
		}
		for n, b := range part {
			if b.Records += uint32(before); b != whole.Packs[i] || BlockFirst(part, n) != BlockFirst(whole.Packs, i) {
				t.Fatalf("block %d is %+v, not %+v", i, b, whole.Packs[i])
			}
			i++
		}
	}
	if i != len(whole.Packs) {
		t.Fatalf("the parts end at block %d of %d", i, len(whole.Packs))
	}
}

func TestPartsAddUpToTheList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		x := randomRun(rng, 1+rng.IntN(40))
		checkParts(t, x.Encode(), x, stream.Position(rng.IntN(len(x.Packs)*1000)), 1+rng.IntN(10))
	}
}

func TestATruncatedOrExtendedListIsRejected(t *testing.T) {
	x := randomRun(rand.New(rand.NewPCG(1, 2)), 5)
	row := x.Encode()
	_, list, _ := DecodeRunHead(x.First, row)
	for size := len(row) - len(list) + 1; size <= len(row)+1; size++ {
		if _, err := DecodeRun(x.First, append(row, 0)[:size]); (err == nil) != (size == len(row)) {
			t.Errorf("%d of %d bytes: %v", size, len(row), err)
		}
	}
}

func FuzzBlocks(f *testing.F) {
	x := randomRun(rand.New(rand.NewPCG(1, 2)), 5)
	f.Add(x.Encode(), uint64(x.First), uint64(x.First)+1000)
	f.Fuzz(func(t *testing.T, row []byte, first, from uint64) {
		if x, err := DecodeRun(stream.Position(first), row); err == nil && IsIndexed(x.Segment.Class) && x.Packs != nil {
			checkParts(t, row, x, stream.Position(from), 2)
		}
	})
}
