package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// maxSpares covers the files that become free together when the segments of a few groups expire.
	maxSpares = 16
	// SpareLifetime limits how long a spare waits, and then how long its stale bytes stay in the
	// active file. Both add to the time for which deleted values remain on disk.
	SpareLifetime = 30 * time.Minute
)

// spare is a former journal file that nothing refers to. Overwriting it is cheaper than growing a new file.
type spare struct {
	path  string
	size  int64
	since time.Time
}

// spares holds the files that wait to be recycled. It is safe for concurrent use.
type spares struct {
	mu    sync.Mutex
	files []spare     // oldest first
	used  []time.Time // when the last files were filled by syncs that a spare would have made cheaper
	taken time.Time   // when the last spare was taken; zero once its stale bytes are known to be gone
}

// sparePath has the suffix of an unfinished value file, which every release removes at its start.
// The number is the complement of the file's, so that it cannot clash with a rewrite of that file.
func (c Config) sparePath(file uint32) string {
	return c.FS.PathJoin(c.Dir, fmt.Sprintf("%010d.part", ^file))
}

// worthKeeping reports whether a file is large enough to be a spare, or to show the need for one.
func (c Config) worthKeeping(size int64) bool { return size >= int64(c.FileBytes/2) }

func expired(since time.Time) bool { return time.Since(since) >= SpareLifetime }

func (s *spares) noteUse() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used = append(s.used[max(len(s.used)-maxSpares+1, 0):], time.Now())
}

// wanted reports whether the writer, at its recent pace, would take one more spare before it expires.
func (s *spares) wanted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used = slices.DeleteFunc(s.used, expired)
	return len(s.files) < len(s.used)
}

func (s *spares) add(file spare) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = append(s.files, file)
}

func (s *spares) take() (file spare, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.files) == 0 {
		return file, false
	}
	file, s.files, s.taken = s.files[0], s.files[1:], time.Now()
	return file, true
}

// takeExpired returns the spares that are due for removal.
func (s *spares) takeExpired(all bool) (due []spare) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = slices.DeleteFunc(s.files, func(file spare) bool {
		if all || expired(file.since) {
			due = append(due, file)
			return true
		}
		return false
	})
	return due
}

// staleDue returns true once when the stale bytes of the last spare must leave the active file.
func (s *spares) staleDue(now bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := !s.taken.IsZero() && (now || expired(s.taken))
	if due {
		s.taken = time.Time{}
	}
	return due
}

// Recycle offers a journal file that is about to be removed, and reports whether it has become a spare.
// If not, the file may or may not still exist. unused is called when the file has lost its name, and
// must report whether all of its descriptors are closed. Calls must not overlap.
func (w *Writer) Recycle(file uint32, unused func() bool) (kept bool, err error) {
	if !w.out.spares.wanted() {
		return false, nil
	}
	cfg, path := w.cfg, w.cfg.sparePath(file)
	info, err := cfg.FS.Stat(cfg.path(file))
	if err != nil || !cfg.worthKeeping(info.Size()) {
		return false, ignoreMissing(err)
	}
	if err := cfg.FS.Rename(cfg.path(file), path); err != nil {
		return false, err
	}
	// If a power cut brought the old name back, readers would prefer it to the file's rewritten copy.
	err = syncAndClose(cfg.FS.OpenDir(cfg.Dir))
	if err == nil && unused() {
		kept, err = prepareSpare(cfg.FS, path)
	}
	if !kept || err != nil {
		return false, errors.Join(err, cfg.FS.Remove(path))
	}
	w.out.spares.add(spare{path: path, size: info.Size(), since: time.Now()})
	return true, nil
}

// prepareSpare reports whether a file can be overwritten without changing a file of another name.
func prepareSpare(files vfs.FS, path string) (bool, error) {
	f, err := files.Open(path)
	if err != nil {
		return false, err
	}
	dropCache(f)
	linked := mayBeLinked(f)
	return !linked, f.Close()
}

// RemoveSpares removes the spares that have waited for SpareLifetime, or all of them.
func (w *Writer) RemoveSpares(all bool) (err error) {
	for _, file := range w.out.spares.takeExpired(all) {
		if failure := ignoreMissing(w.cfg.FS.Remove(file.path)); failure != nil {
			w.out.spares.add(file) // for the next call
			err = failure
		}
	}
	return err
}

// Spares returns the number and size of the spares. stale is set while a spare or the active file
// may hold bytes of a former file.
func (w *Writer) Spares() (count, bytes uint64, stale bool) {
	s := w.out.spares
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, file := range s.files {
		count, bytes = count+1, bytes+uint64(file.size)
	}
	return count, bytes, count > 0 || !s.taken.IsZero()
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
