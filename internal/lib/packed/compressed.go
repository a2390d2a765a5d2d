package packed

import (
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Mark is a frame that zstd decoders skip. It distinguishes what a producer has compressed from a
// program's own zstd data, which is left as it is.
const Mark = "\x5a\x2a\x4d\x18\x04\x00\x00\x00rnl1"

// MaxDataBytes is the most that Decompress returns: the size of the largest record.
const MaxDataBytes = 10 << 20

// decoder is safe for concurrent use, and keeps a state for each processor.
var decoder = sync.OnceValue(func() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(MaxDataBytes), zstd.WithDecoderConcurrency(0))
	if err != nil {
		panic(err) // the options are constant
	}
	return d
})

// Compressed reports whether data is marked as compressed. A producer never writes the mark alone.
func Compressed(data []byte) bool { return len(data) > len(Mark) && string(data[:len(Mark)]) == Mark }

// Decompress expands data for which Compressed is true.
func Decompress(data []byte) ([]byte, error) { return decoder().DecodeAll(data[len(Mark):], nil) }

// Blocks counts the zstd blocks of data for which Compressed is true, up to the first invalid frame.
func Blocks(data []byte) (n int) {
	skip := func(bytes uint32) { data = data[min(uint64(bytes), uint64(len(data))):] }
	for {
		var h zstd.Header
		if h.Decode(data) != nil {
			return n
		}
		skip(uint32(h.HeaderSize))
		skip(h.SkippableSize)
		for last := h.Skippable; !last && len(data) >= 3; n++ {
			header := uint32(data[0]) | uint32(data[1])<<8 | uint32(data[2])<<16
			size := header >> 3
			if last = header&1 == 1; header>>1&3 == 1 { // a run of one byte
				size = 1
			}
			skip(3 + size)
		}
		if h.HasCheckSum {
			skip(4)
		}
	}
}
