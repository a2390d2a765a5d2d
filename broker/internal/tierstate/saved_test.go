package tierstate

import (
	"bytes"
	"testing"
)

func TestOnlyCompressedObjectsStoreTheirExpandedSize(t *testing.T) {
	for size, saved := range map[int64]int64{0: 0, 100: 200, 300: 0, 400: 0} {
		o := Object{State: Evicted, Bytes: size}
		want := o.encode() // what format version 5 can read
		if saved > 0 {
			want = append([]byte{1, 0x83, 0xac, 2}, want[2:]...)
		}
		o.ExpandedBytes = 300
		if got := o.encode(); !bytes.Equal(got, want) {
			t.Errorf("an object of %d bytes is encoded as %x, want %x", size, got, want)
		}
		if got, err := decodeObject(want); err != nil || got.State != Evicted || got.SavedBytes() != saved {
			t.Errorf("%x is decoded as %+v, %v", want, got, err)
		}
	}
}
