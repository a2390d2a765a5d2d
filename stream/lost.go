package stream

import (
	"encoding/binary"
	"hash/crc32"
)

// AppendLostBlock appends a block that stands for h.Count records whose loss an operator has accepted.
// It has size bytes, which must be at least BlockOverhead, so that it can take the place of the original
// in a pack. Such blocks are stored from format version 6 on, and are never sent to readers.
func AppendLostBlock(dst []byte, h BlockHeader, size int) []byte {
	begin := len(dst)
	h.Bytes = 0
	dst = append(h.appendTo(dst, formLost), make([]byte, size-BlockOverhead)...)
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[begin:], castagnoli))
}

// Lost reports whether the block stands for lost records. It then yields none.
func (b Block) Lost() bool { return len(b.b) > 0 && b.b[1] == formLost }

func (b *Block) checkLost() error {
	if b.header.Count == 0 || b.header.Bytes != 0 || b.Compressed() {
		return Errorf(CodeCorrupt, "block of %d lost records declares %d bytes", b.header.Count, b.header.Bytes)
	}
	return nil
}
