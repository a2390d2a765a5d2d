package packing

import (
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/runnel-io/runnel/internal/lib/packed"
	"github.com/runnel-io/runnel/stream"
)

// encoder is safe for concurrent use, and keeps a state for each processor.
var encoder = sync.OnceValue(func() *zstd.Encoder {
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithZeroFrames(true))
	if err != nil {
		panic(err) // the options are constant
	}
	return enc
})

// Compress compresses data with zstd and adds a marker that Decompress recognizes. It returns data
// unchanged if compression would not make it smaller, unless data itself begins with the marker.
// Data of more than stream.MaxRecordBytes is also returned unchanged, because Decompress rejects it.
func Compress(data []byte) []byte {
	if len(data) <= len(packed.Mark) || len(data) > stream.MaxRecordBytes {
		return data
	}
	out := encoder().EncodeAll(data, append(make([]byte, 0, len(data)), packed.Mark...))
	if len(out) >= len(data) && !packed.Compressed(data) {
		return data
	}
	return out
}

// Decompress reverses Compress. Data without the marker is returned unchanged, even if it is zstd.
func Decompress(data []byte) ([]byte, error) {
	if !packed.Compressed(data) {
		return data, nil
	}
	out, err := packed.Decompress(data)
	if err != nil {
		return nil, stream.Wrap(stream.CodeCorrupt, err, "cannot decompress a record that is marked as compressed")
	}
	return out, nil
}
