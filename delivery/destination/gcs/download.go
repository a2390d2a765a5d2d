package gcs

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"

	"github.com/runnel-io/runnel/delivery/objectname"
)

// Open implements destination.Archive. The last Read fails if the content does not match its checksum.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return s.download(ctx, name, 0, -1)
}

// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
// positive. The error for a missing object matches fs.ErrNotExist.
func (s *Store) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return s.download(ctx, name, offset, offset+length)
}

// download reads an object, and resumes where a connection breaks.
type download struct {
	store *Store
	ctx   context.Context
	name  string

	offset, end int64 // of the bytes still to be read; end is -1 for the end of the object
	body        io.ReadCloser
	generation  string // of the object; "" if the download cannot resume
	wantCRC     string // "" if it is not checked
	crc         uint32
}

func (s *Store) download(ctx context.Context, name string, offset, end int64) (io.ReadCloser, error) {
	if err := objectname.Check(name); err != nil {
		return nil, err
	}
	d := &download{store: s, ctx: ctx, name: name, offset: offset, end: end}
	err := s.retry(ctx, d.connect)
	if statusOf(err) == http.StatusNotFound {
		err = notFoundError{err}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.url(name), err)
	}
	return d, nil
}

// notFoundError keeps the server's text, which says whether the bucket or the object is missing.
type notFoundError struct{ error }

func (notFoundError) Is(target error) bool { return target == fs.ErrNotExist }

func (d *download) connect() error {
	q := url.Values{"alt": {"media"}}
	if d.generation != "" {
		q.Set("generation", d.generation) // so that two versions of the object are never mixed
	}
	req := request{method: http.MethodGet, url: d.store.objectURL(d.name) + "?" + q.Encode(), expected: []int{http.StatusOK}}
	if d.offset > 0 || d.end >= 0 {
		span := fmt.Sprintf("bytes=%d-", d.offset)
		if d.end >= 0 {
			span += fmt.Sprint(d.end - 1)
		}
		// Without Accept-Encoding, Google decompresses an object that is stored with gzip, and ignores the range.
		req.header = http.Header{"Range": {span}, "Accept-Encoding": {"gzip"}}
		req.expected = append(req.expected, http.StatusPartialContent)
	}
	response, err := d.store.start(d.ctx, req)
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		d.body = http.NoBody
		return nil
	}
	if err != nil {
		return err
	}
	if span := response.Header.Get("Content-Range"); (span != "" || d.offset > 0) && !strings.HasPrefix(span, fmt.Sprintf("bytes %d-", d.offset)) {
		_ = response.Body.Close() // nothing of it is used
		return finalError{fmt.Errorf("asked for the bytes from %d, but the server sent the range %.100q", d.offset, span)}
	}
	d.body = response.Body
	if response.Uncompressed || req.header == nil && response.Header.Get("X-Goog-Stored-Content-Encoding") == "gzip" {
		return nil // offsets and the checksum refer to the compressed bytes
	}
	d.generation = response.Header.Get("X-Goog-Generation")
	if req.header == nil {
		for hash := range strings.SplitSeq(strings.Join(response.Header.Values("X-Goog-Hash"), ","), ",") {
			if crc, ok := strings.CutPrefix(strings.TrimSpace(hash), "crc32c="); ok {
				d.wantCRC = crc
			}
		}
	}
	return nil
}

func (d *download) Read(p []byte) (n int, err error) {
	if d.end >= 0 {
		if p = p[:min(int64(len(p)), d.end-d.offset)]; d.offset == d.end {
			return 0, io.EOF
		}
	}
	ended := false
	err = d.store.retry(d.ctx, func() (err error) {
		if d.body == nil {
			if err := d.connect(); err != nil {
				return err
			}
		}
		n, err = d.body.Read(p)
		if ended = err == io.EOF; err == nil || ended {
			return nil
		}
		if d.generation == "" {
			return finalError{err}
		}
		_ = d.body.Close() // it has already failed
		if d.body = nil; n > 0 {
			return nil // the next Read reconnects
		}
		return err
	})
	d.offset += int64(n)
	if d.wantCRC != "" {
		if d.crc = crc32.Update(d.crc, castagnoli, p[:n]); ended && encodeCRC(d.crc) != d.wantCRC {
			err = errors.New("the downloaded bytes do not match the object's CRC32C checksum")
		}
	}
	switch {
	case err != nil:
		return n, err
	case ended:
		return n, io.EOF
	}
	return n, nil
}

func (d *download) Close() error {
	body := d.body
	if d.body, d.generation = http.NoBody, ""; body == nil {
		return nil
	}
	return body.Close()
}
