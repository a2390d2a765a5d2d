package textprep

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/hive"
)

// QuoteNumbers copies JSON records that have the given columns. It puts quotes around the fractions that a
// double cannot keep, and around those in string columns and fields.
func QuoteNumbers(w io.Writer, r io.Reader, columns []hive.Field) error {
	pieces, out := betweenValues(r), bufio.NewWriter(w)
	at := position{next: &hive.Type{Kind: hive.Struct, Fields: columns}}
	var inString, escaped bool
	var copied, text []byte // text is the start of the latest string
	for pieces.Scan() {
		copied = copied[:0]
		for rest := pieces.Bytes(); len(rest) > 0; {
			size, quote := 1, false
			switch c := rest[0]; {
			case inString:
				if inString, escaped = escaped || c != '"', !escaped && c == '\\'; inString && len(text) < maxKeyBytes {
					text = append(text, c)
				}
			case c == '"':
				inString, text = true, text[:0]
			case inNumber(c):
				size = numberEnd(rest, 0)
				quote = isLong(rest[:size]) || size > 1 && at.next != nil && at.next.Kind == hive.String && bytes.ContainsAny(rest[:size], ".eE")
			default:
				at.pass(c, text)
			}
			if quote {
				copied = append(append(append(copied, '"'), rest[:size]...), '"')
			} else {
				copied = append(copied, rest[:size]...)
			}
			rest = rest[size:]
		}
		if _, err := out.Write(copied); err != nil {
			return err
		}
	}
	return errors.Join(pieces.Err(), out.Flush())
}

// These bound the memory for text that no column describes.
const (
	maxKeyBytes = 1024
	maxNesting  = 1000
)

// position follows the types of the values in JSON text. A type is nil if no column or field has the value.
type position struct {
	next  *hive.Type
	open  [maxNesting]*hive.Type // of the objects and arrays around the position
	depth int
}

// pass moves over a character outside strings. key is the latest string.
func (p *position) pass(c byte, key []byte) {
	switch c {
	case '{', '[':
		t := p.next
		if p.depth < maxNesting {
			p.open[p.depth] = t
		}
		if p.depth++; t != nil && (c == '{' || p.depth > 1) { // an array around the records keeps their type
			p.next = t.Element
		}
	case '}', ']':
		if p.depth = max(0, p.depth-1); p.depth < maxNesting && p.open[0] != nil {
			p.next = p.open[p.depth]
		}
	case ':':
		if p.depth == 0 || p.depth > maxNesting || p.open[p.depth-1] == nil {
			return
		}
		object := p.open[p.depth-1]
		p.next = object.Element
		for _, f := range object.Fields {
			if len(f.Name) == len(key) && strings.EqualFold(f.Name, string(key)) {
				p.next = f.Type
			}
		}
	}
}
