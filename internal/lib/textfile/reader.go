package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	bufferSize = 256 << 10
	lookAhead  = 64 << 10 // how far a line feed is looked for after the first lone CR
	utf8BOM    = "\xef\xbb\xbf"
	gzipMagic  = "\x1f\x8b"
)

// NewReader returns the text of r as a stream. Memory use is constant, and a complete line is
// returned without waiting for more input, so r may be a live pipe.
func NewReader(r io.Reader) io.Reader { return &reader{source: r, lineStart: true} }

// reader normalizes line ends and drops byte-order marks. It looks for a mark at the start of
// every line, because concatenated files have one for each part.
//
// A lone CR ends a line only in text without line feeds. In other text it is part of the line, as
// in the log of a program that draws a progress bar.
type reader struct {
	source    io.Reader
	text      *bufio.Reader // nil until the first Read has detected the encoding
	err       error
	hasLF     bool // a lone CR is part of its line
	onlyCR    bool // a lone CR ends its line
	lineStart bool
}

func (r *reader) Read(p []byte) (n int, err error) {
	if r.text == nil && r.err == nil {
		r.text, r.err = decode(r.source)
	}
	for r.err == nil && n < len(p) && (n == 0 || r.text.Buffered() > 0) {
		if _, r.err = r.text.Peek(1); r.err != nil {
			break
		}
		buffered, _ := r.text.Peek(min(r.text.Buffered(), len(p)-n))
		first, size := buffered[0], 1
		switch {
		case first == '\n' || first == '\r' && r.onlyCR:
			p[n], r.lineStart, r.hasLF = '\n', true, true
			n++
		case first == '\r' && n > 0 && r.text.Buffered() < len("\r\r\n"):
			return n, nil // looking for a line feed may block
		case first == '\r' && (hasPrefix(r.text, "\r\n") || hasPrefix(r.text, "\r\r\n")): // the latter is CRLF converted twice
		case first == '\r' && !r.hasLF:
			r.hasLF = lineFeedAhead(r.text)
			r.onlyCR, size = !r.hasLF, 0
		case first == '\r':
			p[n], r.lineStart = '\r', false
			n++
		case r.lineStart && first == utf8BOM[0] && n > 0:
			return n, nil // looking for the rest of a mark may block
		case r.lineStart && hasPrefix(r.text, utf8BOM):
			size = len(utf8BOM)
		default:
			buffered, _ = r.text.Peek(len(buffered)) // hasPrefix may have moved the buffer
			size = copy(p[n:], untilLineEnd(buffered))
			n, r.lineStart = n+size, false
		}
		_, _ = r.text.Discard(size) // they are buffered
	}
	if n > 0 {
		return n, nil
	}
	return 0, r.err
}

// lineFeedAhead waits until it has seen a line feed, lookAhead bytes or the end of the input.
func lineFeedAhead(r *bufio.Reader) bool {
	for n := 1; n <= lookAhead; n++ {
		if b, err := r.Peek(n); err != nil || b[n-1] == '\n' {
			return err == nil
		}
	}
	return false
}

func untilLineEnd(b []byte) []byte {
	if i := bytes.IndexAny(b, "\r\n"); i >= 0 {
		return b[:i]
	}
	return b
}

// hasPrefix waits for another byte only while the input matches prefix.
func hasPrefix(r *bufio.Reader, prefix string) bool {
	for n := 1; n <= len(prefix); n++ {
		if b, _ := r.Peek(n); string(b) != prefix[:n] {
			return false
		}
	}
	return true
}

// buffer returns a buffered reader of r whose first error is permanent. bufio reports an error
// only once, so a failed look-ahead would hide it, and a terminal would need a second Ctrl-D.
func buffer(r io.Reader) *bufio.Reader { return bufio.NewReaderSize(&sticky{r: r}, bufferSize) }

type sticky struct {
	r   io.Reader
	err error
}

func (s *sticky) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.r.Read(p)
	}
	return n, s.err
}

const bzip2 = "compressed with bzip2" // its magic number includes the level

