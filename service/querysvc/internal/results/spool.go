package results

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/stream"
)

// Retention is how long a spool keeps a result, unless it needs the space.
const Retention = 24 * time.Hour

const (
	partialSuffix = ".partial"
	// fileOverhead is charged for each file, so that the budget also limits their number.
	fileOverhead = 32 << 10
)

// ErrGone means that a managed result is no longer stored.
var ErrGone = stream.Errorf(stream.CodeNotFound,
	"The query's result is no longer stored. Managed results last at most 24 hours, and without --serve-buckets only on the node that ran the query. Run the query again, with an OutputLocation to keep its result.")

var errNoSpace = stream.Errorf(stream.CodeDiskFull, "The node has no disk space for the query's result.")

// Spool keeps results as files on this node, within a budget. It evicts the oldest first. Files are
// not synced, because a lost result can be computed again. It is safe for concurrent use.
type Spool struct {
	dir    string
	budget int64
	spare  func() int64

	mu   sync.Mutex
	used int64      // by kept files and by those being written
	kept []keptFile // oldest first
}

type keptFile struct {
	name    string
	charged int64
	at      time.Time
}

// OpenSpool returns the spool in dir, which is created on first use, and deletes unfinished files.
// spare returns how many bytes the disk can give without endangering the store.
func OpenSpool(dir string, budget int64, spare func() int64) (*Spool, error) {
	s := &Spool{dir: dir, budget: budget, spare: spare}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil || strings.HasSuffix(entry.Name(), partialSuffix) {
			_ = os.Remove(s.path(entry.Name())) // the next start tries again
			continue
		}
		s.kept = append(s.kept, keptFile{entry.Name(), info.Size() + fileOverhead, info.ModTime()})
		s.used += info.Size() + fileOverhead
	}
	sorting.Sort(s.kept, func(a, b keptFile) int { return a.at.Compare(b.at) })
	return s, nil
}

func (s *Spool) path(name string) string { return filepath.Join(s.dir, filepath.Base(name)) }

// Used returns the bytes that count against the budget.
func (s *Spool) Used() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// Expire deletes the results that are older than Retention, and others if the disk is short of space.
func (s *Spool) Expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.kept) > 0 && (time.Since(s.kept[0].at) > Retention || s.spare() < 0) {
		s.evictOldest()
	}
}

func (s *Spool) evictOldest() {
	_ = os.Remove(s.path(s.kept[0].name)) // the next start tries again
	s.used -= s.kept[0].charged
	s.kept = s.kept[1:]
}

func (s *Spool) reserve(n int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.used+n > s.budget || s.spare() < n {
		if len(s.kept) == 0 {
			return errNoSpace
		}
		s.evictOldest()
	}
	s.used += n
	return nil
}

func (s *Spool) release(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used -= n
}

// Has reports whether the spool has a kept result of that size.
func (s *Spool) Has(name string, size int64) bool {
	info, err := os.Stat(s.path(name))
	return err == nil && info.Size() == size
}

// Read returns exactly n bytes of a kept result, or ErrGone.
func (s *Spool) Read(name string, offset int64, n int) ([]byte, error) {
	f, err := os.Open(s.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrGone
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	data := make([]byte, n)
	if _, err := f.ReadAt(data, offset); err != nil { // as after a power failure
		return nil, stream.Wrap(ErrGone.Code, err, ErrGone.Message)
	}
	return data, nil
}

// File is a result that is being written. It is not safe for concurrent use.
type File struct {
	spool   *Spool
	name    string
	file    *os.File
	charged int64 // 0 once the file is kept or deleted
}

// Create begins a result. The caller must call Close.
func (s *Spool) Create(name string) (*File, error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	if err := s.reserve(fileOverhead); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(s.path(name+partialSuffix), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		s.release(fileOverhead)
		return nil, err
	}
	return &File{s, name, file, fileOverhead}, nil
}

// Write appends p, after evicting older results if necessary.
func (f *File) Write(p []byte) (int, error) {
	if err := f.spool.reserve(int64(len(p))); err != nil {
		return 0, err
	}
	f.charged += int64(len(p))
	return f.file.Write(p)
}

// Contents returns a reader of what has been written. It must not be called after Keep.
func (f *File) Contents() *io.SectionReader {
	return io.NewSectionReader(f.file, 0, f.charged-fileOverhead)
}

// Keep makes the result available to Spool.Read.
func (f *File) Keep() error {
	s := f.spool
	if err := os.Rename(f.file.Name(), s.path(f.name)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept, f.charged = append(s.kept, keptFile{f.name, f.charged, time.Now()}), 0
	return nil
}

// Close closes the file, and deletes it unless it was kept.
func (f *File) Close() {
	_ = f.file.Close() // readers detect a short file
	if f.charged > 0 {
		_ = os.Remove(f.file.Name()) // the next start tries again
		f.spool.release(f.charged)
		f.charged = 0
	}
}
