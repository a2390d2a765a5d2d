package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"sync"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/checksum"
)

// Body is the content of an object or part, with what the sender says about it.
type Body struct {
	io.Reader
	Size  int64  // as announced, to fail early; 0 or negative if unknown
	Limit int64  // the most bytes to accept; 0 for no limit
	MD5   []byte // to verify, or nil
	// Algorithm is the checksum to compute and keep, such as CRC32, or "".
	Algorithm string
	// Checksum, if set, returns the value to verify. It is called at the end of the content, because a
	// client may send the value in a trailer.
	Checksum func() string
}

// Digest identifies content.
type Digest struct {
	ETag      string `json:"etag"` // without quotes
	Algorithm string `json:"algorithm,omitempty"`
	Checksum  string `json:"checksum,omitempty"` // ends in "-N" if it is a checksum of the checksums of N parts
}

// receive writes and verifies body. The caller must close the file, which is not synced yet.
func (s *Store) receive(ctx context.Context, body Body) (*temp, Digest, error) {
	if body.Limit > 0 && body.Size > body.Limit {
		return nil, Digest{}, tooLarge(body.Limit)
	}
	if err := s.checkSpace(body.Size); err != nil {
		return nil, Digest{}, err
	}
	t, err := s.newTemp()
	if err != nil {
		return nil, Digest{}, err
	}
	d, err := s.consume(ctx, t, body)
	if err != nil {
		t.close()
		return nil, Digest{}, err
	}
	return t, d, nil
}

func tooLarge(limit int64) error {
	return fmt.Errorf("%w of %d bytes; use a multipart upload with smaller parts", ErrTooLarge, limit)
}

func (s *Store) consume(ctx context.Context, to io.Writer, body Body) (d Digest, err error) {
	etag, sum := md5.New(), checksum.New(body.Algorithm)
	if sum != nil {
		to = io.MultiWriter(to, sum)
	}
	if err := s.copyHashing(to, &guardedReader{ctx: ctx, body: body}, etag); err != nil {
		return d, err
	}
	d.ETag = hex.EncodeToString(etag.Sum(nil))
	if sum != nil {
		d.Algorithm, d.Checksum = body.Algorithm, checksum.Value(sum)
	}
	switch {
	case body.MD5 != nil && !bytes.Equal(body.MD5, etag.Sum(nil)):
		return d, fmt.Errorf("%w (Content-MD5)", ErrBadDigest)
	case body.Checksum != nil && body.Checksum() != d.Checksum:
		return d, fmt.Errorf("%w (%s)", ErrBadDigest, body.Algorithm)
	}
	return d, nil
}

// ReadAll returns a small body after it has verified its checksums.
func (s *Store) ReadAll(ctx context.Context, body Body) ([]byte, error) {
	var data bytes.Buffer
	_, err := s.consume(ctx, &data, body)
	return data.Bytes(), err
}

// guardedReader fails when its context ends or the body exceeds its limit.
type guardedReader struct {
	ctx  context.Context
	body Body
	read int64
}

// fill reads until p is full. Unlike io.ReadFull it keeps the end of the body, io.EOF, apart from a
// reader's own io.ErrUnexpectedEOF.
func (r *guardedReader) fill(p []byte) (filled []byte, err error) {
	n := 0
	for err = context.Cause(r.ctx); err == nil && n < len(p); {
		var more int
		more, err = r.body.Read(p[n:])
		n += more
	}
	if r.read += int64(n); r.body.Limit > 0 && r.read > r.body.Limit {
		err = tooLarge(r.body.Limit)
	}
	return p[:n], err
}

const (
	smallBuffer   = 32 << 10
	largeBuffer   = 256 << 10
	pipelineDepth = 8
)

var (
	smallBuffers = sync.Pool{New: func() any { return new([smallBuffer]byte) }}
	largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}
)

// copyHashing copies from to both to and h. MD5 is slower than everything else together, so a large
// body has it computed on another goroutine. Only a few bodies at a time get the memory for that.
func (s *Store) copyHashing(to io.Writer, from *guardedReader, h hash.Hash) error {
	buffer := smallBuffers.Get().(*[smallBuffer]byte)
	defer smallBuffers.Put(buffer)
	hashNow := func(p []byte) { h.Write(p) }
	for {
		if done, err := copyOnce(to, from, buffer[:], hashNow); done {
			return err
		}
		if from.read%largeBuffer != 0 {
			continue
		}
		select {
		case s.pipelines <- struct{}{}:
			defer func() { <-s.pipelines }()
			return copyPipelined(to, from, h)
		default:
		}
	}
}

func copyPipelined(to io.Writer, from *guardedReader, h hash.Hash) (err error) {
	queue := make(chan []byte, pipelineDepth-2) // one more buffer is being filled, and one hashed
	var hasher sync.WaitGroup
	var hashErr error
	hasher.Go(supervise.Func(from.ctx, func() {
		for p := range queue { // to its end, also after a panic, so that the sender never blocks
			if hashErr == nil {
				hashErr = supervise.Call(from.ctx, func() error { h.Write(p); return nil })
			}
			largeBuffers.Put((*[largeBuffer]byte)(p[:largeBuffer]))
		}
	}))
	defer func() {
		hasher.Wait()
		err = cmp.Or(err, hashErr)
	}()
	defer close(queue)
	for {
		if done, err := copyOnce(to, from, largeBuffers.Get().(*[largeBuffer]byte)[:], func(p []byte) { queue <- p }); done {
			return err
		}
	}
}

// copyOnce copies one buffer, and then hands it to written.
func copyOnce(to io.Writer, from *guardedReader, buffer []byte, written func([]byte)) (done bool, err error) {
	p, err := from.fill(buffer)
	if err != nil && err != io.EOF {
		return true, err
	}
	if _, err := to.Write(p); err != nil {
		return true, err
	}
	written(p)
	return err == io.EOF, nil
}
