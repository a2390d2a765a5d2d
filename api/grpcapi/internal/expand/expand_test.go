package expand

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/core/precompressed"
	"github.com/runnel-io/runnel/internal/lib/frames"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

func message(encoded []byte, sizes ...uint32) []byte {
	m, _ := proto.Marshal(&runnelv1.CompressedRecords{Sizes: sizes, Frames: encoded})
	return m
}

func compressed(codec frames.Codec, size int) []byte {
	return frames.Append(nil, codec, bytes.Repeat([]byte{'x'}, size))
}

// understated is a frame that claims 4,096 bytes and holds 1 MiB.
func understated(codec frames.Codec) []byte {
	frame := compressed(codec, maxBytes)
	copy(frame[1:], []byte{0, 0x10, 0})
	return frame
}

func TestInvalidRecordsAreRejected(t *testing.T) {
	wrongSum := compressed(frames.Fast, 100)
	wrongSum[7]++
	half := message(compressed(frames.Small, maxBytes/2+1), 1, maxBytes/2)
	for name, c := range map[string]struct {
		messages [][]byte
		reserves int
		want     string
	}{
		"one huge record":    {[][]byte{message(nil, 1, 1<<32-1)}, 0, "more than 1048576 bytes"},
		"too much together":  {[][]byte{half, half}, 0, "more than 1048576 bytes"},
		"too many records":   {[][]byte{message(nil, make([]uint32, 1002)...)}, 0, "more than 500 records"},
		"no record":          {[][]byte{{}}, 0, "0 sizes"},
		"half a record":      {[][]byte{message(compressed(frames.Fast, 100), 100)}, 0, "1 sizes"},
		"frames claim more":  {[][]byte{message(compressed(frames.Small, 8*maxBytes), 1, 99)}, 0, "claim 8388608"},
		"truncated":          {[][]byte{half[:len(half)-1]}, 0, "malformed"},
		"fast expands more":  {[][]byte{message(understated(frames.Fast), 1, 4095)}, 4096, "codec fast"},
		"small expands more": {[][]byte{message(understated(frames.Small), 1, 4095)}, 4096, "codec small"},
		"wrong checksum":     {[][]byte{message(wrongSum, 1, 99)}, 100, "checksum"},
		"invalid key":        {[][]byte{message(frames.Append(nil, frames.Fast, []byte{0xff}), 1, 0)}, 1, "UTF-8"},
	} {
		t.Run(name, func(t *testing.T) {
			var b Batch
			defer b.Free()
			put := &wire.PutBatch{Compressed: c.messages}
			reserved := b.Parse(put)
			_, err := b.Expand(t.Context(), put)
			if reserved != c.reserves || reserved == 0 && b.plain != nil {
				t.Errorf("reserved %d bytes, want %d; allocated: %t", reserved, c.reserves, b.plain != nil)
			}
			if err == nil || stream.CodeOf(err) != stream.CodeValidation || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want a validation error with %q", err, c.want)
			}
		})
	}
}

func TestOnlyLargeSingleFramesAreOfferedForStorage(t *testing.T) {
	large := compressed(frames.Fast, minStoredBytes)
	put := &wire.PutBatch{Entries: make([]wire.PutEntry, 1), Compressed: [][]byte{
		message(compressed(frames.Fast, 100), 1, 99),
		message(slices.Concat(large, large), 1, 2*minStoredBytes-1),
		message(large, 1, 0, 1, minStoredBytes-2),
	}}
	var b Batch
	b.Parse(put)
	ctx, err := b.Expand(t.Context(), put)
	hints := precompressed.From(ctx)
	if err != nil || len(put.Entries) != 5 || len(hints) != 1 || precompressed.Find(hints, 3, 2) == nil {
		t.Fatalf("%d entries, %d hints, %v; want 5 entries and a hint for the last two", len(put.Entries), len(hints), err)
	}
}

// FuzzExpand checks that Expand takes only what Parse has announced, and agrees with the protobuf library.
func FuzzExpand(f *testing.F) {
	for _, codec := range []frames.Codec{frames.None, frames.Fast, frames.Small} {
		f.Add(message(compressed(codec, 300), 1, 99, 0, 200))
	}
	f.Add(message(understated(frames.Fast), 1, 4095))
	f.Add(message(understated(frames.Small), 1, 4095))
	f.Add(append([]byte{8, 1, 8, 99}, message(compressed(frames.Fast, 100))...)) // sizes that are not packed
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var b Batch
		defer b.Free()
		put := &wire.PutBatch{Compressed: [][]byte{encoded}}
		reserved := b.Parse(put)
		_, err := b.Expand(t.Context(), put)
		if reserved > maxBytes || b.plain != nil && len(*b.plain) != reserved || len(put.Entries) > stream.MaxPutRecords {
			t.Fatalf("reserved %d bytes for %d records", reserved, len(put.Entries))
		}
		var m runnelv1.CompressedRecords
		if err != nil || proto.Unmarshal(encoded, &m) != nil {
			return
		}
		var sizes []uint32
		var got []byte
		for _, e := range put.Entries {
			sizes = append(sizes, uint32(len(e.PartitionKey)), uint32(len(e.Data)))
			got = append(append(got, e.PartitionKey...), e.Data...)
		}
		want := make([]byte, reserved)
		if err := frames.Expand(want, m.GetFrames()); err != nil || !bytes.Equal(got, want) || !slices.Equal(sizes, m.GetSizes()) {
			t.Fatalf("the records differ from the message: %v", err)
		}
	})
}