// notText lists the formats that would otherwise be mistaken for lines.
var notText = []struct{ magic, name string }{
	{gzipMagic, "compressed twice with gzip"},
	{"PK\x03\x04", "a ZIP archive or a spreadsheet"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd"},
	{"\xfd7zXZ\x00", "compressed with xz"},
	{"BZh11AY&SY", bzip2},
	{"BZh21AY&SY", bzip2},
	{"BZh31AY&SY", bzip2},
	{"BZh41AY&SY", bzip2},
	{"BZh51AY&SY", bzip2},
	{"BZh61AY&SY", bzip2},
	{"BZh71AY&SY", bzip2},
	{"BZh81AY&SY", bzip2},
	{"BZh91AY&SY", bzip2},
	{"PAR1\x15", "a Parquet file"},
}

// decode returns the content of source as UTF-8.
func decode(source io.Reader) (*bufio.Reader, error) {
	r := buffer(source)
	if hasPrefix(r, gzipMagic) {
		r = buffer(&gunzip{source: r, betweenMembers: true})
	}
	for _, f := range notText {
		if hasPrefix(r, f.magic) {
			return nil, fmt.Errorf("the input is %s; unpack it or export it as text first", f.name)
		}
	}
	switch {
	case hasPrefix(r, "\xff\xfe\x00\x00"):
		return buffer(&wide{r: r, order: binary.LittleEndian, unit: 4}), nil
	case hasPrefix(r, "\x00\x00\xfe\xff"):
		return buffer(&wide{r: r, order: binary.BigEndian, unit: 4}), nil
	case hasPrefix(r, "\xff\xfe") || startsAsUTF16(r, 1):
		return buffer(&wide{r: r, order: binary.LittleEndian, unit: 2}), nil
	case hasPrefix(r, "\xfe\xff") || startsAsUTF16(r, 0):
		return buffer(&wide{r: r, order: binary.BigEndian, unit: 2}), nil
	}
	return r, nil
}

// startsAsUTF16 recognizes UTF-16 without a byte-order mark by two ASCII characters, each with
// a zero byte at index high.
func startsAsUTF16(r *bufio.Reader, high int) bool {
	for i := range 4 {
		b, err := r.Peek(i + 1)
		if err != nil || (b[i] == 0) != (i%2 == high) || b[i] >= utf8.RuneSelf {
			return false
		}
		if (b[i] == '\n' || b[i] == '\r') && i < 3 && r.Buffered() == i+1 {
			return false // a complete line must not wait for the next one
		}
	}
	return true
}

// gunzip reads gzip members one at a time. In multistream mode, package gzip holds back the end
// of a member until the header of the next one arrives.
type gunzip struct {
	source         *bufio.Reader
	member         gzip.Reader
	betweenMembers bool
}

func (g *gunzip) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil {
		if g.betweenMembers {
			if err = g.member.Reset(g.source); errors.Is(err, io.EOF) {
				return 0, io.EOF
			} else if err != nil {
				break
			}
			g.member.Multistream(false)
		}
		n, err = g.member.Read(p)
		if g.betweenMembers = errors.Is(err, io.EOF); g.betweenMembers {
			err = nil
		}
	}
	if err != nil {
		return n, fmt.Errorf("the gzip data is truncated or corrupt: %w", err)
	}
	return n, nil
}

// wide converts UTF-16 or UTF-32 to UTF-8. Invalid input is an error: the decoders of
// golang.org/x/text would silently replace it with U+FFFD.
type wide struct {
	r       *bufio.Reader
	order   binary.ByteOrder
	unit    int // bytes in a code unit
	decoded bytes.Buffer
}

func (w *wide) Read(p []byte) (int, error) {
	for w.decoded.Len() < len(p) {
		// Once there is something to return, decode only characters that cannot block.
		r, size, err := w.peek(w.decoded.Len() == 0)
		if err != nil && w.decoded.Len() == 0 {
			return 0, err
		}
		if size == 0 {
			break
		}
		w.decoded.WriteRune(r)
		_, _ = w.r.Discard(size) // they are buffered
	}
	return w.decoded.Read(p)
}

// peek decodes the next character. size is 0 on an error, and if the character is not buffered
// yet and wait is false.
func (w *wide) peek(wait bool) (r rune, size int, err error) {
	for size = w.unit; wait || w.r.Buffered() >= size; size += w.unit {
		b, err := w.r.Peek(size)
		if errors.Is(err, io.EOF) && len(b) > 0 {
			err = fmt.Errorf("the UTF-%d text ends in the middle of a character", 8*w.unit)
		}
		if err != nil {
			return 0, 0, err
		}
		if w.unit == 4 {
			r = rune(w.order.Uint32(b)) //nolint:gosec // ValidRune rejects what overflows
		} else if r = rune(w.order.Uint16(b)); utf16.IsSurrogate(r) {
			if size == 2 {
				continue
			}
			if pair := utf16.DecodeRune(r, rune(w.order.Uint16(b[2:]))); pair != utf8.RuneError {
				r = pair
			}
		}
		if !utf8.ValidRune(r) {
			return 0, 0, fmt.Errorf("bytes % X are not valid UTF-%d", b, 8*w.unit)
		}
		return r, size, nil
	}
	return 0, 0, nil
}
