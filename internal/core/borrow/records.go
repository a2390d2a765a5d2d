package borrow

import (
	"encoding/binary"
	"iter"
	"unsafe"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// Records is the verified body of a block: a table of sizes, and then each record's key and data. Unlike
// an expanded stream.Block, it has no checksum of its own, which a reader would compute for nothing.
type Records struct {
	first stream.Position
	count int
	body  []byte
}

// BodySize returns how much memory Open needs for a block.
func BodySize(b stream.Block) int {
	if !b.Compressed() {
		return 0
	}
	return b.ExpandedSize() - stream.BlockOverhead
}

// Open returns the records of a block that stream.ParseCompressedBlock has accepted. If the block is
// compressed, they are expanded into dst, which must have BodySize(b) bytes, and verified by the checksums
// of their frames. Otherwise they alias the block. Errors have CodeCorrupt.
func Open(dst []byte, b stream.Block) (Records, error) {
	h := b.Header()
	r := Records{first: h.First, count: int(h.Count), body: dst}
	if !b.Compressed() {
		const sumSize = 4
		encoded := b.Encoded()
		r.body = encoded[stream.BlockOverhead-sumSize : len(encoded)-sumSize]
		return r, nil
	}
	if err := frames.Expand(dst, compression.Body(b)); err != nil {
		return Records{}, stream.Errorf(stream.CodeCorrupt, "compressed block at position %d cannot be expanded: %v", h.First, err)
	}
	var sum uint64
	for i := range r.count {
		key, data := r.sizes(i)
		sum += uint64(key) + uint64(data)
	}
	if sum != h.Bytes {
		return Records{}, stream.Errorf(stream.CodeCorrupt, "block's records total %d bytes, but its header declares %d", sum, h.Bytes)
	}
	return r, nil
}

func (r Records) sizes(i int) (key uint16, data uint32) {
	entry := r.body[i*stream.BlockRecordOverhead:]
	return binary.LittleEndian.Uint16(entry), binary.LittleEndian.Uint32(entry[2:])
}

// From returns an iterator over the records at or after position p. Keys and data alias the body.
func (r Records) From(p stream.Position) iter.Seq2[stream.Position, stream.Record] {
	return func(yield func(stream.Position, stream.Record) bool) {
		rest := r.body[r.count*stream.BlockRecordOverhead:]
		for i := range r.count {
			keySize, dataSize := r.sizes(i)
			key, end := int(keySize), int(keySize)+int(dataSize)
			if at := r.first + stream.Position(i); at >= p {
				if !yield(at, stream.Record{PartitionKey: unsafe.String(unsafe.SliceData(rest), key), Data: rest[key:end:end]}) {
					return
				}
			}
			rest = rest[end:]
		}
	}
}
