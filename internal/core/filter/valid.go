package filter

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strings"
)

// maxDepth is how deeply JSON data may nest. It is the limit of encoding/json.
const maxDepth = 10_000

// validJSON is json.Valid, but about four times as fast. Validation would otherwise be most of a scan.
func validJSON(b []byte) bool {
	var room [32]byte
	open := room[:0] // the closing bracket of each unfinished object and array
	for i := 0; ; {
		// A value begins here, or a member if an object is open.
		if len(open) > 0 && open[len(open)-1] == '}' {
			if i = nameEnd(b, i); i < 0 {
				return false
			}
		}
		if i = spaceEnd(b, i); i == len(b) {
			return false
		}
		if c := b[i]; c == '{' || c == '[' {
			if open = append(open, c+2); len(open) > maxDepth { // '}' or ']'
				return false
			}
			if i = spaceEnd(b, i+1); i == len(b) || b[i] != c+2 {
				continue
			}
		} else if i = scalarEnd(b, i); i < 0 {
			return false
		}
		// Closing brackets follow, and then a comma or the end.
		for i = spaceEnd(b, i); len(open) > 0 && i < len(b) && b[i] == open[len(open)-1]; i = spaceEnd(b, i+1) {
			open = open[:len(open)-1]
		}
		if len(open) == 0 || i == len(b) || b[i] != ',' {
			return len(open) == 0 && i == len(b)
		}
		i++
	}
}

func trimSpace(b []byte) []byte { return b[spaceEnd(b, 0):] }

// Each of the following functions returns the offset after what begins at i, or -1 if that is invalid.

func spaceEnd(b []byte, i int) int {
	for i < len(b) && b[i] <= ' ' && (b[i] == ' ' || b[i] == '\n' || b[i] == '\t' || b[i] == '\r') {
		i++
	}
	return i
}

// nameEnd skips a member's name and colon.
func nameEnd(b []byte, i int) int {
	if i = spaceEnd(b, i); i == len(b) || b[i] != '"' {
		return -1
	}
	if i = stringEnd(b, i); i < 0 {
		return -1
	}
	if i = spaceEnd(b, i); i == len(b) || b[i] != ':' {
		return -1
	}
	return i + 1
}

func scalarEnd(b []byte, i int) int {
	word := "null"
	switch b[i] {
	case '"':
		return stringEnd(b, i)
	case 't':
		word = "true"
	case 'f':
		word = "false"
	case 'n':
	default:
		return numberEnd(b, i)
	}
	if !bytes.HasPrefix(b[i:], []byte(word)) {
		return -1
	}
	return i + len(word)
}

func stringEnd(b []byte, i int) int {
	for i++; ; {
		switch i = plainEnd(b, i); {
		case i < len(b) && b[i] == '"':
			return i + 1
		case i+1 >= len(b) || b[i] != '\\':
			return -1
		case strings.IndexByte(`"\/bfnrt`, b[i+1]) >= 0:
			i += 2
		case b[i+1] == 'u' && i+6 <= len(b) && isHex(b[i+2]) && isHex(b[i+3]) && isHex(b[i+4]) && isHex(b[i+5]):
			i += 6
		default:
			return -1
		}
	}
}

func isHex(c byte) bool { return c-'0' <= 9 || (c|0x20)-'a' <= 5 }

// plainEnd skips the bytes of a string other than quotes, backslashes and control characters, eight at a time.
func plainEnd(b []byte, i int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; i+8 <= len(b); i += 8 {
		// Subtraction sets the high bit of a byte that was too small. Its borrow affects only later bytes.
		w := binary.LittleEndian.Uint64(b[i:])
		if found := (((w ^ '"'*ones) - ones) | ((w ^ '\\'*ones) - ones) | (w - ' '*ones)) &^ w & highs; found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for i < len(b) && b[i] != '"' && b[i] != '\\' && b[i] >= ' ' {
		i++
	}
	return i
}

func numberEnd(b []byte, i int) int {
	at := func(c byte) bool { return i >= 0 && i < len(b) && b[i] == c }
	if at('-') {
		i++
	}
	if at('0') {
		i++
	} else {
		i = digitsEnd(b, i)
	}
	if at('.') {
		i = digitsEnd(b, i+1)
	}
	if at('e') || at('E') {
		if i++; at('+') || at('-') {
			i++
		}
		i = digitsEnd(b, i)
	}
	return i
}

func digitsEnd(b []byte, begin int) int {
	i := begin
	for i < len(b) && b[i]-'0' <= 9 {
		i++
	}
	if i == begin {
		return -1
	}
	return i
}
