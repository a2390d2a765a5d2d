package journal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// windowBytes is the least that a reader fetches from its file at once.
const windowBytes = 64 << 10

// errInvalid means that bytes are missing or fail their checksum. Their place decides whether that
// is a torn tail or corruption.
var errInvalid = errors.New("incomplete or fails its checksum")

// reader parses one file.
type reader struct {
	file   vfs.File
	size   int64
	header fileHeader

	window   []byte
	windowAt int64
}

// bytes returns n bytes at an offset. They are valid until the next call.
func (r *reader) bytes(at, n int64) ([]byte, error) {
	if at+n > min(r.size, math.MaxUint32) {
		return nil, errInvalid
	}
	if at < r.windowAt || at+n > r.windowAt+int64(len(r.window)) {
		size := int(min(max(n, windowBytes), r.size-at))
		r.window, r.windowAt = slices.Grow(r.window[:0], size)[:size], at
		if _, err := io.ReadFull(io.NewSectionReader(r.file, at, int64(size)), r.window); err != nil {
			r.window = nil
			return nil, fmt.Errorf("read at offset %d: %w", at, err)
		}
	}
	return r.window[at-r.windowAt:][:n], nil
}

// each passes the bytes of [from, to) to visit, in pieces.
func (r *reader) each(from, to int64, visit func([]byte)) error {
	for ; from < to; from += windowBytes {
		b, err := r.bytes(from, min(windowBytes, to-from))
		if err != nil {
			return err
		}
		visit(b)
	}
	return nil
}

func (r *reader) readFileHeader() error {
	b, err := r.bytes(0, fileHeaderBytes)
	if err != nil {
		return err
	}
	var ok bool
	if r.header, ok = parseFileHeader(b); !ok {
		return errInvalid
	}
	return nil
}

// blank reports whether the file has only zeros from an offset on.
func (r *reader) blank(from int64) (bool, error) {
	blank := true
	err := r.each(from, r.size, func(b []byte) { blank = blank && bytes.Count(b, []byte{0}) == len(b) })
	return blank, err
}

func (r *reader) recordHeader(at int64) (recordHeader, error) {
	b, err := r.bytes(at, recordHeaderBytes)
	if err != nil {
		return recordHeader{}, err
	}
	h, ok := parseRecordHeader(b, r.header.salt, uint32(at))
	if !ok {
		return h, errInvalid
	}
	return h, nil
}

// record returns the batch and the end of the record at an offset. The batch is valid until the
// next call. The values are read only if checkValues is set.
func (r *reader) record(at int64, checkValues bool) (batch []byte, end int64, err error) {
	h, err := r.recordHeader(at)
	if err != nil {
		return nil, 0, err
	}
	end = at + h.recordBytes()
	trailer, err := r.bytes(end-h.trailerBytes(), h.trailerBytes())
	if err != nil {
		return nil, 0, err
	}
	if checksum(trailer) != h.trailerCRC {
		return nil, 0, errInvalid
	}
	if checkValues {
		trailer = bytes.Clone(trailer)
		err = r.checkValues(at+recordHeaderBytes, end-h.trailerBytes(), trailer[:h.tableBytes()])
	}
	return trailer[h.tableBytes():], end, err
}

func (r *reader) checkValues(at, end int64, table []byte) error {
	for entry := range slices.Chunk(table, valueEntryBytes) {
		next, crc := at+int64(le.Uint32(entry)), uint32(0)
		if err := r.each(at, next, func(b []byte) { crc = crc32.Update(crc, castagnoli, b) }); err != nil {
			return err
		}
		if crc != le.Uint32(entry[4:]) {
			return errInvalid
		}
		at = next
	}
	if at != end {
		return errInvalid
	}
	return nil
}

// provenDurable returns the highest synced offset in the record headers from an offset on. It
// searches past invalid bytes, because a later record can prove that they were once durable.
func (r *reader) provenDurable(at int64) (int64, error) {
	proven := at
	for at+recordHeaderBytes <= r.size {
		h, err := r.recordHeader(at)
		if err == nil {
			proven, at = max(proven, int64(h.synced)), at+h.recordBytes()
			continue
		}
		if !errors.Is(err, errInvalid) {
			return 0, err
		}
		if at, err = r.findSalt(at + 1); err != nil {
			return 0, err
		}
	}
	return proven, nil
}

// findSalt returns the next offset at which a record might start, or the size of the file.
func (r *reader) findSalt(at int64) (int64, error) {
	for at+recordHeaderBytes <= r.size {
		b, err := r.bytes(at, min(pageBytes, r.size-at))
		if err != nil {
			return 0, err
		}
		if i := bytes.Index(b, r.header.salt[:]); i >= 0 {
			return at + int64(i), nil
		}
		at += int64(len(b) - len(salt{}) + 1)
	}
	return r.size, nil
}
