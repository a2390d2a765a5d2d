package journal

import (
	"slices"
	"unsafe"

	"github.com/runnel-io/runnel/storage/internal/iobuf"
)

const (
	// pageBytes is the alignment of direct writes. No common disk has larger sectors.
	pageBytes = iobuf.Align
	// chunkBytes is the usual capacity of a chunk: a few full log entries.
	chunkBytes = 2 << 20
	// pooledBytes is the capacity kept for reuse: a full queue, of chunks that are partly filled.
	pooledBytes = maxBufferedBytes * 3 / 2
)

// chunk is the image of a part of one file. It starts at a page boundary, so it first repeats the
// last partial page of the chunk before it. Whole records follow.
type chunk struct {
	base     Position
	repeated int
	buf      []byte // its capacity is a multiple of pageBytes
	free     func()
}

// chunkPool allocates chunks and reuses them.
type chunkPool struct {
	aligned bool
	unit    int // capacities are multiples of it
	idle    []*chunk
	bytes   int // capacity of idle
}

func newChunkPool(cfg Config) chunkPool {
	return chunkPool{aligned: cfg.Aligned, unit: min(chunkBytes, roundUp(int(cfg.FileBytes/8)+1, pageBytes))}
}

func (p *chunkPool) get(size int) *chunk {
	for i, c := range slices.Backward(p.idle) {
		if cap(c.buf) >= size {
			p.idle, p.bytes = slices.Delete(p.idle, i, i+1), p.bytes-cap(c.buf)
			c.buf = c.buf[:0]
			return c
		}
	}
	size = roundUp(size, p.unit)
	if !p.aligned || size < chunkBytes { // not worth a huge page
		return &chunk{buf: heapBuffer(size)[:0], free: func() {}}
	}
	buf, free := iobuf.New(size)
	return &chunk{buf: buf[:0], free: free}
}

func (p *chunkPool) put(c *chunk) {
	p.idle, p.bytes = append(p.idle, c), p.bytes+cap(c.buf)
	p.shrink(pooledBytes)
}

// shrink frees the least recently used chunks, so that the pool follows the size of the records.
func (p *chunkPool) shrink(bytes int) {
	for p.bytes > bytes {
		p.bytes -= cap(p.idle[0].buf)
		p.idle[0].free()
		p.idle = slices.Delete(p.idle, 0, 1)
	}
}

// heapBuffer returns an aligned buffer that the garbage collector frees.
func heapBuffer(size int) []byte {
	b := make([]byte, size+pageBytes)
	skip := -int(uintptr(unsafe.Pointer(&b[0]))) & (pageBytes - 1)
	return b[skip : skip+size : skip+size]
}

func roundUp(n, unit int) int { return (n + unit - 1) / unit * unit }
