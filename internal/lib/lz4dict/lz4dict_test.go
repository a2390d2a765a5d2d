package lz4dict

import (
	"bytes"
	"fmt"
	"testing"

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
