package attr

import (
	"strings"
)

// In a key, a zero byte is followed by one of these. The end sorts before any continuation.
const (
	keyEnd  = 0x01
	keyZero = 0xff
)

// AppendKey appends the key encoding of an S, N or B. Encodings of one type sort like their values
// and none is a prefix of another, so they can be concatenated into composite keys.
func AppendKey(dst []byte, v Value) []byte { return append(AppendKeyPrefix(dst, v), 0, keyEnd) }

// AppendKeyPrefix appends the bytes that begin the key encoding of exactly those values that begin
// with v, which is an S or B.
func AppendKeyPrefix(dst []byte, v Value) []byte {
	for rest := v.payload; ; {
		before, after, found := strings.Cut(rest, "\x00")
		if dst = append(dst, before...); !found {
			return dst
		}
		dst, rest = append(dst, 0, keyZero), after
	}
}
