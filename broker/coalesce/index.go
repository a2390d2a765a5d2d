package coalesce

import (
	"math/bits"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// With thousands of shards an entry has as many blocks as records. A map and a sort by comparisons
// were then a third of the proposer's work.

// blockIndex finds the blocks of an entry by their shards: a hash table, at most half full,
// of their places plus one.
type blockIndex struct{ slots []int32 }

// reset empties it, and makes room for about so many blocks.
func (x *blockIndex) reset(blocks int) {
	n := 1 << bits.Len(uint(2*blocks+8)) //nolint:gosec // a length
	x.slots = slices.Grow(x.slots[:0], n)[:n]
	clear(x.slots)
}

// slot is the one that has the shard's block, or is free for it.
func (x *blockIndex) slot(blocks []block, id stream.ShardID) *int32 {
	const golden = 0x9e3779b97f4a7c15
	at, _ := bits.Mul64((uint64(id.Stream)*golden+uint64(id.Index))*golden, uint64(len(x.slots)))
	for x.slots[at] != 0 && blocks[x.slots[at]-1].shard != id {
		at = (at + 1) & uint64(len(x.slots)-1)
	}
	return &x.slots[at]
}

func (x *blockIndex) find(blocks []block, id stream.ShardID) (at int, ok bool) {
	at = int(*x.slot(blocks, id)) - 1
	return at, at >= 0
}

// addLast adds the last of the blocks, whose shard no other has.
func (x *blockIndex) addLast(blocks []block) {
	from := len(blocks) - 1
	if 2*len(blocks) > len(x.slots) {
		x.reset(len(blocks))
		from = 0
	}
	for i := from; i < len(blocks); i++ {
		*x.slot(blocks, blocks[i].shard) = int32(i + 1)
	}
}

// sortByUpperHalf sorts numbers whose lower halves ascend. It returns them, and room for the next time.
func sortByUpperHalf(numbers, room []uint64) (sorted, free []uint64) {
	const few, digitBits = 48, 7
	if len(numbers) < few {
		slices.Sort(numbers)
		return numbers, room
	}
	var differ uint64
	for _, n := range numbers {
		differ |= n ^ numbers[0]
	}
	room = slices.Grow(room[:0], len(numbers))[:len(numbers)]
	for shift := 32; differ>>shift != 0; shift += digitBits {
		var next [1 << digitBits]int32 // place of the next number with that digit
		for _, n := range numbers {
			next[n>>shift%(1<<digitBits)]++
		}
		var before int32
		for digit, count := range next {
			next[digit], before = before, before+count
		}
		for _, n := range numbers {
			at := &next[n>>shift%(1<<digitBits)]
			room[*at] = n
			*at++
		}
		numbers, room = room, numbers
	}
	return numbers, room
}
