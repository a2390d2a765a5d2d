package awsapi

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
)

// unpackStep is how much memory is charged first for what comes out.
const unpackStep = 256 << 10

func encodingOf(r *http.Request) string {
	return strings.ToLower(strings.TrimSpace(r.Header.Get("Content-Encoding")))
}

// compressed reports whether unpack would expand the body of r.
func compressed(r *http.Request) bool {
	encoding := encodingOf(r)
	return encoding == "gzip" || encoding == "deflate"
}

// unpack decompresses a body that was sent compressed. What comes out is bounded like any
// body, and charged as it grows: a little that becomes much gets no more memory than its
// sender could have had without.
func (bs *bodies) unpack(r *http.Request, b *body) *Error {
	encoding := encodingOf(r)
	if encoding == "" || encoding == "identity" {
		return nil
	}
	packed := int64(len(b.buf))
	from, fault := unpacker(encoding, b.buf)
	if fault != nil {
		return fault
	}
	var out []byte
	for {
		if len(out) == cap(out) {
			to := min(MaxBody+1, max(unpackStep, 2*len(out)))
			if fault := bs.charge(r.Context(), r, b, packed+int64(to)); fault != nil {
				return fault
			}
			out = slices.Grow(out, to-len(out))[:len(out):to]
		}
		n, err := from.Read(out[len(out):cap(out)])
		out = out[:len(out)+n]
		switch {
		case len(out) > MaxBody:
			return errTooLarge
		case errors.Is(err, io.EOF):
			b.buf = out
			bs.settle(b)
			b.turn.shrink(b.charged)
			return nil
		case err != nil:
			return &Error{Code: CodeSerialization}
		}
	}
}

// unpacker reads what was compressed. As deflate some send what the standard says, with
// a head and a sum, and some do without.
func unpacker(encoding string, packed []byte) (io.Reader, *Error) {
	var r io.Reader
	var err error
	switch encoding {
	case "gzip":
		r, err = gzip.NewReader(bytes.NewReader(packed))
	case "deflate":
		if r, err = zlib.NewReader(bytes.NewReader(packed)); err != nil {
			return flate.NewReader(bytes.NewReader(packed)), nil
		}
	default:
		return nil, &Error{Code: CodeSerialization, Message: messageEncoding}
	}
	if err != nil {
		return nil, &Error{Code: CodeSerialization}
	}
	return r, nil
}
