package fswrap

import "github.com/cockroachdb/pebble/v2/vfs"

// WithFile makes dir appear to hold one more file, which can be listed and read.
func WithFile(fs vfs.FS, dir, name string, data []byte) vfs.FS { return overlayFS{fs, dir, name, data} }

type overlayFS struct {
	vfs.FS
	dir, name string
	data      []byte
}

func (o overlayFS) Unwrap() vfs.FS { return o.FS }

func (o overlayFS) List(dir string) ([]string, error) {
	names, err := o.FS.List(dir)
	if err == nil && dir == o.dir {
		names = append(names, o.name)
	}
	return names, err
}

func (o overlayFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if o.PathBase(name) == o.name {
		return vfs.NewMemFile(o.data), nil
	}
	return o.FS.Open(name, opts...)
}

func (o overlayFS) Stat(name string) (vfs.FileInfo, error) {
	if o.PathBase(name) == o.name {
		return vfs.NewMemFile(o.data).Stat()
	}
	return o.FS.Stat(name)
}
