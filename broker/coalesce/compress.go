package coalesce

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

const (
	// minCompressedBlock is the size below which a block without a dictionary stays plain. Small blocks cost the most CPU
	// time for each byte, and shrink the least.
	minCompressedBlock = 2 << 10

	// An entry gets a goroutine for each bytesPerWorker that it has to compress, up to maxWorkers.
	bytesPerWorker = 128 << 10
	maxWorkers     = 4

	// maxPooledBytes keeps the buffers of large records out of the pool.
	maxPooledBytes = 2 * maxBlockBytes
)

// compressor is the proposer's state for compressing entries.
type compressor struct {
	tried   [][]block // the packs of the current entry that may shrink
	chosen  []*block  // their blocks that are compressed alone
	buffers []*buffers
	backoff backoff
	vector  bool // all replicas can expand frames.Vector
	shrinks int  // by what factor the latest entry did, rounded down
}

// buffers hold the compressed bodies of one worker until the entry is encoded.
type buffers struct {
	records       []stream.Record
	plain, bodies []byte
	dictionary    []byte
	encoder       packdict.Encoder
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

// compress gives each block that shrinks a compressed body and its new size. The blocks must be sorted, and
// have their positions.
func (c *Coalescer) compress(f *flight, all []block) {
	if c.legacy != nil { // readers of the older layouts estimate positions from sizes
		return
	}
	z, plainBytes := &c.compressor, 0
	version7 := c.cfg.Version7 != nil && c.cfg.Version7()
	for pack := range streamsOf(all) {
		plainBytes += z.choose(pack, version7)
	}
	if z.vector = version7; len(z.chosen) > 0 {
		z.run(f, max(1, min(plainBytes/bytesPerWorker, len(z.chosen), maxWorkers, runtime.GOMAXPROCS(0)/2)))
	}
	for _, pack := range z.tried {
		c.compressDependents(f, pack)
		z.backoff.note(pack[0].shard.Stream, slices.ContainsFunc(pack, func(b block) bool { return b.body != nil }))
	}
	z.tried, z.chosen = z.tried[:0], z.chosen[:0]
}

// choose decides how the blocks of a pack are compressed, and returns the size of those that are compressed alone.
func (z *compressor) choose(pack []block, dictionaries bool) (size int) {
	had, dependents := len(z.chosen), dictionaries && assignRoles(pack)
	for i := range pack {
		if b := &pack[i]; b.role == alone && b.compressible() {
			z.chosen, size = append(z.chosen, b), size+b.size
		}
	}
	if size == 0 && !dependents || z.backoff.skips(pack[0].shard.Stream) {
		z.chosen = z.chosen[:had]
		return 0
	}
	z.tried = append(z.tried, pack)
	return size
}

func (b *block) compressible() bool {
	return b.codec != frames.None && b.size >= minCompressedBlock && b.size <= stream.MaxExpandedBlockSize
}

// run compresses the chosen blocks in so many goroutines, the caller's included.
func (z *compressor) run(f *flight, workers int) {
	var next atomic.Int32
	work := func(buf *buffers) {
		for i := next.Add(1) - 1; int(i) < len(z.chosen); i = next.Add(1) - 1 {
			buf.compress(f, z.chosen[i], z.vector)
		}
	}
	for range workers {
		z.take()
	}
	var others sync.WaitGroup
	for _, buf := range z.buffers[1:] {
		others.Go(func() { work(buf) })
	}
	work(z.buffers[0])
	others.Wait()
}

// take adds buffers to those of the entry.
func (z *compressor) take() *buffers {
	z.buffers = append(z.buffers, bufferPool.Get().(*buffers))
	return z.buffers[len(z.buffers)-1]
}

// shared returns buffers with an empty dictionary. No worker may be running.
func (z *compressor) shared() *buffers {
	if len(z.buffers) == 0 {
		z.take()
	}
	buf := z.buffers[0]
	buf.dictionary = buf.dictionary[:0]
	return buf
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

func (buf *buffers) compress(f *flight, b *block, vector bool) {
	codec := b.codec
	if codec == frames.Fast && vector {
		codec = frames.Vector
	}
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
			buf.bodies = append(frames.Append(buf.bodies, codec, plain[done:at]), pre.Frames...)
			done = end
		}
		at = end
	}
	buf.bodies = frames.Append(buf.bodies, codec, plain[done:])
	buf.keep(b, begin)
}

// keep gives a block the body that begins at an offset of buf.bodies, if that is enough smaller than buf.plain.
func (buf *buffers) keep(b *block, begin int) {
	body := buf.bodies[begin:]
	if !frames.Worthwhile(len(body), len(buf.plain)) {
		buf.bodies = buf.bodies[:begin]
		return
	}
	b.body, b.recordBytes = body, len(buf.plain)-b.count*stream.BlockRecordOverhead
	b.size -= len(buf.plain) - len(body)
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
