// Package iobuf allocates long-lived buffers for direct I/O.
//
// A direct write hands the device one segment for each physically contiguous piece of its buffer.
// On the Go heap that is one for every 4 KiB, and virtual disks pay for each. These buffers ask
// the kernel for transparent huge pages, so that a write of up to 2 MiB is a single segment.
package iobuf

import "unsafe"

// Align is the alignment of every buffer.
const Align = 4 << 10

// New returns a zeroed buffer of size bytes, and a function that frees it. The buffer may be
// outside the Go heap: call free exactly once, after the last use of any slice of it.
// Memory becomes resident in steps of up to 2 MiB as it is touched.
func New(size int) (buf []byte, free func()) {
	if buf, free := mapHuge(size); buf != nil {
		return buf, free
	}
	return aligned(make([]byte, size+Align), size, Align), func() {}
}

// aligned returns the first size bytes of b that start at a multiple of align, a power of two.
func aligned(b []byte, size, align int) []byte {
	skip := -int(uintptr(unsafe.Pointer(&b[0]))) & (align - 1)
	return b[skip : skip+size : skip+size]
}
