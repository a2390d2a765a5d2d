package shardlog

import (
	"fmt"
	"hash/crc64"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/runindex"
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
	// Locations is the sum of LocationSum over its blocks in an indexed class, and otherwise 0.
	Locations uint64
}

// LocationSum returns a checksum of a block's positions and of its place in its pack. It lets a caller
// verify a run's list without keeping it in memory.
func LocationSum(first, last stream.Position, offset, size uint32) uint64 {
	var buf [32]byte
	return crc64.Checksum(putUint(putUint(putUint(putUint(buf[:0], first), last), offset), size), hashTable)
}

// RunStarts decodes a segment-shard row into the first positions of the shard's runs in the segment.
func RunStarts(value []byte) ([]stream.Position, error) { return decodeRuns(value) }

// Run reads the shard-segment row of a shard and a position.
func (m *Machine) Run(id stream.ShardID, first stream.Position, value []byte) (Run, error) {
	x, err := m.listedRun(id, first, value)
	return exportRun(x), err
}

// Locations is like Run, but returns where the run's blocks lie in their packs, and when the first
// arrived. Before format version 5 only the packs are known.
func (m *Machine) Locations(id stream.ShardID, first stream.Position, value []byte) (all []replay.Location, arrivalMs int64, err error) {
	x, err := m.listedRun(id, first, value)
	for i := range x.Packs {
		all = append(all, locate(x.Packs, i))
	}
	return all, x.FirstArrivalMs, err
}

func (m *Machine) listedRun(id stream.ShardID, first stream.Position, value []byte) (run, error) {
	x, err := runindex.DecodeRun(first, value)
	if err != nil || !isPacked(x.Segment.Class) || x.Packs != nil {
		return x, err
	}
	if _, open, gone := m.readable(id); gone == nil { // otherwise the shard has been deleted
		x.Packs, err = openPacks(x, open)
	}
	return x, err
}

func exportRun(x run) Run {
	r := Run{First: x.First, Segment: x.Segment}
	for i, b := range x.Packs {
		r.Packs = append(r.Packs, b.At)
		if isIndexed(x.Segment.Class) {
			r.Locations += LocationSum(runindex.BlockFirst(x.Packs, i), b.At+stream.Position(b.End)-1, b.Offset, b.Size)
		}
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
