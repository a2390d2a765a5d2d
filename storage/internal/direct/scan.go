package direct

import (
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/storage/internal/iobuf"
)

const scanWindow = 2 << 20

// Scanner reads a file in large windows that bypass the page cache. A cached page would hide damage on
// the disk, and a scan of everything would evict what readers need. It is efficient for ascending
// offsets, and belongs to one goroutine.
type Scanner struct {
	vfs.File
	buf    []byte
	free   func()
	window []byte // the part of buf that holds the bytes from start on
	start  int64
	// Reads before slowUntil take one sector at a time, because a larger read has failed.
	slowUntil int64
}

// NewScanner takes over f, which nothing else may read afterwards.
func NewScanner(f vfs.File) *Scanner {
	s := &Scanner{File: f}
	if f.Fd() != vfs.InvalidFd {
		_ = setDirect(f, true) // not every file system has direct I/O
		s.buf, s.free = iobuf.New(scanWindow)
	}
	return s
}

// ReadAt implements io.ReaderAt.
func (s *Scanner) ReadAt(p []byte, off int64) (n int, err error) {
	if s.buf == nil {
		return s.File.ReadAt(p, off)
	}
	for n < len(p) {
		part, err := s.View(off+int64(n), len(p)-n)
		if err != nil {
			return n, err
		}
		n += copy(p[n:], part)
	}
	return n, nil
}

// View returns between 1 and n bytes from off on. They are valid until the next call.
func (s *Scanner) View(off int64, n int) ([]byte, error) {
	if s.buf == nil {
		p := make([]byte, n)
		if got, err := s.File.ReadAt(p, off); got < n {
			return nil, errors.Join(io.EOF, err)
		}
		return p, nil
	}
	if off < s.start || off >= s.start+int64(len(s.window)) {
		if err := s.fill(off); err != nil {
			return nil, err
		}
	}
	rest := s.window[off-s.start:]
	return rest[:min(n, len(rest))], nil
}

func (s *Scanner) fill(off int64) error {
	size := scanWindow
	if off < s.slowUntil {
		size = iobuf.Align
	}
	s.start = off &^ (iobuf.Align - 1)
	n, err := s.File.ReadAt(s.buf[:size], s.start)
	s.window = s.buf[:n]
	switch {
	case off < s.start+int64(n):
		return nil
	case n%iobuf.Align != 0: // the read after a partial sector is unaligned, and may fail in any way
		return io.EOF
	case size == iobuf.Align || errors.Is(err, io.EOF):
		return err
	}
	s.slowUntil = s.start + scanWindow
	return s.fill(off)
}

// Close closes the file.
func (s *Scanner) Close() error {
	if s.buf != nil {
		s.free()
	}
	return s.File.Close()
}
