package json11

import (
	"encoding/base64"
	"encoding/binary"
	"strconv"
	"unicode/utf8"
	"unsafe"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/sink"
)

// Encoder writes a value into its Buffer.
type Encoder struct {
	sink.Buffer
	comma bool // a value came before on this level
}

// NewEncoder returns an Encoder whose buffer, reused from buf, is full once it holds
// limit bytes.
func NewEncoder(buf []byte, limit int) *Encoder { return &Encoder{Buffer: sink.New(buf, limit)} }

// Encode writes a structure with the members that reply writes.
func (e *Encoder) Encode(reply shape.Reply) {
	e.comma = false
	shape.Out{Encoder: e}.Item(reply)
}

// value separates what comes from what came.
func (e *Encoder) value() {
	if e.comma {
		e.Bytes = append(e.Bytes, ',')
	}
	e.comma = true
	e.Room()
}

func (e *Encoder) begin(bracket byte) {
	e.value()
	e.Bytes = append(e.Bytes, bracket)
	e.comma = false
}

func (e *Encoder) end(bracket byte) {
	e.Bytes = append(e.Bytes, bracket)
	e.comma = true
}

// BeginStructure begins a structure.
func (e *Encoder) BeginStructure() { e.begin('{') }

// EndStructure ends it.
func (e *Encoder) EndStructure() { e.end('}') }

// BeginList begins a list.
func (e *Encoder) BeginList() { e.begin('[') }

// EndList ends it.
func (e *Encoder) EndList() { e.end(']') }

// Member names the value that follows. No name of a model needs escapes.
func (e *Encoder) Member(name string) {
	e.value()
	e.Bytes = append(append(append(e.Bytes, '"'), name...), '"', ':')
	e.comma = false
}

// Key is Member for the key of a map entry, which may need escapes.
func (e *Encoder) Key(key string) {
	e.value()
	e.Bytes = append(appendText(e.Bytes, key), ':')
	e.comma = false
}

// Int writes a number.
func (e *Encoder) Int(v int64) {
	e.value()
	e.Bytes = strconv.AppendInt(e.Bytes, v, 10)
}

// Float writes a number that is finite.
func (e *Encoder) Float(v float64) {
	e.value()
	e.Bytes = strconv.AppendFloat(e.Bytes, v, 'g', -1, 64)
}

// Bool writes true or false.
func (e *Encoder) Bool(v bool) {
	e.value()
	e.Bytes = strconv.AppendBool(e.Bytes, v)
}

// Null writes null.
func (e *Encoder) Null() {
	e.value()
	e.Bytes = append(e.Bytes, "null"...)
}

// Time writes seconds with as many decimals as there are, three at most.
func (e *Encoder) Time(ms int64) {
	e.value()
	if ms < 0 {
		e.Bytes = append(e.Bytes, '-')
		ms = -ms
	}
	e.Bytes = strconv.AppendInt(e.Bytes, ms/1000, 10)
	if ms %= 1000; ms != 0 {
		e.Bytes = append(e.Bytes, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10))
		for e.Bytes[len(e.Bytes)-1] == '0' {
			e.Bytes = e.Bytes[:len(e.Bytes)-1]
		}
	}
}

// Blob writes base64. A blob larger than the buffer passes through it in parts.
func (e *Encoder) Blob(b []byte) {
	e.value()
	if e.Measuring() {
		e.Skip(int64(base64.StdEncoding.EncodedLen(len(b))) + 2)
		return
	}
	e.Bytes = append(e.Bytes, '"')
	for part := e.Limit() / 4 * 3; len(b) > part && part > 0; b = b[part:] {
		e.Bytes = appendBase64(e.Bytes, b[:part])
		e.Room()
		if e.Measuring() {
			e.Skip(int64(base64.StdEncoding.EncodedLen(len(b)-part)) + 1)
			return
		}
	}
	e.Bytes = appendBase64(e.Bytes, b)
	e.Bytes = append(e.Bytes, '"')
}

// Document writes a value that encodes itself.
func (e *Encoder) Document(value shape.JSONStreamer) {
	e.value()
	e.Bytes = value.StreamJSON(e.Bytes, func(b []byte) []byte {
		e.Bytes = b
		e.Room()
		return e.Bytes
	})
}

// Text writes a string. What is not UTF-8 becomes the replacement character.
func (e *Encoder) Text(s string) {
	e.value()
	e.Bytes = appendText(e.Bytes, s)
}

func appendText(dst []byte, s string) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	done := 0
	for i := plainPrefix(s); i < len(s); {
		c := s[i]
		if c >= utf8.RuneSelf {
			r, n := utf8.DecodeRuneInString(s[i:])
			if r == utf8.RuneError && n == 1 {
				dst = append(append(dst, s[done:i]...), "\ufffd"...)
				done = i + 1
			}
			i += n
			continue
		}
		if c >= 0x20 && c != '"' && c != '\\' {
			i++
			continue
		}
		dst = append(dst, s[done:i]...)
		if short := simpleUnescape(c); short != 0 {
			dst = append(dst, '\\', short)
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
		i++
		done = i
	}
	return append(append(dst, s[done:]...), '"')
}

// plainPrefix is how many bytes of s, eight at a time, are written as they are.
func plainPrefix(s string) int {
	b := unsafe.Slice(unsafe.StringData(s), len(s))
	i := 0
	for i+8 <= len(b) && !special(binary.LittleEndian.Uint64(b[i:])) {
		i += 8
	}
	return i
}

func simpleUnescape(c byte) byte {
	switch c {
	case '"', '\\':
		return c
	case '\n':
		return 'n'
	case '\r':
		return 'r'
	case '\t':
		return 't'
	}
	return 0
}
