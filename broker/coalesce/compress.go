package coalesce

import (
	"bytes"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

const (
	// minCompressedBlock is the size below which a block stays plain. Small blocks cost the most CPU
	// time for each byte, and shrink the least.
	minCompressedBlock = 2 << 10

	// An entry gets a goroutine for each bytesPerWorker that it has to compress, up to maxWorkers.
	bytesPerWorker = 128 << 10
	maxWorkers     = 4

	// maxPooledBytes keeps the buffers of large records out of the pool.
	maxPooledBytes = 2 * DefaultEntryBytes
)

// compressor is the proposer's state for compressing entries.
type compressor struct {
	chosen  []*block // of the current entry
	buffers []*buffers
	backoff backoff
	halved  bool // the latest entry shrank to less than half
}

// buffers hold the compressed bodies of one worker until the entry is encoded.
type buffers struct {
	records       []stream.Record
	plain, bodies []byte
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

// compress gives each block that shrinks a compressed body and its new size. The blocks must be sorted.
func (c *Coalescer) compress(f *flight, all []block) {
	if c.legacy != nil { // readers of the older layouts estimate positions from sizes
		return
	}
	z, plainBytes := &c.compressor, 0
	for blocks := range streamsOf(all) {
		had, size := len(z.chosen), 0
		for i := range blocks {
			if b := &blocks[i]; b.compressible() {
				z.chosen, size = append(z.chosen, b), size+b.size
			}
		}
		if size > 0 && z.backoff.skips(blocks[0].shard.Stream) {
			z.chosen, size = z.chosen[:had], 0
		}
		plainBytes += size
	}
	if len(z.chosen) == 0 {
		return
	}
	z.run(f, max(1, min(plainBytes/bytesPerWorker, len(z.chosen), maxWorkers, runtime.GOMAXPROCS(0)/2)))
	shrank := false
	for i, b := range z.chosen {
		shrank = shrank || b.body != nil
		if i+1 == len(z.chosen) || z.chosen[i+1].shard.Stream != b.shard.Stream {
			z.backoff.note(b.shard.Stream, shrank)
			shrank = false
		}
	}
	z.chosen = z.chosen[:0]
}

func (b *block) compressible() bool {
	return b.codec != frames.None && b.size >= minCompressedBlock && b.size <= stream.MaxExpandedBlockSize
}

// run compresses the chosen blocks in so many goroutines, the caller's included.
func (z *compressor) run(f *flight, workers int) {
	var next atomic.Int32
	work := func(buf *buffers) {
		for i := next.Add(1) - 1; int(i) < len(z.chosen); i = next.Add(1) - 1 {
			buf.compress(f, z.chosen[i])
		}
	}
	for range workers {
		z.buffers = append(z.buffers, bufferPool.Get().(*buffers))
	}
	var others sync.WaitGroup
	for _, buf := range z.buffers[1:] {
		others.Go(func() { work(buf) })
	}
	work(z.buffers[0])
	others.Wait()
}

// release frees the compressed bodies of the entry.
func (z *compressor) release() {
	for _, buf := range z.buffers {
		if buf.bodies = buf.bodies[:0]; max(cap(buf.plain), cap(buf.bodies)) <= maxPooledBytes {
			bufferPool.Put(buf)
		}
	}
	clear(z.buffers)
	z.buffers = z.buffers[:0]
}

func (buf *buffers) compress(f *flight, b *block) {
	for p := range f.piecesOf(b) {
		buf.records = append(buf.records, p.records...)
	}
	plain := stream.AppendBlockBody(buf.plain[:0], buf.records)
	clear(buf.records)
	buf.plain, buf.records = plain, buf.records[:0]

	begin, tableBytes := len(buf.bodies), b.count*stream.BlockRecordOverhead
	done, at := 0, tableBytes // offsets in plain
	for p := range f.piecesOf(b) {
		end := at + int(p.bytes)
		// The comparison makes sure that the block holds the records, whatever the caller has passed.
		if pre := p.precompressed; pre != nil && frames.Uses(pre.Frames, b.codec) && bytes.Equal(pre.Plain, plain[at:end]) {
			buf.bodies = append(frames.Append(buf.bodies, b.codec, plain[done:at]), pre.Frames...)
			done = end
		}
		at = end
	}
	buf.bodies = frames.Append(buf.bodies, b.codec, plain[done:])

	body := buf.bodies[begin:]
	if !frames.Worthwhile(len(body), len(plain)) {
		buf.bodies = buf.bodies[:begin]
		return
	}
	b.body, b.recordBytes = body, len(plain)-tableBytes
	b.size -= len(plain) - len(body)
}

// backoff remembers the streams whose latest entries did not shrink. After two such entries in a row, a
// stream skips 1, 3, 7 and up to maxSkipped entries between attempts.
type backoff map[stream.StreamID]misses

type misses struct{ count, skip uint8 }

const (
	maxMisses  = 7
	maxSkipped = 1<<(maxMisses-1) - 1

	// maxBackoffStreams bounds the map, from which deleted streams are not removed.
	maxBackoffStreams = 4096
)

func (b backoff) skips(id stream.StreamID) bool {
	m := b[id]
	if m.skip == 0 {
		return false
	}
	m.skip--
	b[id] = m
	return true
}

func (b backoff) note(id stream.StreamID, shrank bool) {
	if shrank {
		delete(b, id)
		return
	}
	if len(b) >= maxBackoffStreams {
		clear(b)
	}
	count := min(b[id].count+1, maxMisses)
	b[id] = misses{count: count, skip: maxSkipped >> (maxMisses - count)}
}
