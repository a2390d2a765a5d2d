package iobuf

import (
	"bytes"
	"testing"
	"unsafe"
)

func TestBuffersAreAlignedZeroedAndWritable(t *testing.T) {
	for _, size := range []int{1, Align, 2 << 20, 2<<20 + 1} {
		buf, free := New(size)
		if len(buf) != size || cap(buf) != size || uintptr(unsafe.Pointer(&buf[0]))%Align != 0 {
			t.Errorf("New(%d) has length %d and capacity %d at %p", size, len(buf), cap(buf), buf)
		}
		if zeros := bytes.Count(buf, []byte{0}); zeros != size {
			t.Errorf("New(%d) has only %d zeros", size, zeros)
		}
		buf[0], buf[size-1] = 1, 1
		free()
	}
}
