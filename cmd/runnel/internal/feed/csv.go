package feed

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// csvSeparators are accepted together. A row is sent as it is, so they only decide where a
// quoted field can start.
const csvSeparators = ",;\t|"

// nextRow joins lines while a quoted field is open. Package encoding/csv cannot be used: it
// returns fields instead of the row's bytes, and has no size limit.
func (s *Scanner) nextRow() (Record, error) {
	row, err := s.nextNonBlank()
	if err != nil {
		return row, err
	}
	if row.Err != nil { // its quotes were not seen
		return Record{}, inputError(row.Line, &TooLongError{s.limit})
	}
	for open, _ := scanQuotes(row.Text, false); open; {
		more, err := s.nextLine()
		switch {
		case errors.Is(err, io.EOF):
			return Record{}, inputError(row.Line, errors.New("a quoted CSV field is never closed"))
		case err != nil:
			return Record{}, err
		case more.Err != nil || len(row.Text)+1+len(more.Text) > s.limit:
			return Record{}, inputError(row.Line, fmt.Errorf("a quoted CSV field is not closed: %w", &TooLongError{s.limit}))
		}
		var stray bool
		if open, stray = scanQuotes(more.Text, true); stray {
			return Record{}, inputError(row.Line, fmt.Errorf(`a quoted CSV field ends in the middle of a field in line %d; close it, or write a quote inside it as ""`, more.Line))
		}
		row.Text, row.LastLine = append(append(row.Text, '\n'), more.Text...), more.Line
	}
	return row, nil
}

// scanQuotes reports whether a quoted field is open at the end of line, given whether one is open
// at its start, and whether text follows a closing quote. A quote inside an unquoted field, as
// in 5" disk, is ordinary text.
func scanQuotes(line []byte, open bool) (stillOpen, stray bool) {
	fieldStart, closed := !open, false
	for _, c := range line {
		switch {
		case open:
			open, closed = c != '"', c == '"'
		case c == '"' && (fieldStart || closed): // directly after a closing quote, it is an escaped one
			open, fieldStart = true, false
		case strings.IndexByte(csvSeparators, c) >= 0:
			fieldStart, closed = true, false
		case c != ' ':
			stray = stray || closed
			fieldStart, closed = false, false
		}
	}
	return open, stray
}
