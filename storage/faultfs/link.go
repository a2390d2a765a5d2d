package faultfs

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// LinkUnder is a file system that holds mu while it links. Who clones a MemFS that may
// be ingesting holds mu too: its Link takes a read lock twice, and a CrashClone that
// comes in between blocks both for ever.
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
