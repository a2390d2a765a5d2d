// Package varint encodes and decodes the binary formats of the state machines: sequences of unsigned
// varints, single bytes and length-prefixed strings, as drawn in docs/internals/formats.
package varint

import (
	"encoding/binary"
	"math"
)

// Reader takes fields from the front of a buffer. The first error is sticky: every later
// read returns a zero value, so a decoder reads all its fields and checks Failed once.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a Reader of b, which it does not copy.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Len returns the number of unread bytes, which is 0 after a failure.
func (r *Reader) Len() int { return len(r.rest) }

// Failed reports whether a field was truncated, out of range or rejected by Require.
func (r *Reader) Failed() bool { return r.failed }

// Require fails the Reader unless ok is true, and returns ok.
func (r *Reader) Require(ok bool) bool {
	if !ok {
		r.rest, r.failed = nil, true
	}
	return ok
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if !r.Require(len(r.rest) > 0) {
		return 0
	}
	v := r.rest[0]
	r.rest = r.rest[1:]
	return v
}

// Uint64 reads an unsigned varint.
func (r *Reader) Uint64() uint64 { return r.AtMost(math.MaxUint64) }

// Uint32 reads an unsigned varint that must fit in 32 bits.
func (r *Reader) Uint32() uint32 { return uint32(r.AtMost(math.MaxUint32)) }

// Int64 reads an unsigned varint that must fit in an int64. The result is never negative.
func (r *Reader) Int64() int64 { return int64(r.AtMost(math.MaxInt64)) }

// AtMost reads an unsigned varint that must not exceed limit.
func (r *Reader) AtMost(limit uint64) uint64 {
	v, n := binary.Uvarint(r.rest)
	if !r.Require(n > 0 && v <= limit) {
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

// Count reads the length of a list whose elements take at least minBytes each. It fails if
// they cannot fit in the unread bytes, so a corrupt length cannot cause a large allocation.
func (r *Reader) Count(minBytes int) int {
	n := r.Uint64()
	if !r.Require(n <= uint64(len(r.rest)/minBytes)) {
		return 0
	}
	return int(n)
}

// Fill reads exactly len(dst) bytes into dst. On failure dst is unchanged.
func (r *Reader) Fill(dst []byte) {
	if r.Require(len(r.rest) >= len(dst)) {
		r.rest = r.rest[copy(dst, r.rest):]
	}
}

// Fixed64 reads eight bytes as a big-endian integer.
func (r *Reader) Fixed64() uint64 {
	var b [8]byte
	r.Fill(b[:])
	return binary.BigEndian.Uint64(b[:])
}

// Text reads a length and that many bytes.
func (r *Reader) Text() string { return string(r.prefixed()) }

// Bytes reads a length and returns a copy of that many bytes, or nil if the length is 0.
func (r *Reader) Bytes() []byte { return append([]byte(nil), r.prefixed()...) }

// Borrow is Bytes without the copy: the result aliases the buffer.
func (r *Reader) Borrow() []byte {
	if b := r.prefixed(); len(b) > 0 {
		return b[:len(b):len(b)]
	}
	return nil
}

// Rest reads all unread bytes. The result aliases the buffer.
func (r *Reader) Rest() []byte {
	b := r.rest
	r.rest = nil
	return b
}

func (r *Reader) prefixed() []byte {
	n := r.Count(1)
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}
