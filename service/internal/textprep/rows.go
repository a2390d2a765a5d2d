package textprep

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Quoting is a way to write fields that contain delimiters, line breaks or quotes.
type Quoting int

// The quotings, in the order in which they are tried for a file whose quoting nobody declared.
const (
	Doubled     Quoting = iota // RFC 4180: a quote in a quoted field is doubled, and a backslash is text
	Backslashed                // a backslash escapes quotes and backslashes in a quoted field
	Unquoted                   // quotes are text, as in tab-separated values
)

// QuoteError is a field that does not follow the quoting.
type QuoteError struct {
	Row, Field int  // from 1, and from 0
	Unclosed   bool // the field has no closing quote; otherwise text follows that quote
}

func (e *QuoteError) Error() string {
	if e.Unclosed {
		return fmt.Sprintf("row %d has a quoted field without a closing quote", e.Row)
	}
	return fmt.Sprintf("row %d has text after a closing quote", e.Row)
}

// Rows reads delimited text strictly. Unlike encoding/csv it keeps empty lines and the carriage returns in
// fields, and it splits a row without quotes only on demand.
type Rows struct {
	Number int // of the current row, from 1

	in        *bufio.Reader
	delimiter byte
	quoting   Quoting
	line      []byte // the current row if it is not split yet, or else the values of its fields
	ends      []int  // of the fields in line; empty if the row is not split yet
	long      []byte
	values    []byte

	// What the rows so far have shown.
	firstQuoted int  // the number of the first row with a quoted field, or 0
	multiline   bool // a field has a line break
	needsQuotes bool // a quoted field has a delimiter, a quote or a line break
	unusual     bool // DuckDB might split the text differently
}

// NewRows returns a reader of text whose lines end in LF or CRLF.
func NewRows(r io.Reader, delimiter byte, quoting Quoting) *Rows {
	return &Rows{in: bufio.NewReaderSize(r, 64<<10), delimiter: delimiter, quoting: quoting}
}

func (r *Rows) readLine() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	if err == bufio.ErrBufferFull {
		for r.long = append(r.long[:0], line...); err == bufio.ErrBufferFull; r.long = append(r.long, line...) {
			if len(r.long) > MaxRecordBytes {
				return nil, errTooLong
			}
			line, err = r.in.ReadSlice('\n')
		}
		line = r.long
	}
	if err == io.EOF && len(line) > 0 {
		err = nil
	}
	return line, err
}

func withoutLineEnd(line []byte) []byte {
	for len(line) > 0 && (line[len(line)-1] == '\n' || line[len(line)-1] == '\r') {
		line = line[:len(line)-1]
	}
	return line
}

// Next advances to the next row. It returns io.EOF after the last one.
func (r *Rows) Next() error {
	line, err := r.readLine()
	if err != nil {
		return err
	}
	r.Number++
	if rest, marked := bytes.CutPrefix(line, []byte("\uFEFF")); marked { // each of concatenated files may have one
		line, r.unusual = rest, true
	}
	r.line, r.ends = withoutLineEnd(line), r.ends[:0]
	r.unusual = r.unusual || bytes.IndexByte(r.line, '\r') >= 0
	if len(r.line) > 0 && r.line[0] == ' ' && len(bytes.TrimLeft(r.line, " ")) == 0 {
		r.line, r.unusual = nil, true
	}
	if r.quoting == Unquoted || bytes.IndexByte(line, '"') < 0 {
		return nil
	}
	for r.values = r.values[:0]; ; line = line[1:] {
		if line, err = r.field(line); err != nil {
			return err
		}
		r.line, r.ends = r.values, append(r.ends, len(r.values))
		if len(line) == 0 || line[0] != r.delimiter {
			return nil
		}
	}
}

