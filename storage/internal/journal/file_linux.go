package journal

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// allocate extends a file with blocks that read as zeros, without writing them. Unlike vfs.File's
// Preallocate, it hides no space behind the end of the file.
func allocate(f vfs.File, size int64) {
	_ = unix.Fallocate(int(f.Fd()), 0, 0, size) // after a failure, writes extend the file
}

// mayBeLinked reports whether a file may have another name, such as in a copy made with cp -l.
func mayBeLinked(f vfs.File) bool {
	var stat unix.Stat_t
	return f.Fd() != vfs.InvalidFd && (unix.Fstat(int(f.Fd()), &stat) != nil || stat.Nlink != 1)
}

// dropCache evicts a file from the page cache. Each direct write would otherwise have to evict its pages.
func dropCache(f vfs.File) {
	if f.Fd() != vfs.InvalidFd {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // only a hint
	}
}
