package faultfs

import (
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// LinkUnder returns a file system that holds mu during Link, Lock and ReuseForWrite. Callers of a MemFS's
// CrashClone must hold mu too: these methods take a read lock twice, and deadlock with a clone in between.
func LinkUnder(fs vfs.FS, mu sync.Locker) vfs.FS { return linkFS{fs, mu} }

type linkFS struct {
	vfs.FS
	mu sync.Locker
}

func (l linkFS) Unwrap() vfs.FS { return l.FS }

func (l linkFS) Link(oldname, newname string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.FS.Link(oldname, newname)
}

func (l linkFS) Lock(name string) (io.Closer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.FS.Lock(name)
}

func (l linkFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.FS.ReuseForWrite(from, to, c)
}
