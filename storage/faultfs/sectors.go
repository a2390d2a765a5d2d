package faultfs

import (
	"io/fs"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const sectorBytes = 4096

// BadSectors is a set of 4 KiB sectors whose reads fail with EIO. The zero value is empty. It is safe for
// concurrent use.
type BadSectors struct {
	mu     sync.Mutex
	byPath map[string][]int64
}

// Add makes the sector at an offset of a file unreadable, until another file takes that name.
func (b *BadSectors) Add(path string, at int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byPath == nil {
		b.byPath = map[string][]int64{}
	}
	b.byPath[path] = append(b.byPath[path], at/sectorBytes*sectorBytes)
}

// Wrap returns a file system whose files fail in ReadAt at the bad sectors.
func (b *BadSectors) Wrap(files vfs.FS) vfs.FS { return sectorFS{files, b} }

// readable returns how many of n bytes from off on precede the first bad sector.
func (b *BadSectors) readable(path string, off int64, n int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, start := range b.byPath[path] {
		if off < start+sectorBytes {
			n = int(min(int64(n), max(0, start-off)))
		}
	}
	return n
}

func (b *BadSectors) forget(path string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.byPath, path)
}

type sectorFS struct {
	vfs.FS
	bad *BadSectors
}

func (s sectorFS) Unwrap() vfs.FS { return s.FS }

func (s sectorFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := s.FS.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	return sectorFile{f, name, s.bad}, nil
}

func (s sectorFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	s.bad.forget(name)
	return s.FS.Create(name, c)
}

func (s sectorFS) Rename(from, to string) error {
	s.bad.forget(to)
	return s.FS.Rename(from, to)
}

func (s sectorFS) Link(from, to string) error {
	s.bad.forget(to)
	return s.FS.Link(from, to)
}

type sectorFile struct {
	vfs.File
	path string
	bad  *BadSectors
}

func (f sectorFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p[:f.bad.readable(f.path, off, len(p))], off)
	if err == nil && n < len(p) {
		err = &fs.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
	}
	return n, err
}
