package logsink

import (
	"bytes"
	"cmp"
	"strings"
	"unicode/utf8"
)

// MaxLineBytes is the length beyond which Lines splits a line.
const MaxLineBytes = 8 << 10

// Lines is an io.Writer that splits output into lines. It is not safe for concurrent use.
type Lines struct {
	// Emit receives each line as valid UTF-8 without its line ending, and how many bytes were written for it.
	Emit    func(text string, written int)
	Max     int // replaces MaxLineBytes unless it is 0
	partial []byte
}

// Write never fails. It keeps an unfinished line for the next call.
func (l *Lines) Write(b []byte) (int, error) {
	l.partial = append(l.partial, b...)
	limit := cmp.Or(l.Max, MaxLineBytes)
	for rest := l.partial; ; {
		line, _, complete := bytes.Cut(rest[:min(len(rest), limit+1)], []byte("\n"))
		if len(line) > limit {
			cut := limit
			for cut > limit-utf8.UTFMax && !utf8.RuneStart(rest[cut]) {
				cut--
			}
			line, rest = rest[:cut], rest[cut:]
		} else if complete {
			rest = rest[len(line)+1:]
		} else {
			l.partial = append(l.partial[:0], rest...)
			return len(b), nil
		}
		l.emit(line)
	}
}

// Flush emits the unfinished line, if there is one.
func (l *Lines) Flush() {
	if len(l.partial) > 0 {
		l.emit(l.partial)
		l.partial = l.partial[:0]
	}
}

func (l *Lines) emit(line []byte) {
	l.Emit(strings.ToValidUTF8(strings.TrimSuffix(string(line), "\r"), "?"), len(line))
}
