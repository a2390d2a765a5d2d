package direct

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/storage/internal/journal"
)

const (
	directAlign = 4 << 10  // of addresses, offsets and lengths; no common disk has larger sectors
	directPiece = 1 << 20  // the most that goes to the disk at once
	cachedEnd   = 32 << 10 // of a table goes through the page cache: its index, which is read next
)

// Wrap has logs and tables on the machine's own file system written past
// the kernel's page cache (docs/internals/design/storage.md#direct-writes).
func Wrap(fs vfs.FS) vfs.FS {
	if fs != vfs.Default {
		return fs
	}
	return directFS{fs}
}

type directFS struct{ vfs.FS }

func (d directFS) Unwrap() vfs.FS { return d.FS }

func (d directFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	if err != nil {
		return nil, err
	}
	return direct(f, name), nil
}

func (d directFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.ReuseForWrite(from, to, c)
	if err != nil {
		return nil, err
	}
	return direct(f, to), nil
}

// direct leaves other files as they are, and all where the file system knows no O_DIRECT.
func direct(f vfs.File, name string) vfs.File {
	kind := filepath.Ext(name)
	if kind != ".log" && kind != ".sst" || setDirect(f, true) != nil {
		return f
	}
	if journal.IsFile(name) {
		return alignedFile{f}
	}
	return &directFile{File: f, piece: pieces.Get().(*[directPiece]byte), direct: true, padded: kind == ".log"}
}

// alignedFile has O_DIRECT set, for a writer that aligns its own buffers.
type alignedFile struct{ vfs.File }

// WriteAt falls back to the page cache if the file system wants another alignment, or a short
// write has spoiled ours.
func (f alignedFile) WriteAt(p []byte, offset int64) (int, error) {
	n, err := f.File.WriteAt(p, offset)
	if !errors.Is(err, unix.EINVAL) {
		return n, err
	}
	if err := setDirect(f.File, false); err != nil {
		return n, err
	}
	return f.File.WriteAt(p, offset)
}

var pieces = sync.Pool{New: func() any {
	b := make([]byte, directPiece+directAlign)
	skip := -int(uintptr(unsafe.Pointer(&b[0]))) & (directAlign - 1)
	return (*[directPiece]byte)(b[skip:])
}}

// directFile is written from its start on, by one goroutine at a time. It holds what is
// written until a piece is full, a sync or the close: before a sync not even kill -9 is
// survived. A page that is written in part is written again with what follows.
type directFile struct {
	vfs.File
	direct bool // O_DIRECT is set
	// padded: zeros may follow the end, as in a log. If not, the end goes through
	// the page cache, which takes any length.
	padded bool

	piece *[directPiece]byte
	at    int64 // of piece in the file
	held  int   // bytes of piece
	dirty bool  // the file lacks some of them
	err   error // why it is closed; after a failure nobody knows what it holds
}

func (f *directFile) Write(p []byte) (n int, err error) {
	for f.err == nil && n < len(p) {
		copied := copy(f.piece[f.held:], p[n:])
		n, f.held, f.dirty = n+copied, f.held+copied, true
		if f.held == directPiece {
			_ = f.flush() // it is f.err
		}
	}
	return n, f.err
}

// flush hands what is held to the kernel.
func (f *directFile) flush() error {
	if f.err != nil || !f.dirty {
		return f.err
	}
	if err := f.writeHeld(); err != nil {
		// Pebble never closes a file whose sync fails: it would keep its space on a full disk.
		return errors.Join(err, f.end(err))
	}
	whole := f.held &^ (directAlign - 1)
	f.at, f.held, f.dirty = f.at+int64(whole), copy(f.piece[:], f.piece[whole:f.held]), false
	return nil
}

// end closes the file; all later calls fail with why.
func (f *directFile) end(why error) error {
	pieces.Put(f.piece)
	f.piece, f.err = nil, why
	return f.File.Close()
}

func (f *directFile) writeHeld() error {
	done := 0
	if n := f.directBytes(); n > 0 {
		clear(f.piece[min(f.held, n):n])
		_, err := f.WriteAt(f.piece[:n], f.at)
		switch {
		case err == nil && n < f.held:
			done = n
		case !errors.Is(err, unix.EINVAL): // it wants another alignment, or a short write has spoiled ours
			return err
		}
	}
	if f.direct {
		f.direct = false
		if err := setDirect(f.File, false); err != nil {
			return err
		}
	}
	_, err := f.WriteAt(f.piece[done:f.held], f.at+int64(done))
	return err
}

// directBytes is how much of the piece goes past the page cache.
func (f *directFile) directBytes() int {
	switch {
	case !f.direct:
		return 0
	case f.padded || f.held%directAlign == 0:
		return (f.held + directAlign - 1) &^ (directAlign - 1)
	}
	return max(f.held-cachedEnd, 0) &^ (directAlign - 1)
}

func (f *directFile) Sync() error {
	if err := f.flush(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *directFile) SyncData() error {
	if err := f.flush(); err != nil {
		return err
	}
	return f.File.SyncData()
}

// SyncTo asks for pages to be written out early, and promises nothing. There are none.
func (f *directFile) SyncTo(int64) (fullSync bool, err error) { return false, f.err }

func (f *directFile) Close() error {
	if err := f.flush(); err != nil {
		return err
	}
	return f.end(os.ErrClosed)
}

func setDirect(f vfs.File, on bool) error {
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err == nil {
		if flags &^= unix.O_DIRECT; on {
			flags |= unix.O_DIRECT
		}
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags)
	}
	if err != nil {
		return fmt.Errorf("set O_DIRECT to %t: %w", on, err)
	}
	return nil
}
