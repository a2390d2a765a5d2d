package varint

import (
	"bytes"
	"testing"
)

func TestAppendedBytes(t *testing.T) {
	b := AppendSized(AppendSized(Append([]byte{9}, uint64(0), 300), "ab"), []byte(nil))
	if want := []byte{9, 0, 0xac, 2, 2, 'a', 'b', 0}; !bytes.Equal(b, want) {
		t.Errorf("got %x, want %x", b, want)
	}
}
