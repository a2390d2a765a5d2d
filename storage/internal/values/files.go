package values

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// FirstIngested is the lowest number of a file that never was a journal file.
	FirstIngested = 1 << 31

	journalSuffix = ".log"
	valueSuffix   = ".val"
	tempSuffix    = ".part"

	maxOpenFiles = 256
	// maxOpenRanges limits the offset maps of the open files to 6 MiB.
	maxOpenRanges = 512 << 10
	// prefetchStep is Linux's default read-ahead window. The kernel may truncate a larger request.
	prefetchStep = 128 << 10
)

// ErrMissing is the error for a file that does not exist.
const ErrMissing = Corruption("the file is missing")

// Files is a directory of journal files and value files, of which it keeps the
// most recently read ones open. It is safe for concurrent use.
type Files struct {
	fs      vfs.FS
	dir     string
	recycle Recycler // may be nil

	mu       sync.RWMutex
	open     map[uint32]*handle // nil after Close
	ranges   int                // in the offset maps of open
	clock    uint64             // advances whenever a file is opened
	replaced uint64             // advances whenever a file is replaced or removed

	descriptors map[uint32]int // also those that are not in open
	distrusted  map[uint32]bool
}

// handle is an open file. It is closed when the cache and all reads have released it.
type handle struct {
	file    vfs.File
	fd      uintptr
	closed  func()    // must be called after file is closed
	offsets offsetMap // nil for a journal file
	users   atomic.Int32
	used    atomic.Uint64 // Files.clock at the last read
}

func (h *handle) release() {
	if h.users.Add(-1) == 0 {
		_ = h.file.Close() // it was only read
		h.closed()
	}
}

func (h *handle) locate(off int64, n int) (int64, bool) {
	if h.offsets == nil {
		return off, true
	}
	return h.offsets.locate(off, n)
}

// NewFiles returns the files in dir, which need not exist yet.
func NewFiles(fs vfs.FS, dir string) *Files {
	return &Files{fs: fs, dir: dir, open: map[uint32]*handle{}, descriptors: map[uint32]int{}, distrusted: map[uint32]bool{}}
}

func (f *Files) path(file uint32, suffix string) string {
	return f.fs.PathJoin(f.dir, fmt.Sprintf("%010d%s", file, suffix))
}

// Path returns the current path of a file, or its original path if it is missing.
func (f *Files) Path(file uint32) string {
	path := f.path(file, valueSuffix)
	if _, err := f.fs.Stat(path); err == nil || file >= FirstIngested {
		return path
	}
	return f.path(file, journalSuffix)
}

// ReadAt fills p with the bytes of a file at an offset as references give it.
func (f *Files) ReadAt(file uint32, p []byte, off int64) error {
	h, err := f.acquire(file)
	if err != nil {
		return err
	}
	defer h.release()
	at, ok := h.locate(off, len(p))
	if !ok {
		return Corruption("the offset map does not list the value")
	}
	if err = readFull(h.file, p, at); err != nil {
		f.Distrust(file)
	}
	return err
}

// ReadCached is like ReadAt, but returns false instead of an error or of
// waiting for the disk. It waits where the system cannot tell.
func (f *Files) ReadCached(file uint32, p []byte, off int64) bool {
	h, err := f.acquire(file)
	if err != nil {
		return false
	}
	defer h.release()
	at, ok := h.locate(off, len(p))
	if !ok {
		return false
	}
	if done, supported := readNoWait(h.fd, p, at); supported {
		return done
	}
	return readFull(h.file, p, at) == nil
}

// Prefetch asks the kernel to start reading n bytes into the page cache. They
// may include bytes that the file does not hold.
func (f *Files) Prefetch(file uint32, off, n int64) {
	h, err := f.acquire(file)
	if err != nil {
		return // the read reports it
	}
	defer h.release()
	end := off + n
	if h.offsets != nil {
		off, end = h.offsets.before(off), h.offsets.before(end)
	}
	for ; off < end; off += prefetchStep {
		_ = h.file.Prefetch(off, min(prefetchStep, end-off)) // only a hint, and Pebble returns errno 0 as an error
	}
}

func (f *Files) acquire(file uint32) (*handle, error) {
	f.mu.RLock()
	h, replaced := f.open[file], f.replaced
	if h != nil {
		h.users.Add(1)
		if h.used.Load() != f.clock {
			h.used.Store(f.clock)
		}
	}
	f.mu.RUnlock()
	if h != nil {
		return h, nil
	}
	h, err := f.openFile(file)
	if err != nil {
		return nil, err
	}
	h.users.Store(1)
	for _, evicted := range f.keep(file, h, replaced) {
		evicted.release()
	}
	return h, nil
}

func (f *Files) openFile(file uint32) (*handle, error) {
	f.countOpen(file, 1)
	h, err := f.openEither(file)
	if err != nil {
		f.countOpen(file, -1)
		return nil, err
	}
	h.closed = func() { f.countOpen(file, -1) }
	return h, nil
}

// openEither tries the journal file first. A rewrite removes that only after the
// value file is in place, so this order always finds one of them.
func (f *Files) openEither(file uint32) (*handle, error) {
	r, err := f.fs.Open(f.path(file, journalSuffix), vfs.RandomReadsOption)
	if err == nil {
		return &handle{file: r, fd: r.Fd()}, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		r, err = f.fs.Open(f.path(file, valueSuffix), vfs.RandomReadsOption)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrMissing
	}
	if err != nil {
		return nil, asCorruption(err)
	}
	h := &handle{file: r, fd: r.Fd()}
	info, err := r.Stat()
	if err == nil {
		h.offsets, err = readOffsetMap(r, info.Size(), file)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return h, nil
}

// keep adds h to the cache, unless its file may have been unlinked since it was
// opened: the handle would then keep the space allocated.
func (f *Files) keep(file uint32, h *handle, replaced uint64) (evicted []*handle) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open == nil || f.open[file] != nil || f.replaced != replaced {
		return nil
	}
	for len(f.open) >= maxOpenFiles || len(f.open) > 0 && f.ranges+len(h.offsets) > maxOpenRanges {
		oldest, used := uint32(0), f.clock
		for n, other := range f.open {
			if u := other.used.Load(); u <= used {
				oldest, used = n, u
			}
		}
		evicted = append(evicted, f.take(oldest))
	}
	h.users.Add(1)
	h.used.Store(f.clock)
	f.clock++
	f.open[file] = h
	f.ranges += len(h.offsets)
	return evicted
}

// take removes a file from the cache and returns its handle, if any. The caller holds mu.
func (f *Files) take(file uint32) *handle {
	h := f.open[file]
	if h != nil {
		delete(f.open, file)
		f.ranges -= len(h.offsets)
	}
	return h
}

// Close closes each file as soon as no read uses it.
func (f *Files) Close() {
	f.mu.Lock()
	open := f.open
	f.open = nil
	f.mu.Unlock()
	for _, h := range open {
		h.release()
	}
}
