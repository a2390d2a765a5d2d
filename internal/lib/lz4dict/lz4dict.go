// Package lz4dict compresses short inputs against a dictionary, in the LZ4 block format.
//
// The LZ4 library decodes such blocks but cannot encode them. Encoders that can, in S2 and Zstandard, clear
// or copy a large table for each input, which costs more than compressing a record of a few hundred bytes.
// This one builds its table once per dictionary and looks for matches only there.
package lz4dict

import (
	"encoding/binary"
	"errors"
	"math/bits"

	"github.com/pierrec/lz4/v4"
)

// The limits keep every offset below 64 KiB, as the format requires.
const (
	MaxDictionaryBytes = 16 << 10
	MaxInputBytes      = 32 << 10
)

const (
	tableBits = 12
	wordBytes = 8

	// These are rules of the format.
	minMatch     = 4
	lastLiterals = 5  // the input's last bytes are literals
	lastMatch    = 12 // no match begins closer to the end
)

// Encoder compresses against one dictionary at a time. It is not safe for concurrent use.
type Encoder struct {
	dictionary []byte
	table      [1 << tableBits]uint16 // from the hash of five bytes to their offset in the dictionary
}

func word(b []byte, at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }

func hash(w uint64) uint64 { return (w << 24) * 0x9e3779b185ebca87 >> (64 - tableBits) }

// Reset selects a dictionary of at most MaxDictionaryBytes. It must not change until the next Reset.
func (e *Encoder) Reset(dictionary []byte) {
	e.dictionary = dictionary
	clear(e.table[:])
	for at := 0; at+wordBytes <= len(dictionary); at++ {
		e.table[hash(word(dictionary, at))] = uint16(at)
	}
}

// Append appends the compressed form of plain, which has at most MaxInputBytes. The result depends only on
// the dictionary and on plain, and may be longer than plain.
func (e *Encoder) Append(dst, plain []byte) []byte {
	dictionary, done := e.dictionary, 0
	for at := 0; at+lastMatch <= len(plain) && len(dictionary) >= wordBytes; {
		w := word(plain, at)
		from := int(e.table[hash(w)])
		if uint32(word(dictionary, from)) != uint32(w) {
			at += 1 + (at-done)>>5 // passes quickly over data that does not match
			continue
		}
		length := commonPrefix(plain[at:len(plain)-lastLiterals], dictionary[from:])
		for at > done && from > 0 && plain[at-1] == dictionary[from-1] {
			at, from, length = at-1, from-1, length+1
		}
		dst = appendLiterals(dst, plain[done:at], byte(min(length-minMatch, 15)))
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(dictionary)-from+at))
		dst = appendLength(dst, length-minMatch)
		at += length
		done = at
	}
	return appendLiterals(dst, plain[done:], 0)
}

func commonPrefix(a, b []byte) int {
	n, end := 0, min(len(a), len(b))
	for ; n+wordBytes <= end; n += wordBytes {
		if differing := word(a, n) ^ word(b, n); differing != 0 {
			return n + bits.TrailingZeros64(differing)/8
		}
	}
	for n < end && a[n] == b[n] {
		n++
	}
	return n
}

// appendLiterals begins a sequence. matchBits are the low four bits of its token.
func appendLiterals(dst, literals []byte, matchBits byte) []byte {
	dst = append(dst, byte(min(len(literals), 15))<<4|matchBits)
	return append(appendLength(dst, len(literals)), literals...)
}

// appendLength appends the part of a length that does not fit in the token.
func appendLength(dst []byte, n int) []byte {
	if n < 15 {
		return dst
	}
	for n -= 15; n >= 255; n -= 255 {
		dst = append(dst, 255)
	}
	return append(dst, byte(n))
}

var errInvalid = errors.New("it is not an LZ4 block of its declared size")

// Expand fills plain, and never writes beyond it. The format has no checksum, so a wrong dictionary can give
// wrong bytes without an error.
func Expand(plain, encoded, dictionary []byte) error {
	if n, err := lz4.UncompressBlockWithDict(encoded, plain[:len(plain):len(plain)], dictionary); err != nil || n != len(plain) {
		return errInvalid
	}
	return nil
}
