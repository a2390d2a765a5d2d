package borrow

import (
	"encoding/binary"
	"unsafe"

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
	const sumSize = 4
	h, encoded := b.Header(), b.Encoded()
	stored := encoded[stream.BlockOverhead-sumSize : len(encoded)-sumSize]
	r := Records{first: h.First, count: int(h.Count), body: dst}
	if !b.Compressed() {
		r.body = stored
		return r, nil
	}
	if err := frames.Expand(dst, stored); err != nil {
		return Records{}, stream.Errorf(stream.CodeCorrupt, "compressed block at position %d cannot be expanded: %v", h.First, err)
	}
	var sum uint64
	for i := range r.count {
		entry := dst[i*stream.BlockRecordOverhead:]
		sum += uint64(binary.LittleEndian.Uint16(entry)) + uint64(binary.LittleEndian.Uint32(entry[2:]))
	}
	if sum != h.Bytes {
		return Records{}, stream.Errorf(stream.CodeCorrupt, "block's records total %d bytes, but its header declares %d", sum, h.Bytes)
	}
	return r, nil
}

// Cursor returns a cursor before the first record.
func (r Records) Cursor() Cursor {
	table := r.count * stream.BlockRecordOverhead
	return Cursor{Position: r.first - 1, table: r.body[:table], rest: r.body[table:]}
}

// Cursor walks the records of a block. Keys and data alias its body.
type Cursor struct {
	Position stream.Position // of the record that Next has returned

	table, rest []byte
}

// Next returns the next record. It must not be called after the block's last position.
func (c *Cursor) Next() (key string, data []byte) {
	keySize := int(binary.LittleEndian.Uint16(c.table))
	end := keySize + int(binary.LittleEndian.Uint32(c.table[2:]))
	key, data = unsafe.String(unsafe.SliceData(c.rest), keySize), c.rest[keySize:end:end]
	c.Position, c.table, c.rest = c.Position+1, c.table[stream.BlockRecordOverhead:], c.rest[end:]
	return key, data
}
