package awsjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/runnel-io/runnel/stream"
)

// ErrTooLarge is the cause of the error for a response that exceeds a limit.
var ErrTooLarge = errors.New("the response is too large")

// maxValues bounds the memory of a decoded response, where "{}," can take thirty times its size.
// The largest valid response, of 10,000 records, has half as many.
const maxValues = 100_000

// ReadBody reads a body of at most maxBytes.
func ReadBody(response *http.Response, maxBytes int64) (body []byte, err error) {
	if size := response.ContentLength; size < 0 {
		body, err = io.ReadAll(io.LimitReader(response.Body, maxBytes+1))
	} else if size <= maxBytes {
		body = make([]byte, size)
		_, err = io.ReadFull(response.Body, body)
	}
	if err != nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "cannot read the response: %w", err)
	}
	if max(response.ContentLength, int64(len(body))) > maxBytes {
		return nil, stream.Errorf(stream.CodeUnavailable, "%w: the limit is %d bytes", ErrTooLarge, maxBytes)
	}
	return body, nil
}

// Decode decodes a response.
func Decode(body []byte, output any) error {
	if bytes.Count(body, []byte{','}) > maxValues && countSeparators(body) > maxValues {
		return stream.Errorf(stream.CodeUnavailable, "%w: the limit is %d values", ErrTooLarge, maxValues)
	}
	if err := json.Unmarshal(body, output); err != nil {
		return stream.Errorf(stream.CodeUnavailable, "the response is not one of this AWS API: %.200s", err)
	}
	return nil
}

// countSeparators counts the commas outside strings.
func countSeparators(body []byte) (n int) {
	quoted := false
	for i := 0; i < len(body); i++ {
		switch c := body[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			n++
		}
	}
	return n
}
