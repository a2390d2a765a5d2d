package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// What follows is for those who look at a stopped node's data or at a backup; Read does the
// same by itself.

// Run is where blocks of a shard lie from a position on.
type Run struct {
	First   stream.Position
	Segment SegmentID
	Packs   []stream.Position // where those begin that hold them, if they are in packs
}

// Run reads the shard-segment row of a shard and a position.
func (m *Machine) Run(id stream.ShardID, first stream.Position, value []byte) (Run, error) {
	x, err := decodeRun(first, value)
	if err != nil || !isPacked(x.segment.Class) || x.packs != nil {
		return x.exported(), err
	}
	_, open, err := m.readable(id)
	if err != nil { // nobody reads it any more
		return Run{First: first, Segment: x.segment}, nil
	}
	x.packs, err = openPacks(x, open)
	return x.exported(), err
}

func (x run) exported() Run {
	r := Run{First: x.first, Segment: x.segment}
	for _, b := range x.packs {
		r.Packs = append(r.Packs, b.at)
	}
	return r
}

// EachBlock checks a row of a segment and tells its blocks, each with the key that it has or
// would have alone. A pack may hold blocks that were refused: no run lists those.
func EachBlock(k key.BlockKey, value []byte, each func(key.BlockKey, stream.Block)) error {
	if !k.IsPack() {
		block, err := stream.ParseStoredBlock(value)
		if err == nil {
			err = beginsAt(block, k.First)
		}
		if err == nil {
			each(k, block)
		}
		return err
	}
	pack, err := stream.ParsePack(value)
	if err != nil {
		return err
	}
	for i := range pack.Len() {
		block, err := pack.Block(i)
		if err == nil && i == 0 {
			err = beginsAt(block, k.First)
		}
		if err != nil {
			return fmt.Errorf("block of %s in a pack: %w", stream.ShardName(pack.Shard(i)), err)
		}
		own := k
		own.Shard.Index, own.First = pack.Shard(i), block.Header().First
		each(own, block)
	}
	return nil
}

func beginsAt(block stream.Block, first stream.Position) error {
	if block.Header().First != first {
		return fmt.Errorf("the block header has first position %d", block.Header().First)
	}
	return nil
}
