package duckdb

import (
	"bufio"
	"errors"
	"slices"
)

// Rows arrive as CSV in which every value is quoted and NULL is an empty field. encoding/csv cannot
// read that: it does not report quotes, skips empty lines and changes line ends inside values.
const (
	outputOptions = "FORMAT csv, HEADER false, FORCE_QUOTE *, USE_TMP_FILE false"
	// endMarker follows the output of each command. It has no quotes, so no row can imitate it.
	endMarker = "END\n"

	maxRowBytes = 32 << 20
)

var errOutputEnded = errors.New("the output of DuckDB ended early")

// readRows calls emit for each row before endMarker. The slice and its pointers are reused.
func readRows(in *bufio.Reader, emit func([]*string) error) error {
	var (
		data   []byte
		ends   []int // of each field in data; -1 for NULL
		values []string
		row    []*string
	)
	for {
		c, err := in.ReadByte()
		if err != nil {
			return errOutputEnded
		}
		end := -1
		if c == '"' {
			if data, c, err = appendQuoted(data, in); err != nil {
				return err
			}
			end = len(data)
		}
		if c != ',' && c != '\n' {
			if rest, _ := in.ReadSlice('\n'); len(ends) == 0 && end < 0 && string(c)+string(rest) == endMarker {
				return nil
			}
			return errorf(Internal, "DuckDB wrote output that is not a row")
		}
		if ends = append(ends, end); c == ',' {
			continue
		}
		text, start := string(data), 0
		values, row = slices.Grow(values[:0], len(ends)), row[:0]
		for _, end := range ends {
			if end < 0 {
				row = append(row, nil)
				continue
			}
			values, start = append(values, text[start:end]), end
			row = append(row, &values[len(values)-1])
		}
		if err := emit(row); err != nil {
			return err
		}
		data, ends = data[:0], ends[:0]
	}
}

// appendQuoted reads a value whose opening quote is consumed, and the byte that follows it.
func appendQuoted(data []byte, in *bufio.Reader) ([]byte, byte, error) {
	for {
		part, err := in.ReadSlice('"')
		if data = append(data, part...); len(data) > maxRowBytes {
			return nil, 0, errorf(Exhausted, "a row is larger than %d MiB", maxRowBytes>>20)
		}
		if err == bufio.ErrBufferFull {
			continue
		}
		c, err := in.ReadByte()
		if err != nil {
			return nil, 0, errOutputEnded
		}
		if c != '"' {
			return data[:len(data)-1], c, nil
		}
	}
}

// readText returns the output before endMarker, which must not have a line of the caller's choice.
func readText(in *bufio.Reader) (string, error) {
	var text []byte
	for len(text) <= maxRowBytes {
		line, err := in.ReadSlice('\n')
		if err != nil && err != bufio.ErrBufferFull {
			return "", errOutputEnded
		}
		if string(line) == endMarker {
			return string(text), nil
		}
		text = append(text, line...)
	}
	return "", errorf(Exhausted, "the output is larger than %d MiB", maxRowBytes>>20)
}
