// Package termsafe keeps untrusted text from controlling a terminal. It replaces control
// characters, bidirectional overrides and invalid UTF-8 with visible escapes such as \x1b.
//
// Characters that JSON allows unescaped in a string are written as \uXXXX, so escaped JSON is
// still valid JSON with the same value.
package termsafe

import (
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Line escapes s for use within one line or table cell. Unlike a Writer, it also escapes line
// feeds and tabs, which could otherwise forge rows and columns.
func Line(s string) string { return string(appendEscaped(nil, []byte(s), false)) }

// Writer escapes everything written to it except line feeds and tabs. It is safe for
// concurrent use.
type Writer struct {
	terminal io.Writer

	mu      sync.Mutex
	partial []byte // the start of a character that the next Write may complete
}

// NewWriter returns a Writer that writes to terminal. Call Flush after the last Write.
func NewWriter(terminal io.Writer) *Writer { return &Writer{terminal: terminal} }

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partial = append(w.partial, p...)
	end := len(w.partial)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRune(w.partial[i:]) {
			end = i
		}
	}
	if err := w.emit(end); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush writes an incomplete last character, escaped.
func (w *Writer) Flush() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.emit(len(w.partial))
}

func (w *Writer) emit(n int) error {
	if n == 0 {
		return nil
	}
	_, err := w.terminal.Write(appendEscaped(make([]byte, 0, n), w.partial[:n], true))
	w.partial = append(w.partial[:0], w.partial[n:]...)
	return err
}

// Unwrap returns the terminal behind w if w is a Writer, and w otherwise. It is for code that
// draws with escape sequences of its own, which must pass untrusted text through Line.
func Unwrap(w io.Writer) io.Writer {
	if escaping, ok := w.(*Writer); ok {
		return escaping.terminal
	}
	return w
}

func appendEscaped(out, text []byte, keepLayout bool) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case keepLayout && (r == '\n' || r == '\t'):
			out = append(out, text[0])
		case r == '\n':
			out = append(out, `\n`...)
		case r == '\t':
			out = append(out, `\t`...)
		case r == '\r':
			out = append(out, `\r`...)
		case r < ' ' || r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\x%02x`, text[0])
		case r > '~' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}
