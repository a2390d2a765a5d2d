package smallfile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// MaxMarkBytes is the largest value of a mark.
const MaxMarkBytes = 464

const (
	markMagic    = "RNLM\x01"
	markSlot     = 512 // one sector each, so that writing one never tears the other
	markSlotBase = 4096
	markHeader   = len(markMagic) + 8 + 2
)

// ParseMark returns the newest intact value in the file of a mark. ok is false if the file is damaged.
func ParseMark(b []byte) (value []byte, seq uint64, ok bool) {
	for _, at := range []int{markSlotBase, markSlotBase + markSlot} {
		if v, n, ok := parseSlot(b, at); ok && n > seq {
			value, seq = v, n
		}
	}
	// A power cut may leave zeros in the place of a first value.
	return value, seq, seq > 0 || len(bytes.Trim(b, "\x00")) == 0
}

func parseSlot(b []byte, at int) (value []byte, seq uint64, ok bool) {
	if len(b) < at+markSlot {
		return nil, 0, false
	}
	b = b[at : at+markSlot]
	n := int(binary.LittleEndian.Uint16(b[len(markMagic)+8:]))
	if string(b[:len(markMagic)]) != markMagic || n > MaxMarkBytes {
		return nil, 0, false
	}
	end := markHeader + n
	if crc32.Checksum(b[:end], castagnoli) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, 0, false
	}
	return slices.Clone(b[markHeader:end]), binary.LittleEndian.Uint64(b[len(markMagic):]), true
}

// MarkSlot returns the bytes of a write to a mark, and their offset.
func MarkSlot(value []byte, seq uint64) ([]byte, int64) {
	slot := make([]byte, markSlot)
	b := append(slot[:0], markMagic...)
	b = binary.LittleEndian.AppendUint64(b, seq)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(value)))
	b = append(b, value...)
	_ = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	return slot, int64(markSlotBase) + int64(seq%2)*markSlot
}
