package checksum

import (
	"encoding/hex"
	"math/rand/v2"
	"testing"
)

func sum(algorithm string, data []byte) Part {
	h := New(algorithm)
	h.Write(data)
	return Part{Value(h), int64(len(data))}
}

func TestCRCs(t *testing.T) {
	data := make([]byte, 100_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for algorithm, check := range map[string]string{"CRC32": "cbf43926", "CRC32C": "e3069283", "CRC64NVME": "ae8b14860a799888"} {
		if got := hex.EncodeToString(sum(algorithm, []byte("123456789")).bytes()); got != check {
			t.Errorf("%s has the check value %s, want %s", algorithm, got, check)
		}
		for _, cut := range []int{1, 2, 4097, len(data)} {
			parts := []Part{sum(algorithm, data[:1]), sum(algorithm, data[1:cut]), sum(algorithm, data[cut:])}
			if got, want := Combine(algorithm, parts), sum(algorithm, data).Value; got != want {
				t.Errorf("%s, cut at %d: %s, want %s", algorithm, cut, got, want)
			}
		}
	}
}

func TestComposite(t *testing.T) {
	part := sum("CRC32", []byte("123456789"))
	want := sum("CRC32", []byte("\xcb\xf4\x39\x26\xcb\xf4\x39\x26")).Value + "-2"
	if got := Composite("CRC32", []Part{part, part}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
