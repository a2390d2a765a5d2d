package recordgen

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/stream"
)

// MaxDepth is how deeply blocks may be nested.
const MaxDepth = 16

// Kind says what a template generates.
type Kind int

// The kinds of templates.
const (
	// Text is a payload that keeps every byte of the template.
	Text Kind = iota
	// JSON is a payload that must be one JSON value. Line breaks and indentation are removed.
	JSON
	// Key is a partition key. It cannot be empty, or refer to the key.
	Key
)

// MaxKeyBytes is the length of the longest key that a template may generate, or be given.
const MaxKeyBytes = stream.MaxPartitionKeyRunes

// Template is a parsed template. It is safe for concurrent use.
type Template struct {
	body     sequence
	maxBytes int
}

// Parse parses a template whose output may have up to limit bytes. The error is an *Error.
func Parse(text string, kind Kind, limit int) (*Template, error) {
	return parse(text, kind, limit, wordKey)
}

func parse(text string, kind Kind, limit int, trialKey func(*State) string) (*Template, error) {
	p := &parser{text: text, kind: kind, limit: limit}
	for offset, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[offset:], string(utf8.RuneError)) {
			return nil, p.errorAt(offset, "the template is not valid UTF-8; save it in that encoding")
		}
	}
	pieces, end, err := p.pieces(0)
	if err != nil {
		return nil, err
	}
	if end != nil {
		return nil, p.errorAt(end.offset, "{{%s}} is outside a block", end.name)
	}
	body, size := join(pieces)
	switch {
	case size.most == 0:
		return nil, p.errorAt(0, "the template is empty")
	case size.least == 0 && kind == Key:
		return nil, p.errorAt(0, "the template can generate an empty partition key")
	case kind == JSON:
		if err := p.tryJSON(pieces, size, trialKey); err != nil {
			return nil, err
		}
	}
	return &Template{body: body, maxBytes: size.most}, nil
}

// MaxBytes returns an upper bound on the size of the output.
func (t *Template) MaxBytes() int { return t.maxBytes }

// Append appends the output for the record that s describes. It may also overwrite some of the
// spare capacity of dst.
func (t *Template) Append(dst []byte, s *State) []byte { return t.body.append(dst, s) }

// Error is a fault in a template.
type Error struct {
	Line, Column int // from 1; the column counts characters
	Message      string
}

func (e *Error) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Message)
}

// emitter appends the output of one action.
type emitter func(dst []byte, s *State) []byte

// span bounds the size of an output in bytes.
type span struct{ least, most int }

// piece is literal text or an action.
type piece struct {
	offset int // in the template
	text   string
	emit   emitter // nil for literal text
	size   span
}

// sequence is the form in which pieces run: each step has all the text before an action.
type sequence []step

type step struct {
	text literal
	emit emitter // nil in a last step that has only text
}

func (q sequence) append(dst []byte, s *State) []byte {
	for i := range q {
		dst = q[i].text.append(dst)
		if q[i].emit != nil {
			dst = q[i].emit(dst, s)
		}
	}
	return dst
}

// join returns the sequence of pieces, and the size of its output.
func join(pieces []piece) (q sequence, size span) {
	var text strings.Builder
	for _, p := range pieces {
		size.least += p.size.least
		size.most += p.size.most
		text.WriteString(p.text)
		if p.emit != nil {
			q = append(q, step{newLiteral(text.String()), p.emit})
			text.Reset()
		}
	}
	if text.Len() > 0 {
		q = append(q, step{text: newLiteral(text.String())})
	}
	return q, size
}
