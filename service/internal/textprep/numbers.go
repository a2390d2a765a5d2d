package textprep

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/runnel-io/runnel/internal/hive"
)

// DuckDB parses a JSON number with a fraction as a double, even for a string column. The functions in this
// file find the numbers that would lose digits, and turn them into strings.

func inNumber(c byte) bool {
	return '0' <= c && c <= '9' || c == '.' || c == '-' || c == '+' || c == 'e' || c == 'E'
}

func isLong(number []byte) bool {
	return len(number) > hive.DoubleDigits+1 && bytes.Count(number, []byte(".")) == 1 && !hive.FitsDouble(string(number))
}

// betweenNumbers returns a scanner of large pieces of text, none of which ends inside a number.
func betweenNumbers(r io.Reader) *bufio.Scanner {
	pieces := bufio.NewScanner(r)
	pieces.Buffer(make([]byte, 64<<10), MaxRecordBytes)
	pieces.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		end := len(data)
		for !atEOF && end > 0 && inNumber(data[end-1]) {
			end--
		}
		if end == 0 {
			return 0, nil, nil
		}
		return end, data[:end], nil
	})
	return pieces
}

// HasLongNumbers reports whether JSON text may have a fraction with more digits than a double keeps.
// For speed it does not follow strings, so such a number inside a string can count too.
func HasLongNumbers(r io.Reader) (bool, error) {
	pieces := betweenNumbers(r)
	for pieces.Scan() {
		for rest := pieces.Bytes(); ; {
			start := bytes.IndexByte(rest, '.')
			if start < 0 {
				break
			}
			end := start
			for start > 0 && inNumber(rest[start-1]) {
				start--
			}
			for end < len(rest) && inNumber(rest[end]) {
				end++
			}
			if (end == len(rest) || bytes.IndexByte([]byte(",]} \t\r\n"), rest[end]) >= 0) && isLong(rest[start:end]) {
				return true, nil
			}
			rest = rest[end:]
		}
	}
	return false, pieces.Err()
}

// QuoteLongNumbers copies JSON text, and puts quotes around the fractions that a double cannot keep.
func QuoteLongNumbers(w io.Writer, r io.Reader) error {
	pieces, out := betweenNumbers(r), bufio.NewWriter(w)
	var inString, escaped bool
	var copied []byte
	for pieces.Scan() {
		copied = copied[:0]
		for rest := pieces.Bytes(); len(rest) > 0; {
			size := 1
			switch c := rest[0]; {
			case inString:
				inString, escaped = escaped || c != '"', !escaped && c == '\\'
			case inNumber(c):
				for size < len(rest) && inNumber(rest[size]) {
					size++
				}
			default:
				inString = c == '"'
			}
			if isLong(rest[:size]) {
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
