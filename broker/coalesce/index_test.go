package coalesce

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestBlockIndexIsAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var x blockIndex
	var blocks []block
	for _, batches := range []int{1, 5000, 3, 0, 300, 300} {
		x.reset(len(blocks))
		blocks = blocks[:0]
		want := map[stream.ShardID]int{}
		for range batches {
			id := stream.ShardID{Stream: stream.StreamID(rng.IntN(3)), Index: rng.Uint32N(2000) << (rng.IntN(2) * 20)}
			at, ok := x.find(blocks, id)
			if wantAt, wantOK := want[id]; ok != wantOK || ok && at != wantAt {
				t.Fatalf("%v is at %d (%t), want %d (%t)", id, at, ok, wantAt, wantOK)
			}
			if !ok {
				want[id], blocks = len(blocks), append(blocks, block{shard: id})
				x.addLast(blocks)
			}
		}
	}
}

func TestSortByUpperHalf(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	var numbers, room []uint64
	for range 500 {
		numbers = numbers[:0]
		least, bits := rng.Uint32(), rng.IntN(33)
		for i := range rng.Uint64N(300) {
			numbers = append(numbers, uint64(least+uint32(rng.Uint64N(1<<bits)))<<32|i)
		}
		want := slices.Sorted(slices.Values(numbers))
		if numbers, room = sortByUpperHalf(numbers, room); !slices.Equal(numbers, want) {
			t.Fatalf("%x, want %x", numbers, want)
		}
	}
}
