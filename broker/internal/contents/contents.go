// Package contents encodes the rows that list the blocks of a log entry's packs. It is part of
// shardlog's state machine, and the rows are drawn in docs/internals/formats/shardlog.md.
package contents

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Builder builds the row that lists the blocks an entry has added to the current segment of a
// class of packs. At startup these rows restore the open runs and the counters of their shards.
type Builder struct {
	row     []byte // empty if there is none
	version byte

	first, next stream.Position // of the first block, and after the last
	pack        stream.Position // of the last block
	shard       uint32          // of the last block
}

// Versions of a contents row. Each goes with a kind of pack, so a binary that can
// apply the entry can also read the row.
const (
	rowVersion     = 1
	terseVersion   = 2 // dense packs: omits what a block has in common with the previous one
	locatedVersion = 3 // indexed classes: adds each block's offset and size
)

// Expect must be called with each pack before its blocks are added.
func (c *Builder) Expect(indexed, dense bool) {
	switch {
	case len(c.row) > 0:
	case indexed:
		c.version = locatedVersion
	case dense:
		c.version = terseVersion
	default:
		c.version = rowVersion
	}
}

// Finish returns the row, which is empty if no block was added, and the position of its first block.
// The row is valid until the next Add, which begins a new one.
func (c *Builder) Finish() (row []byte, first stream.Position) {
	row, c.row = c.row, c.row[:0]
	return row, c.first
}

// Add appends a block, which must follow the previous one in position.
func (c *Builder) Add(b *Block) {
	row := c.row
	if len(row) == 0 {
		row = putUint(putUint(append(row, c.version), b.First), b.ArrivedMs)
		c.first, c.next, c.pack = b.First, b.First, 0
	}
	switch follows := c.version >= terseVersion && b.Pack == c.pack && b.First == c.next && b.Shard.Index > c.shard; {
	case !follows || b.BeginsRun:
		row = c.putWhole(row, b)
	case b.Count == 1:
		row = putUint(putUint(row, b.Shard.Index-c.shard), b.Bytes<<1)
	default:
		row = putUint(putUint(putUint(row, b.Shard.Index-c.shard), b.Bytes<<1|1), b.Count)
	}
	if c.version == locatedVersion {
		row = putSize(row, b)
	}
	c.row, c.shard, c.pack, c.next = row, b.Shard.Index, b.Pack, b.First+stream.Position(b.Count)
}

// putSize appends what the block's encoding adds to its bytes. If compression has made that zero or
// less, it appends 0 and the size.
func putSize(row []byte, b *Block) []byte {
	if uint64(b.Size) > b.Bytes {
		return putUint(row, uint64(b.Size)-b.Bytes)
	}
	return putUint(append(row, 0), b.Size)
}

func (c *Builder) putWhole(row []byte, b *Block) []byte {
	if c.version >= terseVersion {
		row = append(row, 0) // no step
	}
	gap := uint64(b.First-c.next) << 1
	if b.BeginsRun {
		gap |= 1
	}
	row = putUint(putUint(putUint(putUint(putUint(putUint(row, b.Shard.Stream), b.Shard.Index), gap), b.First-b.Pack), b.Count), b.Bytes)
	if c.version == locatedVersion {
		row = putUint(row, b.Offset)
	}
	return row
}

// Block describes one block in a contents row.
type Block struct {
	stream.BlockHeader
	Shard        stream.ShardID
	Pack         stream.Position
	Offset, Size uint32 // within the pack; 0 unless the class is indexed
	BeginsRun    bool
}

// Each calls each with the blocks of a row, in order.
func Each(row []byte, each func(Block)) error {
	r := new(varint.NewReader(row))
	version := r.Byte()
	if version < rowVersion || version > locatedVersion {
		return fmt.Errorf("contents row: version %d is unknown", version)
	}
	var c Block
	c.First, c.ArrivedMs = stream.Position(r.Uint64()), r.Int64()
	for r.Len() > 0 {
		c.First += stream.Position(c.Count)
		var step uint32
		if version >= terseVersion {
			step = r.Uint32()
		}
		if step > 0 {
			c.readStep(r, step)
		} else {
			c.readWhole(r)
		}
		if version == locatedVersion {
			c.readLocation(r, step > 0)
		}
		if r.Failed() || c.Count == 0 || c.Pack == 0 || c.Pack > c.First {
			return errMalformed
		}
		each(c)
	}
	if r.Failed() {
		return errMalformed
	}
	return nil
}

func (c *Block) readStep(r *varint.Reader, shards uint32) {
	bytes := r.Uint64()
	c.Shard.Index += shards
	c.Count, c.Bytes, c.BeginsRun = 1, bytes>>1, false
	if bytes&1 == 1 {
		c.Count = r.Uint32()
	}
	r.Require(c.Shard.Index >= shards)
}

func (c *Block) readWhole(r *varint.Reader) {
	shard := stream.ShardID{Stream: stream.StreamID(r.Uint64()), Index: r.Uint32()}
	gap, within := r.Uint64(), stream.Position(r.Uint64())
	c.First += stream.Position(gap >> 1)
	c.Shard, c.Pack, c.BeginsRun = shard, c.First-within, gap&1 == 1
	c.Count, c.Bytes = r.Uint32(), r.Uint64()
}

func (c *Block) readLocation(r *varint.Reader, follows bool) {
	if c.Offset += c.Size; !follows {
		c.Offset = r.Uint32()
	}
	if overhead := r.Uint32(); overhead > 0 {
		c.Size = uint32(c.Bytes) + overhead
		r.Require(uint64(c.Size) > c.Bytes)
		return
	}
	c.Size = r.Uint32()
	r.Require(c.Size > stream.BlockOverhead && uint64(c.Size) <= c.Bytes)
}

var errMalformed = errors.New("contents row: malformed")

func putUint[T ~uint64 | ~uint32 | ~int64](dst []byte, v T) []byte {
	return binary.AppendUvarint(dst, uint64(v))
}
