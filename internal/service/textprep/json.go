package textprep

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// MaxRecordBytes is the size of the largest JSON record or CSV row.
const MaxRecordBytes = 16 << 20

var errTooLong = fmt.Errorf("a record is longer than %d MiB", MaxRecordBytes>>20)

// BlankMalformed copies JSON records, one to a line, and replaces each malformed one by an empty
// object: the OpenX SerDe reads it as a row of NULLs. It reports whether it replaced any.
func BlankMalformed(ctx context.Context, w io.Writer, r io.Reader) (replaced bool, err error) {
	records, out := bufio.NewScanner(r), bufio.NewWriter(w)
	records.Buffer(make([]byte, 64<<10), MaxRecordBytes)
	records.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		rest := bytes.TrimLeft(data, " \t\r\n")
		skipped, end := len(data)-len(rest), recordEnd(rest)
		if end < 0 && (!atEOF || len(rest) == 0) {
			return skipped, nil, nil
		} else if end < 0 {
			end = len(rest)
		}
		record := rest[:end]
		if record[0] == '{' && readable(record) && utf8.Valid(record) {
			return skipped + end, record, nil
		}
		// A record that was cut off inside a string swallows those that were joined to it.
		if joint := bytes.Index(record, []byte(`}{"`)); joint >= 0 {
			end = joint + 1
		}
		replaced = true
		return skipped + end, []byte("{}"), ctx.Err()
	})
	for records.Scan() {
		_, _ = out.Write(records.Bytes()) // the next write repeats the error
		if err := out.WriteByte('\n'); err != nil {
			return replaced, err
		}
	}
	if errors.Is(records.Err(), bufio.ErrTooLong) {
		return replaced, errTooLong
	}
	return replaced, errors.Join(records.Err(), out.Flush())
}

// nonFinite turns the numbers that JSON lacks into text that is valid only as a value or inside a string.
var nonFinite = strings.NewReplacer("NaN", "[]", "-Infinity", "[]", "Infinity", "[]")

// readable reports whether a record is JSON, allowing the NaN and Infinity that Python writes and DuckDB reads.
func readable(record []byte) bool {
	return json.Valid(record) || json.Valid([]byte(nonFinite.Replace(string(record))))
}

// recordEnd returns the length of the record that data begins with, or -1 if it needs more data.
// A record may span lines. A malformed one ends where the next one seems to begin.
func recordEnd(data []byte) int {
	if len(data) > 0 && data[0] != '{' {
		for i, c := range data {
			if c == '\n' || bytes.HasPrefix(data[i:], []byte(`{"`)) {
				return i
			}
		}
		return -1
	}
	depth, inString, escaped := 0, false, false
	for i, c := range data {
		switch {
		case inString && c == '\n':
			return i
		case inString:
			inString, escaped = escaped || c != '"', !escaped && c == '\\'
		case c == '"':
			inString = true
		case c == '{' && i > 0 && strings.IndexByte(":,[ \t", data[i-1]) < 0:
			return i
		case c == '{':
			depth++
		case c == '}':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
	return -1
}
