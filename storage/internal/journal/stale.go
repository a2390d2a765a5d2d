package journal

import (
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A recycled file ends with stale bytes: what is left of its former content. They never parse as
// records, because their salt is another. But they are deleted values that the collector does not
// know of, so they must be durably gone before the next file is created.

// CutStale removes the stale bytes of the active file if it was recycled SpareLifetime ago, or if now
// is set. An error is final, like that of a sync.
func (w *Writer) CutStale(now bool) error {
	if !w.out.spares.staleDue(now) {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.busy {
		w.idle.Wait()
	}
	if w.err != nil {
		return w.err
	}
	return w.useOutput(w.out.complete)
}

// cutStale removes the stale bytes of the current file, without a sync.
func (o *output) cutStale() error {
	staleEnd := o.staleEnd
	if staleEnd <= o.end {
		return nil
	}
	o.staleEnd, o.filled, o.dirty = 0, o.end, true
	return cut(o.file, o.cfg.path(o.number), o.end, staleEnd)
}

// cutTail durably removes what follows the last record of a journal, unless it is only a few zeros.
// After a crash, nothing tells whether the file was recycled.
func (c Config) cutTail(end Position) error {
	path, from := c.path(end.File()), int64(end.Offset())
	return c.withFile(end.File(), func(r *reader) error {
		if r.size-from <= zeroAheadBytes+pageBytes {
			if blank, err := r.blank(from); blank && err == nil { // an unreadable tail is cut too
				return nil
			}
		}
		if mayBeLinked(r.file) { // the other name may belong to a running store, which has written more since
			return nil
		}
		f, err := c.FS.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		if err := cut(f, path, from, r.size); err != nil {
			return errors.Join(err, f.Close())
		}
		return syncAndClose(f, nil)
	})
}

// cut removes the bytes from an offset on. A file in memory cannot be truncated, so they are zeroed there.
func cut(f vfs.File, path string, from, size int64) error {
	if f.Fd() != vfs.InvalidFd {
		return os.Truncate(path, from)
	}
	_, err := f.WriteAt(make([]byte, size-from), from)
	return err
}
