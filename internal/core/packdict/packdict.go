// Package packdict compresses the small blocks of a pack against a dictionary: some plain blocks that come
// earlier in the same pack. The layout is drawn in docs/internals/formats/block.md.
//
// A block of one or two records has little to share with itself, but much with its neighbours. The dictionary
// is ordinary records in the same row, so it needs no lifetime of its own: it is replicated, repaired, backed
// up and removed together with the blocks that depend on it.
//
// Invariant: a dependent block never leaves its pack. Whoever takes blocks out of a pack calls Resolve.
// If one escapes, it fails to expand, because its codec is unknown everywhere else.
package packdict

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/lz4dict"
	"github.com/runnel-io/runnel/stream"
)

const (
	// codec begins the body of a dependent block. It shares its number space with frames.Codec.
	codec = 4

	// MaxBlockBytes is the plain size up to which a block may be in a dictionary or depend on one. Larger
	// blocks shrink as well alone. Repair relies on this value to find a dictionary again.
	MaxBlockBytes = 6 << 10
	// MaxDictionaryBytes limits what a reader must fetch besides its block.
	MaxDictionaryBytes = lz4dict.MaxDictionaryBytes

	sumBytes = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Range is the place of a dictionary in its pack.
type Range struct{ Offset, Size int }

// End returns the offset after the dictionary.
func (r Range) End() int { return r.Offset + r.Size }

// DictionaryBytes returns the size that a dictionary should reach, for small blocks of so many bytes. The
// dictionary stays plain, so its best size grows with the square root. The result leaves room for one more block.
func DictionaryBytes(smallBytes int) int {
	return min(int(14*math.Sqrt(float64(smallBytes))), 8<<10)
}

// Encoder makes the bodies of dependent blocks. It is not safe for concurrent use.
type Encoder struct {
	lz lz4dict.Encoder
	at Range
}

// Reset selects the dictionary, which begins at an offset of its pack. It must not change until the next Reset.
func (e *Encoder) Reset(dictionary []byte, offset int) {
	e.lz.Reset(dictionary)
	e.at = Range{offset, len(dictionary)}
}

// AppendBody appends the compressed form of a plain body. Repair relies on its being deterministic.
func (e *Encoder) AppendBody(dst, plain []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(append(dst, codec), uint64(e.at.Offset)), uint64(e.at.Size))
	return e.lz.Append(binary.LittleEndian.AppendUint32(dst, crc32.Checksum(plain, castagnoli)), plain)
}

// Dependent reports whether a block needs a dictionary.
func Dependent(b stream.Block) bool {
	body := compression.Body(b)
	return len(body) > 0 && body[0] == codec
}

var errMalformed = errors.New("its reference to a dictionary is malformed")

// parse splits the body of a dependent block.
func parse(body []byte) (at Range, sum uint32, encoded []byte, err error) {
	offset, n := binary.Uvarint(body[1:])
	if n <= 0 || offset > math.MaxInt32-MaxDictionaryBytes {
		return at, 0, nil, errMalformed
	}
	rest := body[1+n:]
	size, n := binary.Uvarint(rest)
	if n <= 0 || size == 0 || size > MaxDictionaryBytes || len(rest) < n+sumBytes {
		return at, 0, nil, errMalformed
	}
	return Range{int(offset), int(size)}, binary.LittleEndian.Uint32(rest[n:]), rest[n+sumBytes:], nil
}

// RangeOf returns the place of a dependent block's dictionary. If the reference is malformed, the range is
// empty, and Expand fails.
func RangeOf(b stream.Block) Range {
	at, _, _, _ := parse(compression.Body(b))
	return at
}

// Expand returns the plain form of a dependent block in new memory. The result is verified, so the dictionary
// need not be. Errors have CodeCorrupt.
func Expand(b stream.Block, dictionary []byte) (stream.Block, error) {
	// The result gets a new checksum, which must not hide damage to a block that was kept in memory.
	if _, err := stream.ParseStoredBlock(b.Encoded()); err != nil {
		return stream.Block{}, err
	}
	return ExpandVerified(nil, b, dictionary)
}

// ExpandVerified is Expand into an arena, which may be nil, for a block whose checksum has just been verified.
func ExpandVerified(a *borrow.Arena, b stream.Block, dictionary []byte) (stream.Block, error) {
	if b.ExpandedSize() > MaxBlockBytes {
		return stream.Block{}, stream.Errorf(stream.CodeCorrupt, "block of %d bytes is too large to have a dictionary", b.ExpandedSize())
	}
	return b.ExpandInto(a.Bytes(b.ExpandedSize()), func(plain, body []byte) error {
		at, sum, encoded, err := parse(body)
		if err != nil {
			return err
		}
		if len(dictionary) != at.Size || lz4dict.Expand(plain, encoded, dictionary) != nil || crc32.Checksum(plain, castagnoli) != sum {
			return errors.New("it does not match its dictionary")
		}
		return nil
	})
}

// Resolve returns a block of a pack in a form that does not need the pack. That is b, unless b is dependent.
func Resolve(b stream.Block, pack []byte) (stream.Block, error) {
	if !Dependent(b) {
		return b, nil
	}
	at := RangeOf(b)
	return Expand(b, pack[min(at.Offset, len(pack)):min(at.End(), len(pack))])
}
