package frames

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

var codecs = []Codec{None, Fast, Small, Vector}

func text(n int) []byte {
	var b []byte
	for random := rand.New(rand.NewPCG(1, 2)); len(b) < n; {
		b = fmt.Appendf(b, `{"id":%d,"type":"page_view","price":%d.99}`, random.IntN(1e6), random.IntN(100))
	}
	return b[:n]
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func expanded(encoded []byte, limit int) ([]byte, error) {
	size, err := Size(encoded)
	if err != nil || size > limit {
		return nil, fmt.Errorf("%d bytes: %w", size, err)
	}
	plain := make([]byte, size)
	return plain, Expand(plain, encoded)
}

func TestRoundTrip(t *testing.T) {
	for _, codec := range codecs {
		for _, n := range []int{0, 1, 15, 16, 17, 1000, 70_000, MaxPlainBytes, MaxPlainBytes + 1, 2*MaxPlainBytes + 500} {
			for name, plain := range map[string][]byte{"text": text(n), "noise": noise(n), "zeros": make([]byte, n)} {
				encoded := Append([]byte("kept"), codec, plain)
				encoded, kept := bytes.CutPrefix(encoded, []byte("kept"))
				if got, err := expanded(encoded, n); !kept || err != nil || !bytes.Equal(got, plain) {
					t.Fatalf("%s, %d bytes of %s: got %d bytes, %v", codec, n, name, len(got), err)
				}
				if most := n + headerSize*(n/MaxPlainBytes+1); len(encoded) > most {
					t.Errorf("%s, %d bytes of %s grew to %d", codec, n, name, len(encoded))
				}
				if want := codec != None && name != "noise"; n >= 1000 && Worthwhile(len(encoded), n) != want {
					t.Errorf("%s, %d bytes of %s became %d", codec, n, name, len(encoded))
				}
			}
		}
	}
}

// Stored frames must stay readable when the libraries are upgraded.
func TestStoredFrames(t *testing.T) {
	want := strings.Repeat("ab", 32)
	for codec, stored := range map[Codec]string{
		Fast:  "01400000080000fbd0980700400861627d002c",
		Small: "02400000120000fbd0980728b52ffd00004d000010616201540202272b",
	} {
		encoded, _ := hex.DecodeString(stored)
		if got, err := expanded(encoded, 64); err != nil || string(got) != want || !Uses(encoded, codec) || Uses(encoded, None) {
			t.Errorf("%s: %q, %v; it is now written as %x", codec, got, err, Append(nil, codec, []byte(want)))
		}
	}
}

// repeated is large enough for Vector, and shrinks to very little.
var repeated = bytes.Repeat([]byte("ab"), minVectorBytes/2)

func TestStoredVectorFrame(t *testing.T) {
	encoded, _ := hex.DecodeString("" +
		"030000026401004217c4ab008080880805cc01060004003902271f00000000000000000000000000000000000000000000000000000000000000000000000000" +
		"000000000000000000000000000000000000000802020408101802ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff" +
		"ffffffffffffffffffffffffffffffffffffff3f00029a0404000000000400000400000000000000040000000000000000000000000000000300000000000000" +
		"000000000000000000000000000000000000000000000000000013000830ca030000000000000000000000000000000000000000000000000000000000000000" +
		"00000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000" +
		"00000000000000000000000000000000000000000000000000000000100000100801cc6162616261626162400102d2")
	if got, err := expanded(encoded, len(repeated)); err != nil || !bytes.Equal(got, repeated) || !Contains(encoded, Vector) {
		t.Errorf("%d bytes, %v; it is now written as %x", len(got), err, Append(nil, Vector, repeated))
	}
}

func TestVectorIsOnlyForLargeFrames(t *testing.T) {
	if encoded := Append(nil, Vector, text(minVectorBytes-1)); !Uses(encoded, Fast) {
		t.Error("a small frame does not use the fast codec")
	}
	plain := text(MaxPlainBytes + 1000)
	if encoded := Append(nil, Vector, plain); !Contains(encoded, Vector) || len(encoded) >= len(Append(nil, Fast, plain)) {
		t.Errorf("a large frame has %d bytes", len(encoded))
	}
}

// A released reader is told by the codec number whether it can expand a frame.
func TestFrameMustHaveTheTypeOfItsCodec(t *testing.T) {
	for _, codec := range []Codec{Fast, Vector} {
		encoded := Append(nil, codec, repeated)
		encoded[0] = byte(Fast + Vector - codec)
		if _, err := expanded(encoded, len(repeated)); err == nil {
			t.Errorf("a block of the codec %s was accepted for the other", codec)
		}
	}
}

func TestEncodingsConcatenate(t *testing.T) {
	var encoded, want []byte
	for _, codec := range codecs {
		encoded, want = Append(encoded, codec, text(3000)), append(want, text(3000)...)
	}
	if got, err := expanded(encoded, len(want)); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("got %d bytes, %v", len(got), err)
	}
	if Uses(encoded, Fast) || Uses(encoded, Small) {
		t.Error("frames of two codecs are reported to use one")
	}
}

func TestDamageIsNeverExpandedToOtherBytes(t *testing.T) {
	plain := text(600)
	for _, codec := range codecs {
		encoded := Append(nil, codec, plain)
		for i := range encoded {
			if err := Expand(make([]byte, len(plain)), encoded[:i]); err == nil {
				t.Fatalf("%s: the first %d bytes were accepted", codec, i)
			}
			damaged, got := slices.Clone(encoded), make([]byte, len(plain))
			damaged[i] ^= 1 << (i % 8)
			if err := Expand(got, damaged); err == nil && !bytes.Equal(got, plain) {
				t.Fatalf("%s: damage at byte %d was accepted", codec, i)
			}
		}
	}
}

func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestUnderstatedSizeTakesNoMemory(t *testing.T) {
	for _, codec := range []Codec{Fast, Small} {
		encoded := Append(nil, codec, make([]byte, MaxPlainBytes))
		const claimed = 4000
		putSize(encoded[1:], claimed)
		buffer := bytes.Repeat([]byte{7}, 2*claimed)
		var err error
		if n := allocated(func() { err = Expand(buffer[:claimed], encoded) }); err == nil || n > 64<<10 {
			t.Errorf("%s: allocated %d bytes; error %v", codec, n, err)
		}
		if bytes.Count(buffer[claimed:], []byte{7}) != claimed {
			t.Errorf("%s: wrote beyond the buffer", codec)
		}
	}
}

func TestCodecsAreSharedBetweenBubbles(t *testing.T) {
	for range 2 {
		synctest.Test(t, func(t *testing.T) {
			for _, plain := range [][]byte{text(3000), text(300_000)} {
				if _, err := expanded(Append(nil, Small, plain), len(plain)); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func FuzzExpand(f *testing.F) {
	for _, codec := range codecs {
		f.Add(Append(nil, codec, text(300)))
		f.Add(Append(nil, codec, append(text(3000), repeated...)))
		f.Add(Append(Append(nil, codec, make([]byte, 60_000)), codec, noise(20)))
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		const limit = 2 * minVectorBytes
		var plain []byte
		var err error
		if n := allocated(func() { plain, err = expanded(encoded, limit) }); n > limit+MaxPlainBytes {
			t.Fatalf("allocated %d bytes", n)
		}
		if err != nil {
			return
		}
		for _, codec := range codecs {
			if again, err := expanded(Append(nil, codec, plain), limit); err != nil || !bytes.Equal(again, plain) {
				t.Fatalf("%s: %v", codec, err)
			}
		}
	})
}
