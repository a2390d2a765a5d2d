package recordgen

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strconv"
)

// A record consists of many short parts, and append and strconv spend most of their time on
// branches that depend on a part's length. The functions here write whole words instead, past the
// end of the part, and the next part overwrites the excess.

const chunkBytes = 16

// literal is constant text.
type literal struct {
	chunks [][chunkBytes]byte // the last one is padded
	length int
}

func newLiteral(text string) literal {
	l := literal{length: len(text)}
	for part := range slices.Chunk([]byte(text), chunkBytes) {
		var chunk [chunkBytes]byte
		copy(chunk[:], part)
		l.chunks = append(l.chunks, chunk)
	}
	return l
}

func (l *literal) append(dst []byte) []byte {
	dst = slices.Grow(dst, l.length+chunkBytes)
	free := dst[len(dst):cap(dst)]
	for i, chunk := range l.chunks {
		*(*[chunkBytes]byte)(free[i*chunkBytes:]) = chunk
	}
	return dst[:len(dst)+l.length]
}

// ones has the value 1 in every byte.
const ones = 0x0101010101010101

// decimalDigits returns the values of the eight digits of v, which is below 1e8. The first digit is
// in the lowest byte. Each step halves the groups of digits, and multiplies in place of dividing.
func decimalDigits(v uint32) uint64 {
	fours := uint64(v/1e4) | uint64(v%1e4)<<32
	high := fours * 10486 >> 20 & 0x0000007f0000007f // of each group, divided by 100
	twos := high | (fours-100*high)<<16
	high = twos * 103 >> 10 & 0x000f000f000f000f // divided by 10
	return high | (twos-10*high)<<8
}

// appendDigits appends the last count of eight digits.
func appendDigits(dst []byte, digits uint64, count int) []byte {
	return binary.LittleEndian.AppendUint64(dst, (digits+'0'*ones)>>(64-8*uint(count)))[:len(dst)+count]
}

// appendInt is strconv.AppendInt in base 10.
func appendInt(dst []byte, v int64) []byte {
	if uint64(v) >= 1e8 {
		return strconv.AppendInt(dst, v, 10)
	}
	digits := decimalDigits(uint32(v))
	leadingZeros := bits.TrailingZeros64(digits|1<<56) / 8
	return appendDigits(dst, digits, 8-leadingZeros)
}

// appendFraction appends a decimal point and v with so many digits, at most eight.
func appendFraction(dst []byte, v uint32, decimals int) []byte {
	return appendDigits(append(dst, '.'), decimalDigits(v), decimals)
}

// hexDigits returns the eight hexadecimal digits of v as text. The first digit is in the highest byte.
func hexDigits(v uint32) uint64 {
	x := uint64(v)
	x = (x | x<<16) & 0x0000ffff0000ffff
	x = (x | x<<8) & 0x00ff00ff00ff00ff
	x = (x | x<<4) & (0x0f * ones)
	isLetter := (x + 6*ones) >> 4 & ones
	return x + '0'*ones + isLetter*('a'-'0'-10)
}
