package tier

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// uploadMixed stores an object with a compressed page, followed by a plain page of each size.
func uploadMixed(t *testing.T, sizes ...int) (*tiertest.Store, Ref) {
	t.Helper()
	store := new(tiertest.Store)
	return store, must(Upload(t.Context(), store, "object", func(w *Writer) (err error) {
		w.Compress(frames.Fast)
		records := []stream.Record{{Data: make([]byte, 40<<10)}}
		for _, size := range sizes {
			records = append(records, stream.Record{Data: testenv.Noise("envelope", size)})
		}
		for i := range records {
			b := must(stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: 1}, records[i:i+1])))
			err = errors.Join(err, w.Add(shardID(uint32(i)), b, 0))
		}
		return err
	}))
}

func TestEnvelope(t *testing.T) {
	_, probe := uploadMixed(t, 100_000)
	exact := 100_000 + envelopePartBytes - int(probe.Bytes) // fills one part
	rng := rand.New(rand.NewPCG(1, 1))
	for _, sizes := range [][]int{nil, {exact - 1}, {exact}, {exact + 1}, {exact + int(probe.IndexBytes)}, {70_000, 3 << 20, 900_000, 100}} {
		store, ref := uploadMixed(t, sizes...)
		object, outer := store.Get(ref.Name), ref.Envelope()
		var envelope, enclosed []byte
		for left := outer.Bytes; left > 0; left = outer.Bytes - int64(len(envelope)) {
			envelope = append(envelope, must(ReadEnvelope(t.Context(), store, ref, int64(len(envelope)), 1+rng.Int64N(left+10)))...)
		}
		store.Set(ref.Name, envelope)
		if err := Verify(t.Context(), store, outer); err != nil || int64(len(envelope)) != outer.Bytes {
			t.Fatalf("sizes %v: the envelope has %d of %d bytes: %v", sizes, len(envelope), outer.Bytes, err)
		}
		for len(enclosed) < len(object) {
			at, contiguous := EnvelopeOffset(int64(len(enclosed)))
			enclosed = append(enclosed, envelope[at:at+min(contiguous, 300_000, int64(len(object)-len(enclosed)))]...)
		}
		if !bytes.Equal(enclosed, object) {
			t.Errorf("sizes %v: the envelope does not hold the object", sizes)
		}
	}
}

func TestEnvelopeDoesNotHideCorruption(t *testing.T) {
	store, ref := uploadMixed(t, 200)
	object := store.Get(ref.Name)
	for i := range object {
		flipped := bytes.Clone(object)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, object[:i]} {
			store.Set(ref.Name, damaged)
			if _, err := ReadEnvelope(t.Context(), store, ref, 0, envelopeChunkBytes); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("damage at byte %d of %d: got %v", i, len(damaged), err)
			}
		}
	}
}

// A restore recognizes an envelope by recomputing its index, so the index must never change.
func TestGoldenEnvelopeIndex(t *testing.T) {
	const want = "0000000000001000010000008ab2288c0100000000000000010000000000000000000000000000000000000000000000" +
		"0000000064000000010000008ab2288c0200000000000000020000000000000000000000000000000100000000000000" +
		"ebf2c928480000000200000001000000524e4c54ff6b0831"
	if got := hex.EncodeToString(Ref{Bytes: 1 << 20, IndexBytes: 72, Sum: 0x28c9f2eb}.envelopeIndex().encode()); got != want {
		t.Errorf("got %s", got)
	}
}