// field appends the value of the field that line begins with, and returns the text after it.
func (r *Rows) field(line []byte) (rest []byte, err error) {
	start := 0
	for start < len(line) && line[start] == ' ' && r.delimiter != '\t' && r.delimiter != ' ' {
		start++
	}
	if start == len(line) || line[start] != '"' {
		end := bytes.IndexByte(line, r.delimiter)
		if end < 0 {
			end = len(withoutLineEnd(line))
		}
		r.unusual = r.unusual || bytes.IndexByte(line[:end], '"') >= 0
		r.values = append(r.values, line[:end]...)
		return line[end:], nil
	}
	if r.firstQuoted == 0 {
		r.firstQuoted = r.Number
	}
	begin := len(r.values)
	if rest, err = r.quoted(line[start+1:]); err != nil {
		return nil, err
	}
	r.needsQuotes = r.needsQuotes || bytes.ContainsAny(r.values[begin:], string([]byte{r.delimiter, '"', '\n', '\r'}))
	for ; len(rest) > 0 && rest[0] == ' ' && r.delimiter != ' '; rest = rest[1:] {
		r.unusual = true
	}
	if len(rest) > 0 && rest[0] != r.delimiter && len(withoutLineEnd(rest)) > 0 {
		return nil, &QuoteError{Row: r.Number, Field: len(r.ends)}
	}
	r.unusual = r.unusual || start > 0
	return rest, nil
}

// quoted appends the text up to a closing quote, which may be on a later line.
func (r *Rows) quoted(line []byte) (rest []byte, err error) {
	for len(r.values) <= MaxRecordBytes {
		at := bytes.IndexByte(line, '"')
		if r.quoting == Backslashed {
			at = bytes.IndexAny(line, `"\`)
		}
		if at < 0 {
			r.values, r.multiline = append(r.values, line...), true
			if line, err = r.readLine(); err == io.EOF {
				break
			} else if err != nil {
				return nil, err
			}
			continue
		}
		c := line[at]
		r.values, line = append(r.values, line[:at]...), line[at+1:]
		switch {
		case len(line) > 0 && (line[0] == '"' || line[0] == '\\' && c == '\\'):
			c, line = line[0], line[1:]
		case c == '"':
			return line, nil
		}
		r.values = append(r.values, c)
	}
	return nil, &QuoteError{Row: r.Number, Field: len(r.ends), Unclosed: true}
}

// Blank reports whether the row is a line that is empty or has only spaces.
func (r *Rows) Blank() bool { return len(r.line) == 0 && len(r.ends) == 0 }

// Width returns the number of fields in the row.
func (r *Rows) Width() int {
	if len(r.ends) > 0 {
		return len(r.ends)
	}
	return bytes.Count(r.line, []byte{r.delimiter}) + 1
}

// Fields returns the values of the row, up to MaxFields.
func (r *Rows) Fields() []string {
	text := string(r.line)
	if len(r.ends) == 0 {
		return strings.SplitN(text, string(r.delimiter), MaxFields)
	}
	fields, start := make([]string, min(len(r.ends), MaxFields)), 0
	for i := range fields {
		fields[i], start = text[start:r.ends[i]], r.ends[i]
	}
	return fields
}

// MaxFields bounds the memory for a row, in which a field costs far more than its one byte.
const MaxFields = 100_000

// first returns the value of the row's first field.
func (r *Rows) first() []byte {
	if len(r.ends) > 0 {
		return r.line[:r.ends[0]]
	}
	if end := bytes.IndexByte(r.line, r.delimiter); end >= 0 {
		return r.line[:end]
	}
	return r.line
}

// Quoted reports whether the rows so far had a quoted field.
func (r *Rows) Quoted() bool { return r.firstQuoted > 0 }

// GuessQuoting calls read with each quoting in turn, until one fits the text. read returns its reader, and
// the first error. If no quoting fits, the error is that of RFC 4180.
//
// Commas and semicolons are common in values, so files that they delimit need a quoting. Files with other
// delimiters often have none, and their quotes count only if the first row has some or a value needs them.
func GuessQuoting(delimiter byte, read func(Quoting) (*Rows, error)) (Quoting, error) {
	optional := delimiter != ',' && delimiter != ';'
	rows, err := read(Doubled)
	if err == nil && (!optional || rows.firstQuoted <= 1 || rows.needsQuotes) {
		return Doubled, nil
	}
	if _, misquoted := errors.AsType[*QuoteError](err); err != nil && !misquoted {
		return Doubled, err
	}
	if err != nil {
		if _, other := read(Backslashed); other == nil {
			return Backslashed, nil
		}
	}
	if optional {
		if _, other := read(Unquoted); other == nil || err == nil {
			return Unquoted, other
		}
	}
	return Doubled, err
}
