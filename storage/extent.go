package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// joinGap is the largest distance between two values that one disk read should cover.
const joinGap = 64 << 10

// Extent is the location of a value that is stored outside Pebble. It is valid
// until its iterator is closed, and safe for concurrent use.
type Extent struct {
	s     *Store
	ref   values.Ref
	group uint32
}

// extentOf returns the extent that a row refers to, or false if its value is inline.
func (s *Store) extentOf(k, v []byte) (Extent, bool) {
	ref, ok := values.ParseRef(v)
	if !ok || !key.IsBlock(k) {
		return Extent{}, false
	}
	group, _ := key.GroupOf(k)
	return Extent{s, ref, group}, true
}

// Len returns the length of the value.
func (e Extent) Len() int { return int(e.ref.Length) }

// ReadAt fills p with the value's bytes from off on. It does not verify them:
// the caller must have a checksum of its own, and should call Verify if that fails.
func (e Extent) ReadAt(p []byte, off int) error {
	if err := checkPart(off, len(p), e.Len()); err != nil || len(p) == 0 {
		return err
	}
	return e.failed(nil, e.read(p, off))
}

// ReadCached is like ReadAt, but returns false instead of an error or of waiting
// for the disk. It waits on systems that cannot tell whether data is cached.
//
// It may be called after the iterator is closed. If the value has been reclaimed
// since, it returns false and reports no corruption.
func (e Extent) ReadCached(p []byte, off int) bool {
	if checkPart(off, len(p), e.Len()) != nil {
		return false
	}
	at := int64(e.ref.Offset) + int64(off)
	if ok, err := e.readUnwritten(p, at); ok || err != nil {
		return err == nil
	}
	return e.s.files.ReadCached(e.ref.File, p, at)
}

// Prefetch starts reading n bytes from off on into the page cache.
func (e Extent) Prefetch(off, n int) {
	e.s.files.Prefetch(e.ref.File, int64(e.ref.Offset)+int64(off), int64(n))
}

// Join returns an extent that covers e, next and the bytes between them, if next
// follows closely in the same file. The result is only good for Len, Prefetch and Join.
func (e Extent) Join(next Extent) (Extent, bool) {
	gap := int64(next.ref.Offset) - int64(e.ref.Offset) - int64(e.ref.Length)
	length := int64(e.ref.Length) + gap + int64(next.ref.Length)
	if e.s != next.s || e.ref.File != next.ref.File || gap < 0 || gap > joinGap || length > math.MaxInt32 {
		return e, false
	}
	e.ref.Length = uint32(length)
	return e, true
}

// Verify reads the whole value and checks it. Corruption is reported to
// Config.OnCorruption and returned as a *CorruptionError.
func (e Extent) Verify() error {
	b, err := e.load(nil, nil)
	return errors.Join(err, b.Close())
}

// load reads and verifies the value, into b if that is not nil. It returns a
// buffer even with an error. If the row's key k is known, a damaged value is repaired.
func (e Extent) load(k []byte, b *valueBuffer) (*valueBuffer, error) {
	b = b.resize(e.Len())
	err := e.read(b.data, 0)
	if err == nil && values.Checksum(b.data) != e.ref.Checksum {
		err = values.Corruption("checksum mismatch")
		e.s.files.Distrust(e.ref.File)
	}
	if _, corrupt := errors.AsType[values.Corruption](err); corrupt && k != nil && e.s.integrity.Repairer() != nil {
		intact, failure := e.s.integrity.Repairer().RepairValue(k)
		if failure == nil {
			b.data = append(b.data[:0], intact...)
			return b, nil
		}
		err = fmt.Errorf("%w; %w", err, failure)
	}
	return b, e.failed(k, err)
}

func (e Extent) read(p []byte, off int) error {
	at := int64(e.ref.Offset) + int64(off)
	if ok, err := e.readUnwritten(p, at); ok || err != nil {
		return err
	}
	return e.s.files.ReadAt(e.ref.File, p, at)
}

// readUnwritten serves values that are visible but still in the journal's buffers.
func (e Extent) readUnwritten(p []byte, at int64) (bool, error) {
	if e.ref.File >= values.FirstIngested {
		return false, nil
	}
	return e.s.readUnwritten(e.ref.File, at, p)
}

// failed names the value in err. It reports corruption for the value's row or
// group only, although other groups share the file.
func (e Extent) failed(k []byte, err error) error {
	if err == nil {
		return nil
	}
	path := e.s.files.Path(e.ref.File)
	err = fmt.Errorf("value of %d bytes at offset %d: %w", e.ref.Length, e.ref.Offset, err)
	if _, corrupt := errors.AsType[values.Corruption](err); !corrupt {
		return fmt.Errorf("read %s: %w", path, err)
	}
	found := &CorruptionError{Path: path, Start: bytes.Clone(k), End: bytes.Clone(k), Cause: damage.Mark(err, damage.ErrValue)}
	if k == nil {
		found.Start, _ = key.AllBlockBounds(e.group)
		found.End = append(bytes.Clone(found.Start), 0xff)
	}
	e.s.reportCorruption(found)
	return found
}

func checkPart(off, n, length int) error {
	if off < 0 || off > length-n {
		return fmt.Errorf("%w: cannot read %d bytes at offset %d of a value of %d bytes", ErrCorrupt, n, off, length)
	}
	return nil
}
