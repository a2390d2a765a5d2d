package trinoclient

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// maxValueBytes limits a row, and each other member of a response.
const maxValueBytes = 32 << 20

// Column describes a column of a result.
type Column struct {
	Name, Type    string
	TypeSignature Type
}

// Type is a type with its parameters.
type Type struct {
	RawType   string
	Arguments []struct {
		Kind  string // LONG, TYPE or NAMED_TYPE
		Value json.RawMessage
	}
}

// Error is the failure of a statement, as Trino reports it.
type Error struct {
	Message, ErrorName, ErrorType string
	ErrorLocation                 struct{ LineNumber, ColumnNumber int }
	FailureInfo                   *Failure
}

// Failure is an exception in Trino.
type Failure struct {
	Message string
	Cause   *Failure
}

func (e *Error) Error() string { return e.ErrorName + ": " + e.Message }

// Texts runs a statement with a small result, and returns its first column, which must be a varchar.
func (c *Client) Texts(ctx context.Context, sql string) (texts []string, err error) {
	_, err = c.Run(ctx, Statement{SQL: sql, Row: func(values []string) error {
		texts = append(texts, "")
		return malformed(json.Unmarshal([]byte(values[0]), &texts[len(texts)-1]))
	}})
	return texts, err
}

// result reads the pages of one statement.
type result struct {
	Statement
	next    string // the path of the latest page that a response has named
	more    bool
	columns int
	updated int64

	in     *bufio.Reader
	buffer []byte
	commas []int // in buffer, directly inside the outermost brackets
	values []string
}

func malformed(err error) error {
	if err == nil {
		return nil
	}
	return stream.Errorf(stream.CodeUnavailable, "cannot read Trino's response: %v", err)
}

func (r *result) readPage(body io.Reader) error {
	r.in.Reset(body)
	r.more = false
	identified := false
	err := r.each('{', '}', func() error {
		var key string
		if err := r.decode(&key); err != nil {
			return err
		}
		r.take(':')
		identified = identified || key == "id"
		return r.readMember(key)
	})
	if err == nil && !identified {
		return malformed(errors.New("it has no query ID"))
	}
	if err == nil {
		r.take(0) // reaches the end of the body, so that the connection is reused
	}
	return err
}

func (r *result) readMember(key string) error {
	switch {
	case key == "data":
		return r.each('[', ']', r.readRow)
	case key == "updateCount":
		return r.decode(&r.updated)
	case key == "error":
		failure := &Error{}
		if err := r.decode(failure); err != nil {
			return err
		}
		return failure
	case key == "nextUri":
		var text string
		if err := r.decode(&text); err != nil {
			return err
		}
		// The host is ignored, so credentials go only to the configured one.
		u, err := url.Parse(text)
		if err != nil || !strings.HasPrefix(u.Path, "/") {
			return malformed(errors.New("its nextUri is invalid"))
		}
		r.next, r.more = u.RequestURI(), true
		return nil
	case key == "columns" && r.columns == 0:
		var columns []Column
		err := r.decode(&columns)
		if r.columns = len(columns); err != nil || r.Columns == nil || r.columns == 0 {
			return err
		}
		return r.Columns(columns)
	}
	return r.readValue()
}

func (r *result) readRow() error {
	if err := r.readValue(); err != nil || r.Row == nil {
		return err
	}
	row := trimSpace(string(r.buffer)) // one allocation for all values
	if len(r.commas)+1 != r.columns || len(row) < 3 || row[0] != '[' || row[len(row)-1] != ']' {
		return malformed(errors.New("a row does not match the columns"))
	}
	r.values, r.commas = r.values[:0], append(r.commas, len(row)-1)
	start := 1
	for _, end := range r.commas {
		r.values, start = append(r.values, trimSpace(row[start:end])), end+1
	}
	return r.Row(r.values)
}

// trimSpace is quicker than strings.TrimSpace if there is none, as in Trino's own responses.
func trimSpace(s string) string {
	for s != "" && s[0] <= ' ' {
		s = s[1:]
	}
	for s != "" && s[len(s)-1] <= ' ' {
		s = s[:len(s)-1]
	}
	return s
}

// each calls item for each member of an object or element of an array.
func (r *result) each(opening, closing byte, item func() error) error {
	if !r.take(opening) {
		return malformed(errors.New("it is not the JSON of Trino's client protocol"))
	}
	for first := true; !r.take(closing); first = false {
		if !first && !r.take(',') {
			return malformed(io.ErrUnexpectedEOF)
		}
		r.take(0)
		if err := item(); err != nil {
			return err
		}
	}
	return nil
}

// take skips white space, and consumes the next byte if it is the wanted one.
func (r *result) take(want byte) bool {
	for {
		c, err := r.in.ReadByte()
		if err != nil || c == want {
			return err == nil
		}
		if c > ' ' {
			_ = r.in.UnreadByte() // cannot fail after ReadByte
			return false
		}
	}
}

func (r *result) decode(into any) error {
	if err := r.readValue(); err != nil {
		return err
	}
	return malformed(json.Unmarshal(r.buffer, into))
}

// readValue reads one JSON value into the buffer, without validating it. A json.Decoder would be
// slower than Trino produces rows.
func (r *result) readValue() error {
	r.buffer, r.commas = r.buffer[:0], r.commas[:0]
	depth, quoted, escaped := 0, false, false
	for len(r.buffer) <= maxValueBytes {
		if _, err := r.in.Peek(1); err != nil {
			return malformed(err)
		}
		chunk, _ := r.in.Peek(r.in.Buffered())
		for i := 0; i < len(chunk); i++ {
			if escaped {
				escaped = false
				continue
			}
			if i += plainPrefix(chunk[i:]); i == len(chunk) {
				break
			}
			switch c := chunk[i]; {
			case quoted:
				quoted, escaped = c != '"', c == '\\'
			case c == '"':
				quoted = true
			case c == '[' || c == '{':
				depth++
			case depth == 0 && (c == ',' || c == ':' || c == ']' || c == '}'):
				r.consume(chunk[:i])
				return nil
			case c == ']' || c == '}':
				depth--
			case c == ',' && depth == 1 && len(r.commas) <= r.columns:
				r.commas = append(r.commas, len(r.buffer)+i)
			}
		}
		r.consume(chunk)
	}
	return stream.Errorf(stream.CodeLimitExceeded, "a row of the result is larger than %d MiB", maxValueBytes>>20)
}

var punctuation = [256]bool{'"': true, '\\': true, '[': true, ']': true, '{': true, '}': true, ',': true, ':': true}

// plainPrefix returns the number of leading bytes that cannot affect where a value ends.
func plainPrefix(text []byte) int {
	for i, c := range text {
		if punctuation[c] {
			return i
		}
	}
	return len(text)
}

func (r *result) consume(buffered []byte) {
	r.buffer = append(r.buffer, buffered...)
	_, _ = r.in.Discard(len(buffered))
}
