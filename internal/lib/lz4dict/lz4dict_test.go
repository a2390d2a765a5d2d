package lz4dict

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/pierrec/lz4/v4"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func event(n int) []byte {
	return fmt.Appendf(nil, `{"id":"%x","type":"page_view","context":{"locale":"en-GB","device":"desktop"},"load_ms":%d}`, testenv.Noise(fmt.Sprint(n), 6), n*7919%3000)
}

// roundTrip returns the compressed size.
func roundTrip(t *testing.T, dictionary, plain []byte) int {
	t.Helper()
	var e Encoder
	e.Reset(bytes.Repeat([]byte("an earlier and longer dictionary"), 400))
	e.Reset(dictionary)
	encoded, kept := bytes.CutPrefix(e.Append([]byte("kept"), plain), []byte("kept"))
	got := make([]byte, len(plain))
	if err := Expand(got, encoded, dictionary); err != nil || !kept || !bytes.Equal(got, plain) {
		t.Fatalf("%d bytes with a dictionary of %d: %v", len(plain), len(dictionary), err)
	}
	if n, err := lz4.UncompressBlockWithDict(encoded, got, dictionary); len(plain) > 0 && (err != nil || !bytes.Equal(got[:n], plain)) {
		t.Fatalf("the LZ4 library cannot expand %d bytes with a dictionary of %d: %v", len(plain), len(dictionary), err)
	}
	return len(encoded)
}

func TestSimilarInputShrinks(t *testing.T) {
	if plain := event(2); roundTrip(t, event(1), plain) > len(plain)/2 {
		t.Error("an event has not shrunk to half")
	}
}

func TestEveryLengthOfMatchAndLiteral(t *testing.T) {
	dictionary := testenv.Noise("dictionary", MaxDictionaryBytes)
	for n := range 600 {
		other := testenv.Noise("other", n)
		roundTrip(t, dictionary, bytes.Join([][]byte{dictionary[:n], other, dictionary[len(dictionary)-n:]}, nil))
		roundTrip(t, dictionary[:n], append(other, dictionary[:30]...))
	}
	// The greatest offset: from the end of the longest input to the start of the longest dictionary.
	roundTrip(t, dictionary, append(make([]byte, MaxInputBytes-200), dictionary[:200]...))
}

func FuzzRoundTrip(f *testing.F) {
	f.Add(event(1), event(2))
	f.Add([]byte("short"), make([]byte, 300))
	f.Add(make([]byte, 40), make([]byte, 300))
	f.Fuzz(func(t *testing.T, dictionary, plain []byte) {
		if len(plain) > 0 {
			roundTrip(t, dictionary[:min(len(dictionary), MaxDictionaryBytes)], plain[:min(len(plain), MaxInputBytes)])
		}
	})
}

// FuzzExpand checks that whatever Expand accepts means the same to the LZ4 library.
func FuzzExpand(f *testing.F) {
	var e Encoder
	e.Reset(event(1))
	f.Add(event(1), e.Append(nil, event(2)), uint16(len(event(2))))
	f.Add([]byte("abc"), []byte{0x1f, 'x', 2, 0, 1, 0x50, '1', '2', '3', '4', '5'}, uint16(26)) // a match that overlaps itself
	f.Add([]byte("abc"), []byte{0x04, 2, 0, 0x50, '1', '2', '3', '4', '5'}, uint16(13))         // one that leaves the dictionary
	f.Add([]byte("abc"), []byte{0xf0, 255, 255}, uint16(600))
	f.Fuzz(func(t *testing.T, dictionary, encoded []byte, size uint16) {
		memory, want := make([]byte, int(size)+stride), make([]byte, size)
		err := Expand(memory[:size], encoded, dictionary)
		if !bytes.Equal(memory[size:], make([]byte, stride)) {
			t.Fatal("Expand has written beyond its buffer")
		}
		if err != nil || size == 0 {
			return
		}
		if n, err := lz4.UncompressBlockWithDict(encoded, want, dictionary); err != nil || !bytes.Equal(want[:n], memory[:size]) {
			t.Fatalf("Expand gives %q, and the library %q, %v", memory[:size], want[:n], err)
		}
	})
}
