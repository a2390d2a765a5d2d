package packing

import (
	"bytes"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/runnel-io/runnel/stream"
)

// mark is a frame that decoders of zstd skip. It tells what was compressed here from what a
// program has put that happens to be zstd: that is not touched.
var mark = []byte{0x5a, 0x2a, 0x4d, 0x18, 4, 0, 0, 0, 'r', 'n', 'l', '1'}

// codec is shared by all: both ends are safe for that, and keep a state per processor.
var codec = sync.OnceValues(func() (*zstd.Encoder, *zstd.Decoder) {
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithZeroFrames(true))
	if err != nil {
		panic(err) // the options are constant
	}
	dec, err := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(stream.MaxRecordBytes), zstd.WithDecoderConcurrency(0))
	if err != nil {
		panic(err)
	}
	return enc, dec
})

// Compress compresses data with zstd and adds a marker that Decompress recognizes. It returns data
// unchanged if compression would not make it smaller, unless data itself begins with the marker.
// Data of more than stream.MaxRecordBytes is also returned unchanged, because Decompress rejects it.
func Compress(data []byte) []byte {
	if len(data) <= len(mark) || len(data) > stream.MaxRecordBytes {
		return data
	}
	enc, _ := codec()
	out := enc.EncodeAll(data, append(make([]byte, 0, len(data)), mark...))
	if len(out) >= len(data) && !bytes.HasPrefix(data, mark) {
		return data
	}
	return out
}

// Decompress reverses Compress. Data without the marker is returned unchanged, even if it is zstd.
func Decompress(data []byte) ([]byte, error) {
	if len(data) <= len(mark) || !bytes.HasPrefix(data, mark) { // Compress never returns the marker alone
		return data, nil
	}
	_, dec := codec()
	out, err := dec.DecodeAll(data[len(mark):], nil)
	if err != nil {
		return nil, stream.Wrap(stream.CodeCorrupt, err, "cannot decompress a record that is marked as compressed")
	}
	return out, nil
}
