package hive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math/bits"

	"github.com/valyala/fastjson"
)

// raw is the text of one JSON value that cut has validated. Rows are built straight from the
// text, because a parse tree takes up to 200 times the size of a record, unused members included.
//
// The syntax is as lenient as fastjson's: NaN and Inf are numbers, and strings may hold control
// characters and unknown escapes.
type raw []byte

// maxNesting is how deep JSON may be nested, in members that are not columns too.
const maxNesting = 300

var errTruncated = errors.New("it ends in the middle of a value")

func skipSpace(b []byte) []byte {
	for len(b) > 0 && isSpace(b[0]) {
		b = b[1:]
	}
	return b
}

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r') }

func unexpected(b []byte, want string) error {
	if len(b) == 0 {
		return errTruncated
	}
	return fmt.Errorf("expected %s at %.30q", want, b)
}

// cut splits the first JSON value off b.
func cut(b []byte, depth int) (v raw, rest []byte, err error) {
	switch b = skipSpace(b); {
	case len(b) == 0:
		err = errTruncated
	case depth == maxNesting:
		err = fmt.Errorf("it is nested deeper than %d levels", maxNesting)
	case b[0] == '{' || b[0] == '[':
		rest, err = walk(b, depth, func(_, _ raw) bool { return true })
	case b[0] == '"':
		rest, err = skipString(b)
	default:
		rest, err = skipWord(b)
	}
	return b[:len(b)-len(rest)], rest, err
}

// walk visits the members of the object, or the elements of the array, that b starts with.
func walk(b []byte, depth int, visit func(key, v raw) bool) (rest []byte, err error) {
	end := byte(']')
	if b[0] == '{' {
		end = '}'
	}
	if b = skipSpace(b[1:]); len(b) > 0 && b[0] == end {
		return b[1:], nil
	}
	for {
		var key, v raw
		if end == '}' {
			if key, b, err = cutKey(skipSpace(b)); err != nil {
				return nil, err
			}
		}
		if v, b, err = cut(b, depth+1); err != nil || !visit(key, v) {
			return nil, err
		}
		switch b = skipSpace(b); {
		case len(b) > 0 && b[0] == end:
			return b[1:], nil
		case len(b) == 0 || b[0] != ',':
			return nil, unexpected(b, "a comma or "+string(end))
		}
		b = b[1:]
	}
}

func cutKey(b []byte) (key raw, rest []byte, err error) {
	if len(b) == 0 || b[0] != '"' {
		return nil, nil, unexpected(b, "a key in double quotes")
	}
	if rest, err = skipString(b); err != nil {
		return nil, nil, err
	}
	key = b[:len(b)-len(rest)]
	if rest = skipSpace(rest); len(rest) == 0 || rest[0] != ':' {
		return nil, nil, unexpected(rest, "a colon")
	}
	return key, rest[1:], nil
}

func skipString(b []byte) (rest []byte, err error) {
	// Most strings are so short that testing eight bytes at a time beats a call of IndexByte.
	const ones, shortBytes = 0x0101010101010101, 48
	for i := 1; i < shortBytes && i+8 <= len(b); i += 8 {
		word := binary.LittleEndian.Uint64(b[i:]) ^ ones*'"'
		if quotes := (word - ones) &^ word & (ones << 7); quotes != 0 {
			if end := i + bits.TrailingZeros64(quotes)/8; b[end-1] != '\\' {
				return b[end+1:], nil
			}
			break
		}
	}
	for rest = b[1:]; ; {
		n := bytes.IndexByte(rest, '"')
		if n < 0 {
			return nil, errTruncated
		}
		backslashes := 0
		for backslashes < n && rest[n-1-backslashes] == '\\' {
			backslashes++
		}
		if rest = rest[n+1:]; backslashes%2 == 0 {
			return rest, nil
		}
	}
}

// skipWord skips a number, true, false or null.
func skipWord(b []byte) (rest []byte, err error) {
	n := 0
	for n < len(b) && inNumber(b[n]) {
		n++
	}
	if (n == 0 || n == 1 && (b[0] == '-' || b[0] == '+')) && len(b) > n {
		for _, word := range []string{"true", "false", "null"} {
			if bytes.HasPrefix(b, []byte(word)) {
				return b[len(word):], nil
			}
		}
		word := b[n:min(len(b), n+3)]
		if !bytes.EqualFold(word, []byte("nan")) && !bytes.EqualFold(word, []byte("inf")) {
			return nil, unexpected(b, "a value")
		}
		n += 3
	}
	return b[n:], nil
}

func inNumber(c byte) bool {
	return c >= '0' && c <= '9' || c == '.' || c == '-' || c == '+' || c == 'e' || c == 'E'
}

func (v raw) isObject() bool { return v[0] == '{' }
func (v raw) isArray() bool  { return v[0] == '[' }
func (v raw) isString() bool { return v[0] == '"' }

// isNull is also true of a member that is absent.
func (v raw) isNull() bool { return len(v) == 0 || string(v) == "null" }

// items yields the keys and values of an object, or the elements of an array with nil keys.
func (v raw) items() iter.Seq2[raw, raw] {
	return func(yield func(key, v raw) bool) { _, _ = walk(v, 0, yield) } // cut has found no error in v
}

// bytes returns the content of a string, or the text of any other value.
func (v raw) bytes() []byte {
	switch {
	case !v.isString():
		return v
	case bytes.IndexByte(v, '\\') < 0:
		return v[1 : len(v)-1]
	}
	unescaped, _ := fastjson.ParseBytes(v) // it accepts every string that skipString does
	return unescaped.GetStringBytes()
}

func (v raw) text() string { return string(v.bytes()) }

// compact returns the JSON text without white space between tokens.
func (v raw) compact() string {
	out := make([]byte, 0, len(v))
	for b := skipSpace(v); len(b) > 0; b = skipSpace(b) {
		rest := b[1:]
		if b[0] == '"' {
			rest, _ = skipString(b)
		}
		out, b = append(out, b[:len(b)-len(rest)]...), rest
	}
	return string(out)
}
