package textprep

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// LineDelimiter is the field delimiter with which a CSV reader takes each regular line as one field.
const LineDelimiter = "\x1f"

// QuoteLines copies each line as one quoted CSV field, except the header and the footer. As in Hadoop, a line ends
// with LF, CR or both. It reports whether a CSV reader could misread the original.
func (d Dialect) QuoteLines(w io.Writer, text io.Reader) (irregular bool, err error) {
	lines := bufio.NewScanner(text)
	lines.Buffer(make([]byte, 64<<10), MaxRecordBytes)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		i := bytes.IndexAny(data, "\r\n")
		if i < 0 || data[i] == '\n' {
			return bufio.ScanLines(data, atEOF)
		}
		if irregular = true; i+1 < len(data) && data[i+1] != '\n' {
			return i + 1, data[:i], nil
		}
		return bufio.ScanLines(data, atEOF)
	})
	out := bufio.NewWriter(w)
	var held [][]byte // the last lines, which may be the footer
	heldBytes := 0
	for n := 0; lines.Scan(); n++ {
		line := lines.Bytes()
		if !utf8.Valid(line) {
			line, irregular = repairUTF8(line), true
		}
		irregular = irregular || len(line) == 0 || d.Footer > 0 || bytes.Contains(line, []byte(LineDelimiter)) || bytes.IndexByte(line, 0) >= 0
		if n < d.Header || w == io.Discard {
			continue
		}
		held = append(held, fmt.Appendf(nil, "\"%s\"\n", bytes.ReplaceAll(line, []byte(`"`), []byte(`""`))))
		if heldBytes += len(held[len(held)-1]); len(held) > d.Footer {
			if _, err := out.Write(held[0]); err != nil {
				return false, err
			}
			heldBytes -= len(held[0])
			held[0], held = nil, held[1:]
		}
		if heldBytes > MaxRecordBytes {
			return false, fmt.Errorf("its footer is larger than %d MiB", MaxRecordBytes>>20)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return false, fmt.Errorf("a line is longer than %d MiB", MaxRecordBytes>>20)
	}
	return irregular, cmp.Or(lines.Err(), out.Flush())
}

// repairUTF8 replaces each invalid byte or incomplete character with U+FFFD, as Java does.
func repairUTF8(text []byte) (valid []byte) {
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		for n < len(text) && !utf8.FullRune(text[:n+1]) {
			n++
		}
		valid, text = utf8.AppendRune(valid, r), text[n:]
	}
	return valid
}
