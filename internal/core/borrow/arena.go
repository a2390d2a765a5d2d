// Package borrow lends memory for records that are used once, so that readers allocate nothing per record.
//
// A reader that keeps borrowed memory is wrong, but may not notice, because the memory is reused only
// later. In test binaries, and in any process with RUNNEL_OVERWRITE_BORROWED=1, memory is therefore
// overwritten as soon as it is returned.
package borrow

import (
	"os"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

// OverwriteVariable is the environment variable that turns on overwriting outside of test binaries.
const OverwriteVariable = "RUNNEL_OVERWRITE_BORROWED"

var overwrites = testing.Testing() || os.Getenv(OverwriteVariable) == "1"

// An arena's chunks double from leastChunk to mostChunk, so that it holds at most about twice what it has lent.
const leastChunk, mostChunk = 4 << 10, 256 << 10

// Arena lends memory until Release. The zero value is ready to use. A nil Arena allocates memory that may
// be kept. An Arena that is never released leaves its memory to the garbage collector. It is not safe for
// concurrent use.
type Arena struct {
	chunks []*[]byte
	free   []byte // the rest of a chunk
	held   int
	shared []func() // see Share
}

// Bytes returns n bytes with arbitrary contents.
func (a *Arena) Bytes(n int) []byte {
	if a == nil {
		return bufpool.Uncleared(n)
	}
	if n > len(a.free) {
		chunk := bufpool.Pool{}.Get(max(n, min(max(a.held, leastChunk), mostChunk)))
		a.chunks, a.held = append(a.chunks, chunk), a.held+cap(*chunk)
		if rest := (*chunk)[n:cap(*chunk)]; len(rest) > len(a.free) {
			a.free = rest
		}
		return (*chunk)[:n:n]
	}
	b := a.free[:n:n]
	a.free = a.free[n:]
	return b
}

// Share makes the arena hold so many bytes that belong to someone else. Release then calls done.
func (a *Arena) Share(bytes int, done func()) {
	a.shared, a.held = append(a.shared, done), a.held+bytes
}

// Held returns how much memory the arena holds.
func (a *Arena) Held() int {
	if a == nil {
		return 0
	}
	return a.held
}

// Release takes back all that the arena has lent. The arena may then be used again.
func (a *Arena) Release() {
	if a == nil {
		return
	}
	for _, chunk := range a.chunks {
		Return(chunk)
	}
	for _, done := range a.shared {
		done()
	}
	clear(a.chunks)
	*a = Arena{chunks: a.chunks[:0]}
}

// Expand is stream.Block.Expand into the arena's memory. A block that is not compressed is returned as it is.
func (a *Arena) Expand(b stream.Block) (stream.Block, error) {
	if !b.Compressed() {
		return b, nil
	}
	// The result gets a new checksum, which must not hide damage to a block that was kept in memory.
	if _, err := stream.ParseCompressedBlock(b.Encoded()); err != nil {
		return stream.Block{}, err
	}
	return b.ExpandInto(a.Bytes(b.ExpandedSize()), frames.Expand)
}

// Return gives back a buffer from bufpool that was lent to a reader.
func Return(buffer *[]byte) {
	if overwrites {
		b := (*buffer)[:cap(*buffer)]
		for n := copy(b, "returned "); n < len(b); {
			n += copy(b[n:], b[:n])
		}
	}
	bufpool.Pool{}.Put(buffer)
}
