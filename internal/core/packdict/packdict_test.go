package packdict

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/stream"
)

var header = stream.BlockHeader{First: 8, ArrivedMs: 1000, Count: 1, Bytes: 37}

func reading(degrees string) []stream.Record {
	return []stream.Record{{PartitionKey: "k", Data: []byte(`{"site":"north-field","celsius":` + degrees + `}`)}}
}

// pack has three other bytes, and then the dictionary.
var pack = stream.AppendBlock([]byte("xyz"), stream.BlockHeader{First: 7, ArrivedMs: 1000}, reading("101"))

func withBody(t testing.TB, h stream.BlockHeader, body []byte) stream.Block {
	t.Helper()
	b, err := stream.ParseStoredBlock(stream.AppendCompressedBlock(nil, h, body, stream.ShardID{}, nil))
	if err != nil {
		t.Skip(err)
	}
	return b
}

func exampleBody() []byte {
	var e Encoder
	e.Reset(pack[3:], 3)
	return e.AppendBody(nil, stream.AppendBlockBody(nil, reading("202")))
}

// Repair from tiered storage makes stored blocks again, so the encoder's output must not change either.
func TestStoredBody(t *testing.T) {
	const stored = "04034f1c4ca8020f2f0013503a3230327d"
	if got := hex.EncodeToString(exampleBody()); got != stored {
		t.Errorf("the body is now written as %s", got)
	}
	body, _ := hex.DecodeString(stored)
	dependent := withBody(t, header, body)
	plain, err := Resolve(dependent, pack)
	if !Dependent(dependent) || !bytes.Equal(plain.Encoded(), stream.AppendBlock(nil, header, reading("202"))) {
		t.Errorf("got %x, %v", plain.Encoded(), err)
	}
	if again, err := Resolve(plain, nil); err != nil || !bytes.Equal(again.Encoded(), plain.Encoded()) {
		t.Errorf("a plain block became %x, %v", again.Encoded(), err)
	}
	if _, err := dependent.Expand(frames.Expand); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Errorf("without its dictionary: %v", err)
	}
}

func TestDamagedDictionaryNeverGivesOtherRecords(t *testing.T) {
	dependent, failures := withBody(t, header, exampleBody()), 0
	for i := range pack {
		damaged := slices.Clone(pack)
		damaged[i] ^= 1 << (i % 8)
		for _, p := range [][]byte{damaged, pack[:i]} {
			plain, err := Resolve(dependent, p)
			if err == nil && !bytes.Equal(plain.Encoded(), stream.AppendBlock(nil, header, reading("202"))) {
				t.Fatalf("damage at byte %d was accepted", i)
			}
			if err != nil && stream.CodeOf(err) == stream.CodeCorrupt {
				failures++
			}
		}
	}
	if failures <= len(pack) {
		t.Errorf("only %d attempts failed", failures)
	}
}

func FuzzResolve(f *testing.F) {
	f.Add(exampleBody(), pack, uint32(1), uint32(37))
	f.Add([]byte{codec, 0xff, 0xff, 0xff, 0xff, 0x7f, 1, 0, 0, 0, 0}, pack, uint32(1), uint32(1<<20))
	f.Fuzz(func(t *testing.T, body, pack []byte, count, size uint32) {
		b := withBody(t, stream.BlockHeader{First: 1, Count: count, Bytes: uint64(size)}, body)
		plain, err := Resolve(b, pack)
		if err != nil || !Dependent(b) {
			return
		}
		if again, err := stream.ParseBlock(plain.Encoded()); err != nil || again.Header() != b.Header() || len(plain.Encoded()) > MaxBlockBytes {
			t.Fatalf("the result has %d bytes and the header %+v: %v", len(plain.Encoded()), again.Header(), err)
		}
	})
}
