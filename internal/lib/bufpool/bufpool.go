// Package bufpool lends byte slices without clearing them.
//
// gRPC's own pools clear the whole capacity of a buffer for each use, and have no size between 32 KiB and
// 1 MiB. A borrower from this pool must write every byte that it reads or sends, because a buffer still
// holds the data of its previous user.
package bufpool

import (
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// sizes are close enough that a large buffer holds little more memory than its borrower accounts for.
var sizes = [...]int{
	256, 4 << 10, 8 << 10, 16 << 10, 32 << 10, 64 << 10, 96 << 10, 128 << 10, 192 << 10, 256 << 10, 384 << 10, 512 << 10, 640 << 10, 768 << 10, 1 << 20,
}

// pools has one pool for each size, and a last one for all larger buffers.
var pools [len(sizes) + 1]sync.Pool

// Pool implements gRPC's mem.BufferPool. All values share their buffers. It is safe for concurrent use.
type Pool struct{}

// Get returns a buffer of the given length, with arbitrary contents.
func (Pool) Get(length int) *[]byte {
	class, _ := slices.BinarySearch(sizes[:], length)
	capacity := length
	if class < len(sizes) {
		capacity = sizes[class]
	}
	if b, ok := pools[class].Get().(*[]byte); ok && cap(*b) >= capacity && cap(*b) < 2*capacity {
		*b = (*b)[:length]
		return b
	}
	b := make([]byte, length, capacity)
	return &b
}

// Capacity returns the capacity of a new buffer of the given length.
func Capacity(length int) int {
	if class, _ := slices.BinarySearch(sizes[:], length); class < len(sizes) {
		return sizes[class]
	}
	return length
}

// Put takes back a buffer that is not in use any more.
func (Pool) Put(b *[]byte) {
	if class, exact := slices.BinarySearch(sizes[:], cap(*b)); exact || class == len(sizes) {
		pools[class].Put(b)
	}
}

// Uncleared allocates a buffer with arbitrary contents, which belongs to no pool.
func Uncleared(length int) []byte {
	if length < 1<<10 {
		return make([]byte, length)
	}
	// A Builder is the standard library's way to get memory that is not cleared. Its string is dropped here.
	var b strings.Builder
	b.Grow(length)
	b.WriteByte(0)
	return unsafe.Slice(unsafe.StringData(b.String()), b.Cap())[:length:length]
}
