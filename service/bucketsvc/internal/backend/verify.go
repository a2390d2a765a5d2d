package backend

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"hash"
	"io"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/checksum"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// Verifier reads a body and verifies its length and checksums.
//
// If the length is known, Read withholds the final bytes until the body has ended and proved correct. A
// server that is sent a Verifier with that Content-Length therefore never receives a complete body that is
// corrupt, or whose signature is wrong, and cannot store one.
type Verifier struct {
	body     store.Body
	read     int64
	md5, sum hash.Hash // each may be nil
	err      error     // io.EOF once the body is verified
}

// Verify returns a Verifier. A negative body.Size means that the length is unknown.
func Verify(body store.Body) *Verifier {
	v := &Verifier{body: body, sum: checksum.New(body.Algorithm)}
	if body.MD5 != nil {
		v.md5 = md5.New()
	}
	v.err = v.checkLimit(body.Size)
	return v
}

func (v *Verifier) checkLimit(size int64) error {
	if limit := v.body.Limit; limit > 0 && size > limit {
		return fmt.Errorf("%w of %d bytes; use a multipart upload with smaller parts", store.ErrTooLarge, limit)
	}
	return nil
}

func (v *Verifier) Read(p []byte) (n int, err error) {
	if v.err != nil {
		return 0, v.err
	}
	size := v.body.Size
	if size >= 0 {
		p = p[:min(int64(len(p)), size-v.read)]
	}
	if len(p) > 0 {
		n, err = v.body.Read(p)
	}
	for _, h := range []hash.Hash{v.md5, v.sum} {
		if h != nil {
			h.Write(p[:n])
		}
	}
	if v.read += int64(n); err == nil && v.read == size {
		err = v.expectEnd()
	}
	if tooLarge := v.checkLimit(v.read); tooLarge != nil {
		err = tooLarge
	} else if err == io.EOF {
		err = v.finish()
	}
	if v.err = err; err != nil && err != io.EOF {
		n = 0
	}
	return n, err
}

// expectEnd reads past the last byte, which is when a request's signature and trailers are checked.
func (v *Verifier) expectEnd() error {
	n, err := io.ReadFull(v.body, make([]byte, 1))
	if n > 0 {
		return fmt.Errorf("%w (it has more than the announced %d bytes)", store.ErrTooLarge, v.body.Size)
	}
	return err
}

func (v *Verifier) finish() error {
	switch {
	case v.read < v.body.Size:
		return io.ErrUnexpectedEOF
	case v.md5 != nil && !bytes.Equal(v.body.MD5, v.md5.Sum(nil)):
		return fmt.Errorf("%w (Content-MD5)", store.ErrBadDigest)
	case v.body.Checksum != nil && v.body.Checksum() != v.Digest().Checksum:
		return fmt.Errorf("%w (%s)", store.ErrBadDigest, v.body.Algorithm)
	}
	return io.EOF
}

// Err returns why the body was rejected, or nil.
func (v *Verifier) Err() error {
	if v.err == io.EOF {
		return nil
	}
	return v.err
}

// Digest returns the checksum of what has been read. It has no ETag.
func (v *Verifier) Digest() store.Digest {
	if v.sum == nil {
		return store.Digest{}
	}
	return store.Digest{Algorithm: v.body.Algorithm, Checksum: checksum.Value(v.sum)}
}
