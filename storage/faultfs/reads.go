package faultfs

import "github.com/cockroachdb/pebble/v2/vfs"

// HookReads returns a file system that calls opening before it opens a file for reading. The result, unless it is
// nil, is called before each ReadAt of that file. Both may block, and may be called by many goroutines.
func HookReads(fs vfs.FS, opening func(path string) (reading func())) vfs.FS {
	return readHookFS{fs, opening}
}

type readHookFS struct {
	vfs.FS
	opening func(path string) (reading func())
}

func (h readHookFS) Unwrap() vfs.FS { return h.FS }

func (h readHookFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	reading := h.opening(name)
	f, err := h.FS.Open(name, options...)
	if err != nil || reading == nil {
		return f, err
	}
	return readHookFile{f, reading}, nil
}

type readHookFile struct {
	vfs.File
	reading func()
}

func (f readHookFile) ReadAt(p []byte, off int64) (int, error) {
	f.reading()
	return f.File.ReadAt(p, off)
}
