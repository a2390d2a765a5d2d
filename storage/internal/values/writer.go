package values

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/lib/planted"
)

const (
	writeBuffer = 256 << 10
	// copyAhead is how far a rewrite prefetches, so that small ranges are read in parallel.
	copyAhead = 1 << 20
)

// Writer writes a value file under a temporary name. After an error, only Abort may be called.
type Writer struct {
	files  *Files
	number uint32
	file   vfs.File // nil once closed
	buffer []byte
	size   int64 // including buffer
	ranges []Range
}

// Create begins the value file with the given number.
func (f *Files) Create(file uint32) (*Writer, error) {
	out, err := f.fs.Create(f.path(file, tempSuffix), vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	return &Writer{files: f, number: file, file: out, buffer: make([]byte, 0, writeBuffer)}, nil
}

// Size returns the number of bytes added so far.
func (w *Writer) Size() int64 { return w.size }

// Overhead returns the most bytes that a value file needs in addition to its ranges.
func Overhead(ranges int) int64 { return int64(ranges)*entrySize + footerSize }

// Append adds a new value. It cannot be combined with Copy.
func (w *Writer) Append(v []byte) (Ref, error) {
	if w.size+int64(len(v)) > math.MaxInt32 {
		return Ref{}, fmt.Errorf("a value of %d bytes does not fit into a value file", len(v))
	}
	ref := Ref{File: w.number, Offset: uint32(w.size), Length: uint32(len(v)), Checksum: Checksum(v)}
	w.ranges = appendRange(w.ranges, Range{ref.Offset, ref.Length})
	return ref, w.write(v)
}

// Copy adds ranges, in ascending order, of the file that w will replace. The bytes
// are not verified: their checksums stay in the references, so a corrupt value
// stays detectable and does not keep its neighbors from being moved.
func (w *Writer) Copy(ctx context.Context, ranges []Range) error {
	for _, r := range ranges {
		if n := len(w.ranges); n > 0 && int64(r.Offset) < w.ranges[n-1].end() {
			return fmt.Errorf("two rows refer to offset %d", r.Offset)
		}
		w.ranges = appendRange(w.ranges, r)
	}
	ahead := w.ranges
	for _, r := range w.ranges {
		for ; len(ahead) > 0 && int64(ahead[0].Offset) < r.end()+copyAhead; ahead = ahead[1:] {
			w.files.Prefetch(w.number, int64(ahead[0].Offset), min(int64(ahead[0].Length), copyAhead))
		}
		err := w.fill(int(r.Length), func(p []byte, done int) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return w.files.ReadAt(w.number, p, int64(r.Offset)+int64(done))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func appendRange(ranges []Range, r Range) []Range {
	if n := len(ranges); n > 0 && ranges[n-1].end() == int64(r.Offset) {
		ranges[n-1].Length += r.Length
		return ranges
	}
	return append(ranges, r)
}

// write copies b because a vfs.File may modify what it is given.
func (w *Writer) write(b []byte) error {
	return w.fill(len(b), func(p []byte, done int) error { copy(p, b[done:]); return nil })
}

// fill adds n bytes, which source supplies piece by piece.
func (w *Writer) fill(n int, source func(p []byte, done int) error) error {
	for done := 0; done < n; {
		if len(w.buffer) == cap(w.buffer) {
			if err := w.flush(); err != nil {
				return err
			}
		}
		held := len(w.buffer)
		piece := min(n-done, cap(w.buffer)-held)
		w.buffer = w.buffer[:held+piece]
		if err := source(w.buffer[held:], done); err != nil {
			return err
		}
		done, w.size = done+piece, w.size+int64(piece)
	}
	return nil
}

// flush also starts writeback, so that the final sync does not hold up the journal's.
func (w *Writer) flush() error {
	_, err := w.file.Write(w.buffer)
	w.buffer = w.buffer[:0]
	if err == nil && w.size%(4*writeBuffer) == 0 {
		_, err = w.file.SyncTo(w.size)
	}
	return err
}

// Finish completes and syncs the file, still under its temporary name.
func (w *Writer) Finish() error {
	err := w.write(trailer(w.number, w.ranges))
	if err == nil {
		err = w.flush()
	}
	if err == nil && !planted.On(planted.ValueFileUnsynced) {
		err = w.file.Sync()
	}
	err = errors.Join(err, w.file.Close())
	w.file = nil
	return err
}

// Install durably gives a finished file its name, and removes the file that it replaces.
func (w *Writer) Install() error {
	f := w.files
	if err := f.fs.Rename(f.path(w.number, tempSuffix), f.path(w.number, valueSuffix)); err != nil {
		return err
	}
	defer f.forget(w.number)
	return f.dropJournalFile(w.number)
}

// Abort removes the file unless it was installed.
func (w *Writer) Abort() error {
	var err error
	if w.file != nil {
		err, w.file = w.file.Close(), nil
	}
	return errors.Join(err, w.files.unlink(w.number, tempSuffix))
}
