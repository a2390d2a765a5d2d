package json11

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"

	vector "github.com/segmentio/asm/base64"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// Base64 is decoded where it lies: a decoded block is never longer than what it
// came from. For each of the four places in a block of four characters there is a
// table from character to the bits it stands for; bad sets a bit that no good
// character has.
const bad = 1 << 31

var base64Tables = makeBase64Tables()

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

func makeBase64Tables() (t [4][256]uint32) {
	for place := range t {
		for c := range t[place] {
			t[place][c] = bad
		}
		for value, c := range []byte(alphabet) {
			t[place][c] = uint32(value) << (18 - 6*place)
		}
	}
	return t
}

// appendBase64 appends b, by vector instructions where the processor has them.
func appendBase64(dst, b []byte) []byte {
	at, n := len(dst), base64.StdEncoding.EncodedLen(len(b))
	dst = slices.Grow(dst, n)[:at+n]
	vector.StdEncoding.Encode(dst[at:], b)
	return dst
}

// blob reads a string that is valid base64 as it stands. Such strings are most of a busy server's
// input, and need no scan for escapes and control characters. Any other string is left unchanged.
func (p *parser) blob() (blob []byte, ok bool) {
	text := p.b[p.i+1:]
	end := bytes.IndexByte(text, '"')
	if end < 0 {
		return nil, false
	}
	if blob, ok = decodeInPlace(text[:end]); ok {
		p.i += end + 2
	}
	return blob, ok
}

// decodeBase64 decodes text in its place. On failure it returns the service's
// message about it.
func decodeBase64(text []byte) (blob []byte, mismatch string) {
	if blob, ok := decodeInPlace(text); ok {
		return blob, ""
	}
	if len(text)%4 != 0 {
		return nil, blobMismatch(text, fmt.Sprintf("Base64 encoded length is expected a multiple of 4 bytes but found: %d", len(text)))
	}
	return nil, blobMismatch(text, base64Fault(text))
}

// decodeInPlace decodes text, or leaves it unchanged if it is not canonical base64 with padding.
func decodeInPlace(text []byte) (blob []byte, ok bool) {
	if len(text)%4 != 0 {
		return nil, false
	}
	n, i := decodeChunks(text)
	n, i = decodeBlocks(text, n, i)
	if i == len(text) {
		return text[:n:n], true
	}
	if i+4 == len(text) {
		if tail := decodeLast(text[n:], text[i:]); tail > 0 {
			n += tail
			return text[:n:n], true
		}
	}
	// The blocks before i were valid, so encoding them again restores the text.
	copy(text, base64.StdEncoding.AppendEncode(nil, text[:n]))
	return nil, false
}

const (
	// minChunk is the length below which the vector routine is no faster than decodeBlocks.
	minChunk = 128
	// maxChunk keeps a chunk and its output in the processor's first cache.
	maxChunk = 4 << 10
)

// chunkBuffers hold the output of one chunk, and room for the vector routine's last store.
var chunkBuffers = sync.Pool{New: func() any { return new([maxChunk]byte) }}

// decodeChunks decodes a prefix of text, whose length is a multiple of four, with vector
// instructions where the processor has them. It returns how many bytes it wrote and read. It stops
// before the last block, which may have padding, and before a chunk with any other character than
// those of the alphabet. The output passes through a buffer, so that such a chunk stays intact.
func decodeChunks(text []byte) (n, i int) {
	if len(text) < minChunk {
		return 0, 0
	}
	out := chunkBuffers.Get().(*[maxChunk]byte)
	for len(text)-i >= minChunk {
		chunk := text[i:min(i+maxChunk, len(text)-4)]
		// The library accepts line breaks and padding. Both make its output shorter.
		got, err := vector.StdEncoding.Decode(out[:], chunk)
		if err != nil || got != len(chunk)/4*3 {
			break
		}
		n += copy(text[n:], out[:got])
		i += len(chunk)
	}
	chunkBuffers.Put(out)
	return n, i
}

// decodeBlocks decodes the blocks from text[i] on into text[n:], until one does not have four
// characters of the alphabet. It returns the new n and i.
func decodeBlocks(text []byte, n, i int) (int, int) {
	t := &base64Tables
	for ; len(text)-i >= 8; i, n = i+8, n+6 {
		b := text[i : i+8 : i+8]
		high := t[0][b[0]] | t[1][b[1]] | t[2][b[2]] | t[3][b[3]]
		low := t[0][b[4]] | t[1][b[5]] | t[2][b[6]] | t[3][b[7]]
		if (high|low)&bad != 0 {
			break
		}
		// Two bytes too many are written, over characters already read.
		binary.BigEndian.PutUint64(text[n:], uint64(high)<<40|uint64(low)<<16)
	}
	for ; len(text)-i >= 4; i, n = i+4, n+3 {
		b := text[i : i+4 : i+4]
		w := t[0][b[0]] | t[1][b[1]] | t[2][b[2]] | t[3][b[3]]
		if w&bad != 0 {
			break
		}
		text[n], text[n+1], text[n+2] = byte(w>>16), byte(w>>8), byte(w)
	}
	return n, i
}

// decodeLast decodes a block with padding; 0 tells that it is not one, or has bits
// set that stand for nothing.
func decodeLast(dst, block []byte) int {
	t := &base64Tables
	if block[3] != '=' {
		return 0
	}
	w := t[0][block[0]] | t[1][block[1]]
	if block[2] == '=' {
		if w&bad != 0 || w&0xffff != 0 {
			return 0
		}
		dst[0] = byte(w >> 16)
		return 1
	}
	w |= t[2][block[2]]
	if w&bad != 0 || w&0xff != 0 {
		return 0
	}
	dst[0], dst[1] = byte(w>>16), byte(w>>8)
	return 2
}

func blobMismatch(text []byte, fault string) string {
	return fmt.Sprintf("'%s' can not be converted to a Blob: %s", shape.Clip(string(text)), fault)
}

// base64Fault says what is wrong with text, a multiple of four long.
func base64Fault(text []byte) string {
	for i, c := range text {
		good := base64Tables[0][c]&bad == 0 || c == '=' && (i+1 == len(text) || text[i+1] == '=')
		if !good {
			r, _ := utf8.DecodeRune(text[i:])
			return fmt.Sprintf("Invalid Base64 character: '%c'", r)
		}
	}
	return "Invalid last non-pad Base64 character dectected" // spelt as the service spells it
}
