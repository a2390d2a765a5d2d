package backend

import (
	"crypto/md5"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

func TestVerifierWithholdsTheEndOfABadBody(t *testing.T) {
	const text, crc = "hello", "NhCmhg=="
	errSignature, sum := errors.New("wrong signature"), md5.Sum([]byte(text))
	for name, c := range map[string]struct {
		body store.Body
		end  error // of the sender's reader
		want error
	}{
		"correct":   {body: store.Body{Size: 5, MD5: sum[:], Algorithm: "CRC32", Checksum: func() string { return crc }}},
		"checksum":  {body: store.Body{Size: 5, Algorithm: "CRC32", Checksum: func() string { return "" }}, want: store.ErrBadDigest},
		"MD5":       {body: store.Body{Size: 5, MD5: make([]byte, md5.Size)}, want: store.ErrBadDigest},
		"signature": {body: store.Body{Size: 5}, end: errSignature, want: errSignature},
		"longer":    {body: store.Body{Size: 4}, want: store.ErrTooLarge},
		"shorter":   {body: store.Body{Size: 6}, want: io.ErrUnexpectedEOF},
		"limit":     {body: store.Body{Size: 5, Limit: 4}, want: store.ErrTooLarge},
	} {
		for _, pace := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, iotest.DataErrReader} {
			var from io.Reader = strings.NewReader(text)
			if c.end != nil {
				from = io.MultiReader(from, iotest.ErrReader(c.end))
			}
			c.body.Reader = pace(from)
			got, err := io.ReadAll(Verify(c.body))
			if complete := int64(len(got)) == c.body.Size; !errors.Is(err, c.want) || complete != (c.want == nil) {
				t.Errorf("%s: read %q with error %v; want %v", name, got, err, c.want)
			}
		}
	}
}
