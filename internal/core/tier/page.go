package tier

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sort"
	"unsafe"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// MaxPageBytes is the most that a compressed page expands to. Scan may hold that much beside what it
// has downloaded.
const MaxPageBytes = 1 << 20

// A page is the unit of downloading, checking and caching. It is either adjacent chunks that are
// compressed together, or one chunk that is stored as it is.
type page struct {
	from, to           int // its chunks are [from, to)
	offset             int64
	bytes, storedBytes uint32
	sum                uint32 // CRC32C of the stored bytes, if they are compressed
}

func (p page) compressed() bool { return p.storedBytes < p.bytes }

func (p page) end() int64 { return p.offset + int64(p.storedBytes) }

// bufferBytes returns the memory that loading the page takes beside the result.
func (p page) bufferBytes() int64 {
	if p.compressed() {
		return int64(p.storedBytes)
	}
	return 0
}

// pageOf returns the page that holds chunk i.
func (x *index) pageOf(i int) page {
	c := &x.chunks[i]
	plain := page{from: i, to: i + 1, offset: c.offset, bytes: c.bytes, storedBytes: c.bytes}
	if n := sort.Search(len(x.compressed), func(n int) bool { return x.compressed[n].from > i }); n > 0 {
		p := x.compressed[n-1]
		if i < p.to {
			return p
		}
		plain.offset = p.end() + c.offset - x.chunks[p.to].offset
	}
	return plain
}

// expand fills plain with the chunks of a compressed page.
func (p page) expand(plain, stored []byte) error {
	// Frames have a checksum of their contents, but a codec can ignore some bits of its input.
	if crc32.Checksum(stored, castagnoli) != p.sum {
		return errors.New("a compressed page has a wrong checksum")
	}
	return frames.Expand(plain, stored)
}

// contents is a page in memory.
type contents struct {
	data   []byte         // the chunks
	blocks []stream.Block // alias data
	starts []int          // where each chunk but the first begins in blocks
	pooled *[]byte        // data, if it is from package bufpool
}

// borrowFor gives c pooled memory for a page, unless the pool's sizes would waste much of the cache.
func (c *contents) borrowFor(p page) {
	if n := int(p.bytes); bufpool.Capacity(n) <= n+n/2 {
		c.pooled = bufpool.Pool{}.Get(n)
		c.data = *c.pooled
	}
}

// prepare empties c, and returns where p's stored bytes must be read to. It reuses c's memory, and
// buffer if p is compressed.
func (c *contents) prepare(p page, buffer *[]byte) []byte {
	c.data, c.blocks, c.starts = resized(c.data, p.bytes), c.blocks[:0], slices.Grow(c.starts[:0], p.to-p.from-1)
	if !p.compressed() {
		return c.data
	}
	*buffer = resized(*buffer, p.storedBytes)
	return *buffer
}

func resized(b []byte, n uint32) []byte {
	if cap(b) < int(n) {
		return make([]byte, n)
	}
	return b[:n]
}

// parse expands and verifies the bytes that have been read into the result of prepare.
func (c *contents) parse(x *index, p page, stored []byte) (err error) {
	if p.compressed() {
		err = p.expand(c.data, stored)
	}
	for i, rest := p.from, c.data; i < p.to && err == nil; i++ {
		if i > p.from {
			c.starts = append(c.starts, len(c.blocks))
		}
		size := x.chunks[i].bytes
		c.blocks, err = x.chunks[i].parse(c.blocks, rest[:size])
		rest = rest[size:]
	}
	if err != nil {
		return fmt.Errorf("the page at offset %d: %w", p.offset, err)
	}
	return nil
}

// chunk returns the blocks of the page's nth chunk.
func (c *contents) chunk(n int) []stream.Block {
	blocks := c.blocks
	if n < len(c.starts) {
		blocks = blocks[:c.starts[n]]
	}
	if n > 0 {
		blocks = blocks[c.starts[n-1]:]
	}
	return blocks
}

func (c *contents) memoryBytes() int64 {
	return sliceBytes(c.data) + sliceBytes(c.blocks) + sliceBytes(c.starts)
}

func sliceBytes[T any](s []T) int64 { return int64(cap(s)) * int64(unsafe.Sizeof(s[0])) }
