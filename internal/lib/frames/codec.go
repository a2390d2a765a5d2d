package frames

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/minio/minlz"
)

// Codec is a method of compression. Its number is stored in frames.
type Codec uint8

// The codecs.
const (
	None   Codec = iota
	Fast         // a MinLZ block
	Small        // a Zstandard frame
	Vector       // a SIMD block of MinLZ 1.1; it needs format version 7
)

// minVectorBytes is the size below which Append uses Fast in place of Vector, because smaller SIMD blocks
// take several times longer to expand.
const minVectorBytes = 128 << 10

// vectorType marks the size in the header of a SIMD block.
const vectorType = 1 << 24

func (c Codec) String() string {
	switch c {
	case None:
		return "none"
	case Fast:
		return "fast"
	case Small:
		return "small"
	case Vector:
		return "vector"
	}
	return fmt.Sprintf("codec %d", uint8(c))
}

// compress appends the compressed form of plain. If it appends len(plain) bytes or more, they are not to
// be used.
func (c Codec) compress(dst, plain []byte) []byte {
	switch c {
	case Fast, Vector:
		level := minlz.LevelFastest
		if c == Vector {
			level = minlz.LevelSuperFastSIMD
		}
		dst = slices.Grow(dst, minlz.MaxEncodedLen(len(plain)))
		if out, err := minlz.Encode(dst[len(dst):cap(dst)], plain, level); err == nil {
			return dst[:len(dst)+copy(dst[len(dst):cap(dst)], out)]
		}
	case Small:
		if out, err := appendZstd(dst, plain); err == nil {
			return out
		}
	}
	return append(dst, plain...)
}

var errOtherSize = errors.New("it does not have its declared size")

// expand fills plain, whose capacity must equal its length.
func (c Codec) expand(plain, stored []byte) (err error) {
	out := stored
	switch c {
	case Fast, Vector:
		// Decode would allocate whatever size the block claims, and also accept other formats.
		// A MinLZ block begins with a zero, its type and its size.
		size := uint64(len(plain))
		if c == Vector {
			size |= vectorType
		}
		var header [1 + binary.MaxVarintLen32]byte
		if !bytes.HasPrefix(stored, binary.AppendUvarint(header[:1], size)) {
			return errOtherSize
		}
		out, err = minlz.Decode(plain, stored)
	case Small:
		out, err = zstdDecoder.DecodeAll(stored, plain[:0])
	}
	switch {
	case err != nil:
		return err
	case len(out) != len(plain):
		return errOtherSize
	case &out[0] != &plain[0]:
		copy(plain, out)
	}
	return nil
}

// zstdDecoders is how many frames are decoded at once. Each decoder keeps a few hundred KiB.
const zstdDecoders = 8

// zstdDecoder is created at startup, because it has a channel, which would otherwise belong to the first
// synctest bubble that expands a frame. It allocates its buffers on first use.
var zstdDecoder = must(zstd.NewReader(nil,
	zstd.WithDecoderConcurrency(zstdDecoders), zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxMemory(MaxPlainBytes)))

// zstdEncoders are used as streams, in which mode they have no channels and no goroutines.
var zstdEncoders = sync.Pool{New: func() any {
	return must(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(MaxPlainBytes/2), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false)))
}}

func appendZstd(dst, plain []byte) ([]byte, error) {
	encoder := zstdEncoders.Get().(*zstd.Encoder)
	defer zstdEncoders.Put(encoder)
	out := bytes.NewBuffer(dst)
	encoder.ResetContentSize(out, int64(len(plain)))
	_, err := encoder.Write(plain)
	err = errors.Join(err, encoder.Close())
	dst = out.Bytes()
	*out = bytes.Buffer{} // the pooled encoder must not keep dst alive
	return dst, err
}

// must is for constructors that fail only on invalid options.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
