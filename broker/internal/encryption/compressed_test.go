package encryption

import (
	"bytes"
	"errors"
	"math"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// These tests cover stream/compressed.go together with the codecs, which package stream must not import.

func TestMain(m *testing.M) {
	testenv.SeedProperties()
	m.Run()
}

func newKey(t *testing.T) (*stream.DataKey, *stream.Seal) {
	key := stream.NewDataKey(3, [stream.DataKeySize]byte{1}, bytes.NewReader(testenv.Noise("salt", 100)))
	seal, err := key.Seal()
	if err != nil {
		t.Fatal(err)
	}
	return key, seal
}

func drawRecord(t *rapid.T) stream.Record {
	return stream.Record{PartitionKey: rapid.String().Draw(t, "key"), Data: rapid.SliceOf(rapid.Byte()).Draw(t, "data")}
}

func compressedBlock(h stream.BlockHeader, records []stream.Record, codec frames.Codec, s *stream.Seal) []byte {
	h.Count = uint32(len(records))
	h.Bytes = uint64(stream.BlockSize(records) - stream.BlockOverhead - len(records)*stream.BlockRecordOverhead)
	return stream.AppendCompressedBlock(nil, h, frames.Append(nil, codec, stream.AppendBlockBody(nil, records)), stream.ShardID{}, s)
}

func TestCompressedBlockExpandsToTheUncompressedOne(t *testing.T) {
	key, seal := newKey(t)
	rapid.Check(t, func(t *rapid.T) {
		must := func(b stream.Block, err error) stream.Block {
			if err != nil {
				t.Fatal(err)
			}
			return b
		}
		h := stream.BlockHeader{First: 7, ArrivedMs: 1000}
		records := slices.Repeat(rapid.SliceOfN(rapid.Custom(drawRecord), 1, 4).Draw(t, "records"), 5)
		codec := rapid.SampledFrom([]frames.Codec{frames.Fast, frames.Small}).Draw(t, "codec")
		want := must(stream.ParseBlock(stream.AppendBlock(nil, h, records)))
		stored := must(stream.ParseStoredBlock(compressedBlock(h, records, codec, nil)))
		if rapid.Bool().Draw(t, "encrypted") {
			want = must(key.Open(must(stream.ParseStoredBlock(stream.AppendSealedBlock(nil, h, records, stream.ShardID{}, seal))), stream.ShardID{}))
			stored = must(stream.ParseStoredBlock(compressedBlock(h, records, codec, seal)))
			_, expandErr := stored.Expand(frames.Expand)
			if _, err := stream.ParseCompressedBlock(stored.Encoded()); err == nil || expandErr == nil {
				t.Fatalf("a sealed block is accepted: %v, %v", err, expandErr)
			}
			stored = must(key.Open(stored, stream.ShardID{}))
		}
		must(stream.ParseCompressedBlock(stored.Encoded()))
		if _, err := stream.ParseBlock(stored.Encoded()); err == nil {
			t.Fatal("ParseBlock returned a block that yields no records")
		}
		if !stored.Compressed() || stored.Header() != want.Header() || stored.ExpandedSize() != len(want.Encoded()) {
			t.Fatalf("the stored block has the header %+v and expands to %d bytes", stored.Header(), stored.ExpandedSize())
		}
		if got := must(stored.Expand(frames.Expand)); !bytes.Equal(got.Encoded(), want.Encoded()) || got.KeyNumber() != want.KeyNumber() {
			t.Fatalf("expanded to %x with key %d, want %x", got.Encoded(), got.KeyNumber(), want.Encoded())
		}
	})
}

func TestCompressedBlockClaimsAreLimited(t *testing.T) {
	const most = stream.MaxExpandedBlockSize - stream.BlockOverhead - stream.BlockRecordOverhead
	_, seal := newKey(t)
	for h, valid := range map[stream.BlockHeader]bool{
		{Count: 1, Bytes: stream.MaxRecordBytes}: true,
		{Count: 1, Bytes: most}:                  true,
		{Count: 1, Bytes: most + 1}:              false,
		{Count: 2, Bytes: most}:                  false,
		{Count: 0, Bytes: 1}:                     false,
		{Count: math.MaxUint32}:                  false,
		{Count: 1, Bytes: math.MaxUint64}:        false, // the sum overflows
	} {
		h.First = 1
		for _, s := range []*stream.Seal{nil, seal} {
			if _, err := stream.ParseStoredBlock(stream.AppendCompressedBlock(nil, h, []byte{0}, stream.ShardID{}, s)); valid != (err == nil) {
				t.Errorf("%+v with key %d: %v", h, s.KeyNumber(), err)
			}
		}
	}
}

func TestExpandDoesNotHideCorruptionInMemory(t *testing.T) {
	encoded := compressedBlock(stream.BlockHeader{First: 1}, []stream.Record{{Data: make([]byte, 3000)}}, frames.Fast, nil)
	block, err := stream.ParseStoredBlock(encoded)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(encoded) {
		encoded[bit/8] ^= 1 << (bit % 8)
		expanded, err := block.Expand(frames.Expand)
		if _, readerErr := stream.ParseBlock(expanded.Encoded()); errors.Join(err, readerErr) == nil {
			t.Errorf("bit %d was flipped, and the result has a valid checksum", bit)
		}
		encoded[bit/8] ^= 1 << (bit % 8)
	}
}

// FuzzCompressedBlock checks that a block takes no more memory than it claims, whatever its body expands
// to, and none if it claims more than the limit.
func FuzzCompressedBlock(f *testing.F) {
	const codecBytes = 1 << 20 // the buffers that a decoder allocates on first use
	for _, codec := range []frames.Codec{frames.Fast, frames.Small} {
		for _, size := range []uint64{3000, 2 * stream.MaxExpandedBlockSize} {
			body := frames.Append(nil, codec, stream.AppendBlockBody(nil, []stream.Record{{Data: make([]byte, size)}}))
			for _, claim := range []uint64{size, size - 1, size + 1, 10, frames.MaxPlainBytes} {
				f.Add(uint32(1), claim, body)
			}
			f.Add(uint32(2), size-stream.BlockRecordOverhead, body)
		}
	}
	f.Fuzz(func(t *testing.T, count uint32, size uint64, body []byte) {
		encoded := stream.AppendCompressedBlock(nil, stream.BlockHeader{First: 1, Count: count, Bytes: size}, body, stream.ShardID{}, nil)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		block, err := stream.ParseCompressedBlock(encoded)
		claimed := block.ExpandedSize()
		if claimed > stream.MaxExpandedBlockSize {
			t.Fatalf("a claim of %d bytes was accepted", claimed)
		}
		if err == nil {
			block, err = block.Expand(frames.Expand)
		}
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > uint64(claimed)+codecBytes {
			t.Fatalf("%d bytes were allocated for an accepted claim of %d", took, claimed)
		}
		if err != nil {
			if stream.CodeOf(err) != stream.CodeCorrupt {
				t.Fatal(err)
			}
			return
		}
		var records []stream.Record
		for _, r := range block.All() {
			records = append(records, r)
		}
		if len(block.Encoded()) != claimed || !bytes.Equal(block.Encoded(), stream.AppendBlock(nil, block.Header(), records)) {
			t.Fatalf("the block claims %d records of %d bytes, but has others", count, size)
		}
	})
}
