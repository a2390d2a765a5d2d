package values

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sort"
)

const (
	fileMagic  = "RNLV\x01\x00\x00\x00"
	entrySize  = 8
	footerSize = 4 + 4 + 8 + 4
)

// Corruption is an error that is caused by the content or absence of a file,
// so that trying again cannot help.
type Corruption string

func (c Corruption) Error() string { return string(c) }

// Range is a run of bytes at the offsets that references use.
type Range struct{ Offset, Length uint32 }

func (r Range) end() int64 { return int64(r.Offset) + int64(r.Length) }

// offsetMap lists the ranges that a value file holds, in ascending order.
type offsetMap []mapped

type mapped struct {
	Range
	at uint32 // position in the value file
}

// after returns the index of the first range that ends after off.
func (m offsetMap) after(off int64) int {
	return sort.Search(len(m), func(i int) bool { return m[i].end() > off })
}

// locate returns the position of n bytes, or false if the file lacks any of them.
func (m offsetMap) locate(off int64, n int) (int64, bool) {
	i := m.after(off)
	if i == len(m) || off < int64(m[i].Offset) || off+int64(n) > m[i].end() {
		return 0, false
	}
	return int64(m[i].at) + off - int64(m[i].Offset), true
}

// before returns how many of the file's bytes have an offset below off.
func (m offsetMap) before(off int64) int64 {
	if len(m) == 0 {
		return 0
	}
	r := m[min(m.after(off), len(m)-1)]
	return int64(r.at) + min(max(off-int64(r.Offset), 0), int64(r.Length))
}

// trailer encodes the offset map and the footer of a value file.
func trailer(file uint32, ranges []Range) []byte {
	b := make([]byte, 0, len(ranges)*entrySize+footerSize)
	for _, r := range ranges {
		b = le.AppendUint32(le.AppendUint32(b, r.Offset), r.Length)
	}
	b = le.AppendUint32(le.AppendUint32(b, uint32(len(ranges))), file)
	b = append(b, fileMagic...)
	return le.AppendUint32(b, Checksum(b))
}

// readOffsetMap reads and checks the trailer of a value file of the given size.
func readOffsetMap(f io.ReaderAt, size int64, file uint32) (offsetMap, error) {
	if size < footerSize || size > math.MaxUint32 {
		return nil, Corruption(fmt.Sprintf("a value file cannot have %d bytes", size))
	}
	var footer [footerSize]byte
	if err := readFull(f, footer[:], size-footerSize); err != nil {
		return nil, err
	}
	count := int64(le.Uint32(footer[:]))
	start := size - footerSize - count*entrySize
	if string(footer[8:16]) != fileMagic || start < 0 {
		return nil, Corruption("the footer is invalid")
	}
	b := make([]byte, size-start-4)
	if err := readFull(f, b, start); err != nil {
		return nil, err
	}
	if Checksum(b) != le.Uint32(footer[16:]) {
		return nil, Corruption("checksum mismatch in the offset map")
	}
	if got := le.Uint32(footer[4:]); got != file {
		return nil, Corruption(fmt.Sprintf("the file holds the values of file %d", got))
	}
	m := make(offsetMap, count)
	var at, end int64
	for i := range m {
		r := Range{le.Uint32(b[i*entrySize:]), le.Uint32(b[i*entrySize+4:])}
		if int64(r.Offset) < end {
			return nil, Corruption("the offset map is out of order")
		}
		m[i] = mapped{r, uint32(at)}
		at, end = at+int64(r.Length), r.end()
	}
	if at != start {
		return nil, Corruption(fmt.Sprintf("the offset map lists %d bytes, but the file holds %d", at, start))
	}
	return m, nil
}

func readFull(f io.ReaderAt, p []byte, off int64) error {
	n, err := f.ReadAt(p, off)
	switch {
	case n == len(p):
		return nil
	case err == nil || errors.Is(err, io.EOF):
		return Corruption("the file is truncated")
	}
	return asCorruption(err)
}
