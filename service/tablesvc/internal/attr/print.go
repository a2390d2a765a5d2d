package attr

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"unicode/utf8"
)

// AppendJSON appends the item in DynamoDB's JSON.
func (it Item) AppendJSON(dst []byte) []byte { return printer{}.item(dst, it) }

// StreamJSON is like AppendJSON, but calls spill between small pieces and continues with the buffer
// that it returns. The JSON can be 45 times the item's Size, because 1E125 is written out in full.
func (it Item) StreamJSON(dst []byte, spill func([]byte) []byte) []byte {
	return printer{spill: spill}.item(dst, it)
}

// AppendChangeJSON appends the item as it appears in a Kinesis change record, where binary values
// are base64-encoded twice. The buffer stops growing soon after limit bytes: a result longer than
// limit is incomplete and must be discarded.
func (it Item) AppendChangeJSON(dst []byte, limit int) []byte {
	truncate := func(b []byte) []byte { return b[:min(len(b), limit)] }
	return printer{base64Twice: true, spill: truncate}.item(dst, it)
}

// AppendJSON appends v in DynamoDB's JSON. An absent value is null.
func (v Value) AppendJSON(dst []byte) []byte { return printer{}.value(dst, v) }

type printer struct {
	base64Twice bool
	spill       func([]byte) []byte // optional
}

// makeRoom may empty the buffer, so something must be appended before the next closeWith.
func (p printer) makeRoom(dst []byte) []byte {
	if p.spill == nil {
		return dst
	}
	return p.spill(dst)
}

func (p printer) item(dst []byte, it Item) []byte {
	dst = append(dst, '{')
	for _, f := range it {
		dst = p.field(dst, f.Name, f.Value)
	}
	return closeWith(dst, '}')
}

func (p printer) field(dst []byte, name string, v Value) []byte {
	return append(p.value(append(p.text(dst, name), ':'), v), ',')
}

// closeWith ends an object or array whose elements were each followed by a comma.
func closeWith(dst []byte, bracket byte) []byte {
	if last := len(dst) - 1; dst[last] == ',' {
		dst = dst[:last]
	}
	return append(dst, bracket)
}

func (p printer) value(dst []byte, v Value) []byte {
	if !v.Exists() {
		return append(dst, "null"...)
	}
	dst = append(append(append(dst, `{"`...), v.typ.String()...), `":`...)
	return append(p.content(dst, v), '}')
}

// content appends v without the object that names its type.
func (p printer) content(dst []byte, v Value) []byte {
	switch dst = p.makeRoom(dst); v.typ {
	case S:
		return p.text(dst, v.payload)
	case N:
		return append(unpack(v.payload).appendText(append(dst, '"')), '"')
	case B:
		data := []byte(v.payload)
		if p.base64Twice {
			data = base64.StdEncoding.AppendEncode(nil, data)
		}
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"')
	case Null, Bool:
		return strconv.AppendBool(dst, v.payload != falsePayload)
	case M:
		dst = append(dst, '{')
		for name, child := range v.Children() {
			dst = p.field(dst, name, child)
		}
		return closeWith(dst, '}')
	}
	dst = append(dst, '[')
	for _, child := range v.Children() {
		if v.typ == L {
			dst = append(p.value(dst, child), ',')
		} else {
			dst = append(p.content(dst, child), ',')
		}
	}
	return closeWith(dst, ']')
}

// AppendJSONString appends s as a JSON string. Invalid UTF-8 becomes the replacement character.
// Valid text gets only the escapes that JSON requires, which keeps change records small.
func AppendJSONString(dst []byte, s string) []byte { return printer{}.text(dst, s) }

func (p printer) text(dst []byte, s string) []byte {
	if !utf8.ValidString(s) {
		quoted, _ := json.Marshal(s) // cannot fail for a string
		return append(dst, quoted...)
	}
	dst = append(dst, '"')
	for {
		n := plainLength(s)
		if dst = append(dst, s[:n]...); n == len(s) {
			return append(dst, '"')
		}
		dst, s = append(p.makeRoom(dst), escapes[s[n]]...), s[n+1:]
	}
}

// plainLength returns the number of leading bytes of s that need no escape in JSON.
func plainLength(s string) int {
	for i := range len(s) {
		if escapes[s[i]] != "" {
			return i
		}
	}
	return len(s)
}

var escapes = func() (table [256]string) {
	for c := range 0x20 {
		quoted, _ := json.Marshal(string(rune(c)))
		table[c] = string(quoted[1 : len(quoted)-1])
	}
	table['"'], table['\\'] = `\"`, `\\`
	return table
}()
