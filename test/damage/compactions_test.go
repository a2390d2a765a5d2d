package damage

import (
	"bytes"
	"runtime/debug"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// holdCompactions makes compactions wait before their next read. Otherwise one could replace a new table
// before a test has damaged it.
func (m *member) holdCompactions() (release func()) {
	released := make(chan struct{})
	m.held.Store(&released)
	return func() {
		m.held.Store(nil)
		close(released)
	}
}

type holdingFS struct {
	vfs.FS
	m *member
}

func (h holdingFS) Unwrap() vfs.FS { return h.FS }

func (h holdingFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := h.FS.Open(name, options...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return holdingFile{f, h.m}, nil
}

type holdingFile struct {
	vfs.File
	m *member
}

func (f holdingFile) ReadAt(p []byte, off int64) (int, error) {
	if released := f.m.held.Load(); released != nil && bytes.Contains(debug.Stack(), []byte(".compact1(")) {
		<-*released
	}
	return f.File.ReadAt(p, off)
}
