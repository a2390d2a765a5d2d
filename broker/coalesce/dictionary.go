package coalesce

import (
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// role is what a small block does in a pack that has a dictionary.
type role uint8

const (
	alone role = iota
	inDictionary
	dependent
)

// minDependents is how many blocks must share a dictionary. Fewer save less than compressing each alone.
const minDependents = 2

// small reports whether a block may be in a dictionary or depend on one. An encrypted block may not: the
// dictionary would have to be plain, and readers decrypt one block at a time.
func (b *block) small() bool {
	return b.codec != frames.None && b.seal == nil && b.size <= packdict.MaxBlockBytes
}

// assignRoles chooses a dictionary among the blocks of one pack, and reports whether it has one. The
// dictionary begins with the first small block and has no gap, which repair relies on.
func assignRoles(pack []block) bool {
	first, count, smallBytes := -1, 0, 0
	for i := range pack {
		if pack[i].small() {
			if count, smallBytes = count+1, smallBytes+pack[i].size; first < 0 {
				first = i
			}
		}
	}
	if count <= minDependents {
		return false
	}
	wanted, size, end := packdict.DictionaryBytes(smallBytes), 0, first
	for size < wanted && count-(end-first) > minDependents && pack[end].small() {
		size += pack[end].size
		pack[end].role = inDictionary
		end++
	}
	for i := end; i < len(pack); i++ {
		if pack[i].small() {
			pack[i].role = dependent
		}
	}
	return true
}

// compressDependents compresses the dependent blocks of one pack. The dictionary includes the headers of its
// blocks, so these must have their positions. The blocks before them must have their final sizes.
func (c *Coalescer) compressDependents(f *flight, pack []block) {
	var buf *buffers
	offset, ready := 0, false
	for i := range pack {
		switch b := &pack[i]; {
		case b.role == inDictionary:
			if buf == nil {
				buf = c.compressor.shared()
			}
			buf.dictionary = c.appendBlock(buf.dictionary, f, b)
		case b.role == dependent:
			if !ready {
				buf.encoder.Reset(buf.dictionary, offset)
				ready = true
			}
			f.fetch(pack[i+1:])
			buf.plain = stream.AppendBlockBody(buf.plain[:0], c.recordsOf(f, b))
			begin := len(buf.bodies)
			buf.bodies = buf.encoder.AppendBody(buf.bodies, buf.plain)
			buf.keep(b, begin)
		case buf == nil:
			offset += b.size
		}
	}
}
