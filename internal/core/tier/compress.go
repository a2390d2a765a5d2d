package tier

import (
	"hash/crc32"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

const (
	// sharedPageBytes is the size that a page of several chunks does not exceed. A shard of a wide stream
	// may have one record in an object, which shrinks only together with those of other shards. The price
	// is that its reader downloads, expands and holds the whole page.
	sharedPageBytes = 32 << 10

	// A block that was compressed from fewer than poorBlockBytes still has much in common with its neighbours.
	poorBlockBytes = 8 << 10

	// maxSkippedPages is the longest pause between attempts to compress data that does not shrink.
	maxSkippedPages = 15
)

// compressor is the part of a Writer that collects chunks into pages.
type compressor struct {
	codec frames.Codec

	pending []byte // the chunks that have not been written; the last one may still grow
	// promising has, for each pending chunk, the size of its blocks that may shrink.
	promising []int
	encoded   []byte

	skip, nextSkip int // pages to leave alone now, and after the next one that does not shrink
}

// Compress selects the codec for the object's pages, and must precede the first Add. Blocks keep their
// bytes inside a page, because repair puts them back into packs. Only a cluster of format version 6 may
// select a codec other than the default, frames.None.
func (w *Writer) Compress(codec frames.Codec) { w.codec = codec }

func mayShrink(b stream.Block) bool {
	return !b.Sealed() && (!b.Compressed() || b.ExpandedSize() < poorBlockBytes)
}

// store writes or buffers a block that has just been added to the last chunk of the index.
func (w *Writer) store(b stream.Block) {
	size, current := lengthBytes+len(b.Encoded()), len(w.index.chunks)-1
	le.PutUint32(w.length[:], uint32(len(b.Encoded())))
	if len(w.pending)+size > sharedPageBytes {
		w.flush(current)
	}
	// A block above chunkBytes is all of its chunk, so nothing is pending before it.
	if w.codec == frames.None || size > MaxPageBytes || size > chunkBytes && !mayShrink(b) {
		w.write(w.length[:])
		w.write(b.Encoded())
		w.flushed = current + 1
		return
	}
	w.pending = append(append(w.pending, w.length[:]...), b.Encoded()...)
	if w.flushed+len(w.promising) == current {
		w.promising = append(w.promising, 0)
	}
	if mayShrink(b) {
		w.promising[current-w.flushed] += size
	}
}

// flush writes the pending chunks before chunk to, as one compressed page if they shrink.
func (w *Writer) flush(to int) {
	from := w.flushed
	if to <= from {
		return
	}
	plain, promising := w.pending[:w.index.chunks[to-1].end()-w.index.chunks[from].offset], 0
	for _, bytes := range w.promising[:to-from] {
		promising += bytes
	}
	if frames.Worthwhile(len(plain)-promising, len(plain)) && w.shrink(plain) {
		w.index.compressed = append(w.index.compressed, page{
			from: from, to: to, offset: w.written,
			bytes: uint32(len(plain)), storedBytes: uint32(len(w.encoded)), sum: crc32.Checksum(w.encoded, castagnoli),
		})
		w.write(w.encoded)
	} else {
		w.write(plain)
	}
	w.pending = append(w.pending[:0], w.pending[len(plain):]...)
	w.promising = append(w.promising[:0], w.promising[to-from:]...)
	w.flushed = to
}

// shrink reports whether it has left a worthwhile encoding of plain in c.encoded. After two failures in
// a row, it skips 1, 3, 7 and then maxSkippedPages pages between attempts.
func (c *compressor) shrink(plain []byte) bool {
	if c.skip > 0 {
		c.skip--
		return false
	}
	c.encoded = frames.Append(c.encoded[:0], c.codec, plain)
	if !frames.Worthwhile(len(c.encoded), len(plain)) {
		c.skip, c.nextSkip = c.nextSkip, min(2*c.nextSkip+1, maxSkippedPages)
		return false
	}
	c.nextSkip = 0
	return true
}
