package pack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/flate"

	"github.com/runnel-io/runnel/internal/lib/ordered"
)

// gzipChunkBytes is how much content is compressed independently. It is a multiple of the compressor's
// block size, so that a chunk does not end with a tiny block.
const gzipChunkBytes = 8 * 65535

// gzipHeader says: deflate, no name, no time, fastest level, unknown operating system.
const gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x04\xff"

// maxParallelGzips limits the writers of a process that hold several chunks. A node can have hundreds of
// open objects, and then has no spare cores for them anyway.
const maxParallelGzips = 8

var parallelGzips atomic.Int32

var errClosed = errors.New("the gzip writer is closed")

// gzipWriter compresses chunks on several cores. It joins them into one deflate stream, as pigz does,
// because some readers stop after the first member of a gzip file. Chunks end at fixed offsets, so the
// output depends neither on the number of cores nor on the sizes of the writes.
//
// It holds at most ordered.Window chunks, and need not be closed after a failure.
type gzipWriter struct {
	w     io.Writer
	open  *gzipChunk
	queue ordered.Queue[*gzipChunk]
	crc   uint32
	size  uint32 // of the content, modulo 2^32
	err   error

	endParallel func() // set if the writer counts in parallelGzips
}

type gzipChunk struct {
	plain, packed bytes.Buffer
	err           error
}

var (
	gzipChunks = sync.Pool{New: func() any { return new(gzipChunk) }}
	deflaters  = sync.Pool{New: func() any {
		w, _ := flate.NewWriter(nil, level) // fails only for an invalid level
		return w
	}}
)

func newGzip(w io.Writer) *gzipWriter {
	z := &gzipWriter{w: w, open: gzipChunks.Get().(*gzipChunk)}
	z.open.packed.WriteString(gzipHeader)
	return z
}

func (z *gzipWriter) Write(p []byte) (written int, err error) {
	for written < len(p) && z.err == nil {
		if z.open.plain.Len() == gzipChunkBytes {
			z.tryParallel()
			z.submit((*flate.Writer).Flush) // ends at a byte boundary, where the next chunk can begin
			z.open = gzipChunks.Get().(*gzipChunk)
		}
		n := min(len(p)-written, gzipChunkBytes-z.open.plain.Len())
		z.open.plain.Write(p[written : written+n])
		written += n
	}
	return written, z.err
}

// submit queues the open chunk, and makes room in the queue for another.
func (z *gzipWriter) submit(end func(*flate.Writer) error) {
	c := z.open
	z.open = nil
	z.crc = crc32.Update(z.crc, crc32.IEEETable, c.plain.Bytes())
	z.size += uint32(c.plain.Len())
	z.queue.Add(func() *gzipChunk {
		d := deflaters.Get().(*flate.Writer)
		d.Reset(&c.packed)
		if _, c.err = d.Write(c.plain.Bytes()); c.err == nil {
			c.err = end(d)
		}
		deflaters.Put(d)
		return c
	})
	if z.queue.Full() || z.endParallel == nil {
		z.writeOldest()
	}
}

// tryParallel lets the writer queue chunks, unless too many others do.
func (z *gzipWriter) tryParallel() {
	n := parallelGzips.Load()
	if z.endParallel != nil || n >= maxParallelGzips || !parallelGzips.CompareAndSwap(n, n+1) {
		return
	}
	z.endParallel = sync.OnceFunc(func() { parallelGzips.Add(-1) })
	runtime.AddCleanup(z, func(end func()) { end() }, z.endParallel) // an abandoned writer counts until it is collected
}

func (z *gzipWriter) writeOldest() {
	c := z.queue.Next()
	if z.err = c.err; z.err == nil {
		_, z.err = z.w.Write(c.packed.Bytes())
	}
	c.plain.Reset()
	c.packed.Reset()
	gzipChunks.Put(c)
}

func (z *gzipWriter) Close() error {
	if z.endParallel != nil {
		defer z.endParallel()
	}
	if errors.Is(z.err, errClosed) {
		return nil
	}
	if z.err == nil {
		z.submit((*flate.Writer).Close)
	}
	for z.err == nil && z.queue.Len() > 0 {
		z.writeOldest()
	}
	if z.err == nil {
		trailer := binary.LittleEndian.AppendUint32(nil, z.crc)
		_, z.err = z.w.Write(binary.LittleEndian.AppendUint32(trailer, z.size))
	}
	if z.err != nil {
		return z.err
	}
	z.err = errClosed
	return nil
}
