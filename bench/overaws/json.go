package overaws

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/segmentio/asm/base64"
)

type jsonWriter struct {
	b     []byte
	comma bool // a value came before on this level
}

func newJSONWriter(room []byte) writer { return &jsonWriter{b: room} }

func (w *jsonWriter) value() {
	if w.comma {
		w.b = append(w.b, ',')
	}
	w.comma = true
}

func (w *jsonWriter) open(bracket byte) {
	w.value()
	w.b, w.comma = append(w.b, bracket), false
}

func (w *jsonWriter) close(bracket byte) { w.b, w.comma = append(w.b, bracket), true }

func (w *jsonWriter) begin()         { w.open('{') }
func (w *jsonWriter) end()           { w.close('}') }
func (w *jsonWriter) beginList()     { w.open('[') }
func (w *jsonWriter) endList()       { w.close(']') }
func (w *jsonWriter) bytes() []byte  { return w.b }
func (w *jsonWriter) number(n int64) { w.value(); w.b = strconv.AppendInt(w.b, n, 10) }

func (w *jsonWriter) name(s string) {
	w.text(s)
	w.b, w.comma = append(w.b, ':'), false
}

func (w *jsonWriter) text(s string) {
	w.value()
	if !needsEscapes(s) {
		w.b = append(append(append(w.b, '"'), s...), '"')
		return
	}
	quoted, _ := json.Marshal(s) // of a text it never fails
	w.b = append(w.b, quoted...)
}

// needsEscapes reports whether s has anything but printable ASCII without quotes and backslashes.
func needsEscapes(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return true
		}
	}
	return false
}

func (w *jsonWriter) blob(b []byte) {
	w.value()
	w.b = append(w.b, '"')
	at, n := len(w.b), base64.StdEncoding.EncodedLen(len(b))
	w.b = slices.Grow(w.b, n)[:at+n]
	base64.StdEncoding.Encode(w.b[at:], b)
	w.b = append(w.b, '"')
}

// jsonReader reads what a sound server sends: it goes over blobs, which are most of an answer, as
// fast as a byte is found in memory.
type jsonReader struct {
	b   []byte
	err error
}

func newJSONReader(body []byte) reader { return &jsonReader{b: body} }

func (r *jsonReader) fault() error { return r.err }

func (r *jsonReader) fail() {
	r.b = nil
	if r.err == nil {
		r.err = errMalformed
	}
}

// peek is the next byte that is not space.
func (r *jsonReader) peek() byte {
	for len(r.b) > 0 {
		if c := r.b[0]; c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			return c
		}
		r.b = r.b[1:]
	}
	return 0
}

func (r *jsonReader) take(c byte) bool {
	if r.peek() != c {
		return false
	}
	r.b = r.b[1:]
	return true
}

// list reads what stands between brackets, separated by commas.
func (r *jsonReader) list(opening, closing byte, item func()) {
	if !r.take(opening) {
		r.fail()
		return
	}
	if r.take(closing) {
		return
	}
	for r.err == nil {
		item()
		if r.take(closing) {
			return
		}
		if !r.take(',') {
			r.fail()
		}
	}
}

func (r *jsonReader) items(item func()) { r.list('[', ']', item) }

func (r *jsonReader) each(member func(name string)) {
	r.list('{', '}', func() {
		name := r.view()
		if !r.take(':') {
			r.fail()
			return
		}
		if r.peek() == 'n' {
			r.skip()
			return
		}
		member(name)
	})
}

// quoted is a string with its quotes, and whether it has escapes.
func (r *jsonReader) quoted() (text []byte, escaped bool) {
	if r.peek() != '"' {
		r.fail()
		return nil, false
	}
	for i := 1; ; i++ {
		n := bytes.IndexByte(r.b[i:], '"')
		if n < 0 {
			r.fail()
			return nil, false
		}
		i += n
		slashes := 0
		for r.b[i-1-slashes] == '\\' {
			slashes++
		}
		if slashes%2 == 0 {
			text, r.b = r.b[:i+1], r.b[i+1:]
			return text, escaped || bytes.IndexByte(text, '\\') >= 0
		}
		escaped = true
	}
}

func (r *jsonReader) text() string { return strings.Clone(r.view()) }

func (r *jsonReader) view() string {
	text, escaped := r.quoted()
	if r.err != nil {
		return ""
	}
	if !escaped {
		return viewOf(text[1 : len(text)-1])
	}
	var s string
	if err := json.Unmarshal(text, &s); err != nil {
		r.fail()
	}
	return s
}

func (r *jsonReader) blob() []byte {
	text, escaped := r.quoted()
	if r.err != nil {
		return nil
	}
	text = text[1 : len(text)-1]
	if escaped { // some escape slashes
		text = bytes.ReplaceAll(text, []byte(`\/`), []byte("/"))
	}
	n, err := base64.StdEncoding.Decode(text, text) // it reads ahead of what it writes
	if err != nil {
		r.fail()
		return nil
	}
	return text[:n:n]
}

func (r *jsonReader) number() float64 {
	v, err := strconv.ParseFloat(string(r.word()), 64)
	if err != nil {
		r.fail()
	}
	return v
}

// word is a number, true, false or null.
func (r *jsonReader) word() []byte {
	r.peek()
	n := bytes.IndexAny(r.b, ",]} \n\r\t")
	if n < 0 {
		n = len(r.b)
	}
	if n == 0 {
		r.fail()
		return nil
	}
	word := r.b[:n]
	r.b = r.b[n:]
	return word
}

func (r *jsonReader) skip() {
	switch r.peek() {
	case '{':
		r.each(func(string) { r.skip() })
	case '[':
		r.items(r.skip)
	case '"':
		r.quoted()
	default:
		r.word()
	}
}
