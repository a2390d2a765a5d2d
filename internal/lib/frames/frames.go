// Package frames compresses bytes as a sequence of independent, checksummed frames. The layout is
// drawn in docs/internals/formats/block.md.
//
// Two encodings can be concatenated, and the result expands to the concatenation of their contents.
// Every frame states its plain size, so a reader can reject input before it allocates:
//
//	size, err := frames.Size(encoded)
//	if err != nil || size > limit { ... }
//	plain := make([]byte, size)
//	err = frames.Expand(plain, encoded)
//
// All functions are safe for concurrent use.
package frames

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// MaxPlainBytes is the most that one frame expands to. It bounds the memory of the codecs.
const MaxPlainBytes = 1 << 20

// headerSize covers the codec, the plain and stored sizes of 3 bytes each, and the checksum.
const headerSize = 11

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errTruncated = errors.New("a compressed frame is truncated")

// Append appends plain to dst as frames. A frame that the codec does not shrink is stored as it is.
// The result is the same for the same input and the same version of the codec's library.
func Append(dst []byte, codec Codec, plain []byte) []byte {
	for part := range slices.Chunk(plain, MaxPlainBytes) {
		begin := len(dst)
		body := begin + headerSize
		dst = append(dst, make([]byte, headerSize)...)
		used := codec
		if used == Vector && len(part) < minVectorBytes {
			used = Fast
		}
		if dst = used.compress(dst, part); len(dst)-body >= len(part) {
			dst, used = append(dst[:body], part...), None
		}
		dst[begin] = byte(used)
		putSize(dst[begin+1:], len(part))
		putSize(dst[begin+4:], len(dst)-body)
		binary.LittleEndian.PutUint32(dst[begin+7:], crc32.Checksum(part, castagnoli))
	}
	return dst
}

// Worthwhile reports whether compression has saved enough, an eighth, to pay for expanding.
func Worthwhile(encodedBytes, plainBytes int) bool { return encodedBytes <= plainBytes-plainBytes/8 }

// Size checks the frames' headers and returns the size that they claim to expand to. It allocates only
// on failure.
func Size(encoded []byte) (int, error) {
	size := 0
	for len(encoded) > 0 {
		f, rest, err := next(encoded)
		if err != nil {
			return 0, err
		}
		if size > math.MaxInt32-f.plainBytes {
			return 0, errors.New("compressed frames expand to 2 GiB or more")
		}
		size, encoded = size+f.plainBytes, rest
	}
	return size, nil
}

// Uses reports whether encoded is well-formed, and each of its frames is plain or uses the codec.
func Uses(encoded []byte, codec Codec) bool {
	for len(encoded) > 0 {
		f, rest, err := next(encoded)
		if err != nil || f.codec != codec && f.codec != None {
			return false
		}
		encoded = rest
	}
	return true
}

// Contains reports whether a frame uses the codec. It ignores what follows a malformed frame.
func Contains(encoded []byte, codec Codec) bool {
	for len(encoded) > 0 {
		f, rest, err := next(encoded)
		if err != nil || f.codec == codec {
			return err == nil
		}
		encoded = rest
	}
	return false
}

// Single reports whether encoded is exactly one frame.
func Single(encoded []byte) bool {
	_, rest, err := next(encoded)
	return err == nil && len(rest) == 0
}

// Expand fills dst with the contents of the frames, and verifies their checksums. It fails unless they
// have exactly len(dst) bytes, and never writes beyond that.
func Expand(dst, encoded []byte) error {
	for len(encoded) > 0 {
		f, rest, err := next(encoded)
		if err != nil {
			return err
		}
		if f.plainBytes > len(dst) {
			return errors.New("compressed frames expand to more than their declared size")
		}
		plain := dst[:f.plainBytes:f.plainBytes]
		if err := f.codec.expand(plain, f.stored); err != nil {
			return fmt.Errorf("expand a frame of the codec %s: %w", f.codec, err)
		}
		if crc32.Checksum(plain, castagnoli) != f.sum {
			return errors.New("an expanded frame has a wrong checksum")
		}
		dst, encoded = dst[f.plainBytes:], rest
	}
	if len(dst) > 0 {
		return errors.New("compressed frames expand to less than their declared size")
	}
	return nil
}

type frame struct {
	codec      Codec
	plainBytes int
	sum        uint32
	stored     []byte
}

// next parses the first frame.
func next(b []byte) (f frame, rest []byte, err error) {
	if len(b) < headerSize {
		return f, nil, errTruncated
	}
	f = frame{codec: Codec(b[0]), plainBytes: size(b[1:]), sum: binary.LittleEndian.Uint32(b[7:])}
	storedBytes := size(b[4:])
	switch {
	case f.codec > Vector:
		return f, nil, fmt.Errorf("a compressed frame has the unknown codec %d", b[0])
	case f.plainBytes == 0 || f.plainBytes > MaxPlainBytes:
		return f, nil, fmt.Errorf("a compressed frame claims %d bytes; it must have 1 to %d", f.plainBytes, MaxPlainBytes)
	case storedBytes > f.plainBytes || (storedBytes == f.plainBytes) != (f.codec == None):
		return f, nil, fmt.Errorf("a frame of the codec %s cannot store %d bytes in %d", f.codec, f.plainBytes, storedBytes)
	case storedBytes > len(b)-headerSize:
		return f, nil, errTruncated
	}
	f.stored = b[headerSize : headerSize+storedBytes]
	return f, b[headerSize+storedBytes:], nil
}

func putSize(b []byte, n int) { b[0], b[1], b[2] = byte(n), byte(n>>8), byte(n>>16) }

func size(b []byte) int { return int(b[0]) | int(b[1])<<8 | int(b[2])<<16 }
