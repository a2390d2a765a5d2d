// Package tables writes sorted rows and range deletions to tables that Pebble can ingest.
// It also checks the files that list a store's tables and options.
package tables

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/key"
)

// table is an sstable.Writer. Like the handles of package opaque, it hides that type from the
// packages above storage.
type table interface {
	Set(k, v []byte) error
	DeleteRange(lo, hi []byte) error
	Close() error
}

// A Format starts a table in an empty file.
type Format func(vfs.File) table

// FormatOf returns the Format of tables with the given options.
func FormatOf(options sstable.WriterOptions) Format {
	return func(f vfs.File) table { return sstable.NewWriter(objstorageprovider.NewFileWritable(f), options) }
}

// Writer starts a new table at each key.TableLimit and after MaxBytes. It belongs to one goroutine.
type Writer struct {
	FS       vfs.FS
	Dir      string
	Format   Format
	MaxBytes int64
	Paths    []string // of the tables so far

	w     table  // of the open table, nil if there is none
	limit []byte // where the open table ends at the latest, nil is nowhere
	bytes int64  // in the open table

	next   []byte // the least key that may come next
	lo, hi []byte // what is left of the gap that Clear has begun; nil is none
}

// Set adds a row. Keys come in order, those of gaps included.
func (t *Writer) Set(k, v []byte) error {
	if bytes.Compare(k, t.next) < 0 {
		return fmt.Errorf("key %x is out of order: expected %x or later", k, t.next)
	}
	if t.hi != nil && bytes.Compare(k, t.hi) >= 0 {
		if err := t.endGap(); err != nil {
			return err
		}
	}
	if err := t.reach(k); err != nil {
		return err
	}
	t.next = append(append(t.next[:0], k...), 0)
	t.bytes += int64(len(k) + len(v))
	return t.failed(t.w.Set(k, v))
}

// Clear begins a gap: of what the store has in [lo, hi), nothing is left but the
// rows that are set next.
func (t *Writer) Clear(lo, hi []byte) error {
	if err := t.endGap(); err != nil {
		return err
	}
	if bytes.Compare(lo, t.next) < 0 || bytes.Compare(lo, hi) >= 0 {
		return fmt.Errorf("gap from %x to %x is out of order: expected key %x or later", lo, hi, t.next)
	}
	if err := t.reach(lo); err != nil {
		return err
	}
	t.lo, t.hi, t.next = bytes.Clone(lo), bytes.Clone(hi), bytes.Clone(lo)
	return nil
}

// reach sees to it that the open table can take key k.
func (t *Writer) reach(k []byte) error {
	if t.w != nil && (t.bytes >= t.MaxBytes || t.limit != nil && bytes.Compare(k, t.limit) >= 0) {
		if err := t.cut(k); err != nil {
			return err
		}
	}
	if t.w != nil {
		return nil
	}
	path := t.FS.PathJoin(t.Dir, fmt.Sprintf("%06d.sst", len(t.Paths)))
	f, err := t.FS.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return t.failed(err)
	}
	if planted.On(planted.UnsyncedIngest) {
		f = unsynced{f}
	}
	f = syncing(f)
	t.w = t.Format(f)
	t.Paths = append(t.Paths, path)
	t.limit, t.bytes = key.TableLimit(k), 0
	return nil
}

// cut ends the open table before key k, and with it the part of the gap that has
// come by.
func (t *Writer) cut(k []byte) error {
	if t.hi != nil && bytes.Compare(t.lo, k) < 0 {
		if err := t.w.DeleteRange(t.lo, k); err != nil {
			return t.failed(err)
		}
		t.lo = bytes.Clone(k)
	}
	return t.end()
}

func (t *Writer) end() error {
	err := t.w.Close() // which syncs
	t.w = nil
	return t.failed(err)
}

// endGap puts what is left of the gap into the open table. A row of the same
// table in it is as new as the gap, and so not hidden.
func (t *Writer) endGap() error {
	if t.hi == nil {
		return nil
	}
	lo, hi := t.lo, t.hi
	t.lo, t.hi, t.next = nil, nil, hi
	return t.failed(t.w.DeleteRange(lo, hi))
}

func (t *Writer) failed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("write a table: %w", err)
}

// Rewind ends the open table and lets keys begin anew. Ingest refuses tables that
// overlap; one reaches from its first key or gap to its last.
func (t *Writer) Rewind() error {
	if err := t.endGap(); err != nil {
		return err
	}
	t.next = nil
	if t.w == nil {
		return nil
	}
	return t.end()
}

// Close closes the open table, if any, without completing its gap.
func (t *Writer) Close() error {
	if t.w == nil {
		return nil
	}
	return t.end()
}

// syncing is a file that is synced as it grows.
func syncing(f vfs.File) vfs.File {
	once := &closedOnce{File: f}
	return surelyClosed{File: vfs.NewSyncingFile(once, vfs.SyncingFileOptions{BytesPerSync: 1 << 20}), below: once}
}

// surelyClosed closes the file below, too: Pebble's stays open if its last sync fails.
type surelyClosed struct {
	vfs.File
	below *closedOnce
}

func (f surelyClosed) Close() error { return errors.Join(f.File.Close(), f.below.Close()) }

type closedOnce struct {
	vfs.File
	closed bool
}

func (f *closedOnce) Close() error {
	if f.closed {
		return nil
	}
	f.closed = true
	return f.File.Close()
}

// unsynced is a file that is not made durable when it should be, for a planted bug.
type unsynced struct{ vfs.File }

func (unsynced) Sync() error                { return nil }
func (unsynced) SyncData() error            { return nil }
func (unsynced) SyncTo(int64) (bool, error) { return true, nil }
