package tier

import (
	"errors"
	"fmt"
	"slices"
)

// An index of version 2 has an extension between its entries and its footer, which describes what is
// compressed.

const (
	pageCountBytes = 4
	pageEntryBytes = 16
	growthBytes    = 4
)

// extensionBytes includes padding to a multiple of entryBytes. Older releases check that before they
// read the footer, and can only then report an unknown version.
func extensionBytes(pages, chunks int64) int64 {
	bytes := pageCountBytes + pages*pageEntryBytes + chunks*growthBytes
	return (bytes + entryBytes - 1) / entryBytes * entryBytes
}

func (x *index) needsExtension() bool {
	return len(x.compressed) > 0 || slices.ContainsFunc(x.chunks, func(c chunk) bool { return c.growth > 0 })
}

func (x *index) appendExtension(b []byte) []byte {
	end := len(b) + int(extensionBytes(int64(len(x.compressed)), int64(len(x.chunks))))
	b = le.AppendUint32(b, uint32(len(x.compressed)))
	for _, p := range x.compressed {
		b = le.AppendUint32(b, uint32(p.from))
		b = le.AppendUint32(b, uint32(p.to-p.from))
		b = le.AppendUint32(b, p.storedBytes)
		b = le.AppendUint32(b, p.sum)
	}
	for _, c := range x.chunks {
		b = le.AppendUint32(b, c.growth)
	}
	return append(b, make([]byte, end-len(b))...)
}

// parseExtension completes an index that has its chunks. It checks every size that readers allocate by.
func (x *index) parseExtension(b []byte) error {
	if len(b) < pageCountBytes || int64(len(b)) != extensionBytes(int64(le.Uint32(b)), int64(len(x.chunks))) {
		return errors.New("the index has a wrong number of compressed pages")
	}
	pages, next := int(le.Uint32(b)), int64(0)
	x.compressed, b = make([]page, 0, min(pages, len(x.chunks))), b[pageCountBytes:]
	for i := range pages {
		from, count, storedBytes := int64(le.Uint32(b)), int64(le.Uint32(b[4:])), le.Uint32(b[8:])
		if from < next || count == 0 || from+count > int64(len(x.chunks)) {
			return fmt.Errorf("compressed page %d has an invalid range of chunks", i)
		}
		next = from + count
		bytes := x.chunks[next-1].end() - x.chunks[from].offset
		if bytes > MaxPageBytes {
			return fmt.Errorf("compressed page %d claims %d bytes; the limit is %d", i, bytes, MaxPageBytes)
		}
		if storedBytes == 0 || int64(storedBytes) >= bytes {
			return fmt.Errorf("compressed page %d cannot store %d bytes in %d", i, bytes, storedBytes)
		}
		x.compressed = append(x.compressed, page{
			from: int(from), to: int(next), offset: x.pageOf(int(from)).offset,
			bytes: uint32(bytes), storedBytes: storedBytes, sum: le.Uint32(b[12:]),
		})
		b = b[pageEntryBytes:]
	}
	for i := range x.chunks {
		x.chunks[i].growth = le.Uint32(b[i*growthBytes:])
	}
	return nil
}
