// Package journal is the write-ahead log of a store, and the final place of its large values.
//
// A journal is a sequence of consecutively numbered files. Each commit appends one record: the
// values, which readers later address by file and offset, and an opaque batch, which Recover hands
// back after a crash. The package knows neither keys nor which values are still needed.
// docs/internals/formats/journal.md draws the bytes.
package journal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"strconv"
	"strings"
)

const (
	fileMagic         = "RNLJ\x01\x00\x00\x00"
	fileHeaderBytes   = 28
	recordHeaderBytes = 32
	valueEntryBytes   = 8

	// MaxRecordBytes limits the values and the batch of one record, so that offsets fit in 32 bits.
	MaxRecordBytes = 1 << 30
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Position is a file number and an offset in that file. Later positions are greater.
type Position uint64

// Start is the position of a journal's first record.
const Start Position = 1<<32 | fileHeaderBytes

// At returns the position of an offset in a file.
func At(file, offset uint32) Position { return Position(file)<<32 | Position(offset) }

// File returns the number of the file.
func (p Position) File() uint32 { return uint32(p >> 32) }

// Offset returns the offset in the file.
func (p Position) Offset() uint32 { return uint32(p) }

// FileName returns the name of a file within the journal's directory.
func FileName(file uint32) string { return fmt.Sprintf("%010d.log", file) }

// DirName is the name of the journal's directory within a store.
const DirName = "journal"

// IsFile distinguishes a store's journal files from Pebble's logs, which have the same suffix.
func IsFile(path string) bool {
	_, ok := parseFileName(filepath.Base(path))
	return ok && filepath.Base(filepath.Dir(path)) == DirName
}

func parseFileName(name string) (file uint32, ok bool) {
	n, err := strconv.ParseUint(strings.TrimSuffix(name, ".log"), 10, 32)
	return uint32(n), err == nil && name == FileName(uint32(n))
}

// Value is a value to append, with its CRC-32C.
type Value struct {
	Data []byte
	CRC  uint32
}

// NewValue computes the checksum of data. It does not copy data.
func NewValue(data []byte) Value { return Value{data, checksum(data)} }

// salt starts every record of one file. It is random and never leaves the node, so a client cannot
// put a payload that recovery would mistake for a record.
type salt [8]byte

type fileHeader struct {
	file uint32
	// previousEnd is where the records of the previous file end. That file was synced up to there
	// before this one was created, and whatever follows in it was never committed.
	previousEnd uint32
	salt        salt
}

func (h fileHeader) append(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, fileMagic...)
	dst = le.AppendUint32(dst, h.file)
	dst = le.AppendUint32(dst, h.previousEnd)
	dst = append(dst, h.salt[:]...)
	return le.AppendUint32(dst, checksum(dst[start:]))
}

func parseFileHeader(b []byte) (h fileHeader, ok bool) {
	if len(b) < fileHeaderBytes || string(b[:8]) != fileMagic || checksum(b[:24]) != le.Uint32(b[24:]) {
		return h, false
	}
	return fileHeader{file: le.Uint32(b[8:]), previousEnd: le.Uint32(b[12:]), salt: salt(b[16:24])}, true
}

// recordHeader precedes the values and the trailer. The trailer holds the length and checksum of
// each value, then the batch.
type recordHeader struct {
	valueBytes, valueCount, batchBytes uint32
	// synced is the offset up to which the file was durable when the record was appended.
	synced     uint32
	trailerCRC uint32
}

func (h recordHeader) tableBytes() int64   { return int64(h.valueCount) * valueEntryBytes }
func (h recordHeader) trailerBytes() int64 { return h.tableBytes() + int64(h.batchBytes) }

func (h recordHeader) recordBytes() int64 {
	return recordHeaderBytes + int64(h.valueBytes) + h.trailerBytes()
}

func recordBytes(values []Value, batch []byte) int {
	n := recordHeaderBytes + len(values)*valueEntryBytes + len(batch)
	for _, v := range values {
		n += len(v.Data)
	}
	return n
}

// headerChecksum depends on the record's offset, so a copy of a record is invalid anywhere else.
func headerChecksum(header []byte, offset uint32) uint32 { return checksum(header[:28]) ^ offset }

func appendRecord(dst []byte, s salt, offset, synced uint32, values []Value, batch []byte) []byte {
	start := len(dst)
	dst = append(dst, make([]byte, recordHeaderBytes)...)
	for _, v := range values {
		dst = append(dst, v.Data...)
	}
	trailer := len(dst)
	for _, v := range values {
		dst = le.AppendUint32(le.AppendUint32(dst, uint32(len(v.Data))), v.CRC)
	}
	dst = append(dst, batch...)

	header := dst[start:]
	copy(header, s[:])
	le.PutUint32(header[8:], uint32(trailer-start-recordHeaderBytes))
	le.PutUint32(header[12:], uint32(len(values)))
	le.PutUint32(header[16:], uint32(len(batch)))
	le.PutUint32(header[20:], synced)
	le.PutUint32(header[24:], checksum(dst[trailer:]))
	le.PutUint32(header[28:], headerChecksum(header, offset))
	return dst
}

func parseRecordHeader(b []byte, s salt, offset uint32) (h recordHeader, ok bool) {
	if len(b) < recordHeaderBytes || salt(b[:8]) != s || headerChecksum(b, offset) != le.Uint32(b[28:]) {
		return h, false
	}
	h = recordHeader{
		valueBytes: le.Uint32(b[8:]), valueCount: le.Uint32(b[12:]), batchBytes: le.Uint32(b[16:]),
		synced: le.Uint32(b[20:]), trailerCRC: le.Uint32(b[24:]),
	}
	return h, h.synced <= offset
}
