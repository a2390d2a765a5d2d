// Package values reads and writes the files that hold values outside Pebble.
//
// A row refers to its value by file number and offset. That address never
// changes: a journal file that is mostly dead is replaced by a value file with
// the same number, whose offset map translates the original offsets.
// docs/internals/formats/values.md describes the bytes.
package values

import (
	"encoding/binary"
	"hash/crc32"
)

// RefSize is the length of an encoded Ref. Every block and pack is longer, so
// no value that an earlier version stored inline can be mistaken for one.
const RefSize = 20

const refMagic = "\xffRF\x01"

// Ref is the address and checksum of a value.
type Ref struct {
	File, Offset, Length, Checksum uint32
}

// Put encodes r into the first RefSize bytes of dst.
func (r Ref) Put(dst []byte) {
	copy(dst, refMagic)
	le.PutUint32(dst[4:], r.File)
	le.PutUint32(dst[8:], r.Offset)
	le.PutUint32(dst[12:], r.Length)
	le.PutUint32(dst[16:], r.Checksum)
}

// ParseRef decodes the value of a row. It returns false for an inline value.
func ParseRef(v []byte) (Ref, bool) {
	if len(v) != RefSize || string(v[:len(refMagic)]) != refMagic {
		return Ref{}, false
	}
	return Ref{File: le.Uint32(v[4:]), Offset: le.Uint32(v[8:]), Length: le.Uint32(v[12:]), Checksum: le.Uint32(v[16:])}, true
}

// Checksum returns the CRC-32C of a value.
func Checksum(v []byte) uint32 { return crc32.Checksum(v, castagnoli) }

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)
