package stream

import (
	"encoding/binary"
	"hash/crc32"
)

// Compressed blocks are drawn in docs/internals/formats/block.md. This package knows their layout, but no codec.

// flagCompressed is the value of a block's third byte if its body is compressed.
const flagCompressed = 1

// MaxExpandedBlockSize is the most that a compressed block may expand to. It has room for the largest
// record.
const MaxExpandedBlockSize = MaxRecordBytes + 64<<10

// AppendBlockBody appends the part of a block that is compressed: the table of the records' sizes, and
// then each record's key and data.
func AppendBlockBody(dst []byte, records []Record) []byte { return appendRecords(dst, records) }

// AppendCompressedBlock appends a block with a compressed body. h.Count and h.Bytes must describe the
// records in it. If seal is not nil, the block is encrypted for the shard, as by AppendSealedBlock.
func AppendCompressedBlock(dst []byte, h BlockHeader, body []byte, shard ShardID, seal *Seal) []byte {
	begin := len(dst)
	if seal != nil {
		dst = seal.appendHeader(h.appendTo(dst, formSealed), len(body))
		dst[begin+2] = flagCompressed
		return seal.finish(append(dst, body...), begin, shard)
	}
	dst = append(h.appendTo(dst, formPlain), body...)
	dst[begin+2] = flagCompressed
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// ParseCompressedBlock is like ParseBlock, but also accepts a compressed block. It is for readers that
// have asked for those.
func ParseCompressedBlock(b []byte) (Block, error) {
	block, err := parse(b)
	if err == nil && block.Sealed() {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes is still encrypted", len(b))
	}
	if err == nil && block.Lost() {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes stands for lost records", len(b))
	}
	return block, err
}

// Compressed reports whether the block must be expanded before its records can be read. A block that
// is also sealed must be decrypted first.
func (b Block) Compressed() bool { return len(b.b) > 0 && b.b[2] == flagCompressed }

// ExpandedSize returns the length that the block's encoding has once it is decrypted and expanded.
func (b Block) ExpandedSize() int {
	if len(b.b) == 0 {
		return 0
	}
	return BlockOverhead + int(b.header.Count)*blockEntrySize + int(b.header.Bytes)
}

// Expand returns the block with its body expanded into new memory, or b if it is not compressed.
// expand must fill dst exactly, or fail. Errors have CodeCorrupt.
func (b Block) Expand(expand func(dst, body []byte) error) (Block, error) {
	if !b.Compressed() {
		return b, nil
	}
	if b.Sealed() {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes is still encrypted", len(b.b))
	}
	// The result gets a new checksum, which must not hide damage to a block that was kept in memory.
	if _, err := parse(b.b); err != nil {
		return Block{}, err
	}
	return b.ExpandInto(make([]byte, b.ExpandedSize()), expand)
}

// ExpandInto is like Expand, but the result aliases out, which must have ExpandedSize bytes. b must be
// compressed, and its checksum must have been verified just before.
func (b Block) ExpandInto(out []byte, expand func(dst, body []byte) error) (Block, error) {
	if !b.Compressed() || b.Sealed() || len(out) != b.ExpandedSize() {
		return Block{}, Errorf(CodeCorrupt, "block of %d bytes cannot be expanded into %d bytes", len(b.b), len(out))
	}
	end := len(out) - blockSumSize
	copy(out, b.b[:blockHeaderSize])
	out[2] = 0
	if err := expand(out[blockHeaderSize:end], b.b[blockHeaderSize:len(b.b)-blockSumSize]); err != nil {
		return Block{}, Errorf(CodeCorrupt, "compressed block at position %d cannot be expanded: %v", b.header.First, err)
	}
	binary.LittleEndian.PutUint32(out[end:], crc32.Checksum(out[:end], castagnoli))
	var expanded Block
	if err := expanded.wrap(out); err != nil {
		return Block{}, err
	}
	expanded.key = b.key
	return expanded, nil
}

// checkCompressed checks the sizes that a compressed block claims, so that Expand can allocate by them.
func (b *Block) checkCompressed(bodyBytes int) error {
	h := &b.header
	if h.Count == 0 || bodyBytes <= 0 {
		return Errorf(CodeCorrupt, "compressed block of %d bytes is empty", len(b.b))
	}
	if h.Bytes > MaxExpandedBlockSize || BlockOverhead+uint64(h.Count)*blockEntrySize+h.Bytes > MaxExpandedBlockSize {
		return Errorf(CodeCorrupt, "compressed block claims %d records of %d bytes; the limit is %d bytes", h.Count, h.Bytes, MaxExpandedBlockSize)
	}
	return nil
}
