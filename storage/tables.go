package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/storage/key"
)

// spoolDir is the directory beside the store in which tables wait to be taken in.
// What a crash leaves there is worthless: the next opening removes it.
const spoolDir = "spool"

const (
	// tableBytes is about how large a table becomes, if it does not end sooner.
	tableBytes = 64 << 20
	// tableAsk is after how many bytes is asked whether more may be written.
	tableAsk = 1 << 20
)

// Tables are rows and gaps, written to files of their own, that Ingest takes into
// the store all at once. Until then the store does not change. It belongs to one
// goroutine. Files are written below the watch over slow operations, which ends
// with the store: what is left may be discarded later.
type Tables struct {
	s     *Store
	dir   string
	opts  sstable.WriterOptions
	w     *sstable.Writer // of the open table, nil if there is none
	paths []string
	limit []byte // where the open table ends at the latest, nil is nowhere
	bytes int64  // in the open table
	asked int64  // bytes since it was asked whether they may be written
	most  int64  // bytes of a table

	next   []byte // the least key that may come next
	lo, hi []byte // what is left of the gap that Clear has begun; nil is none
}

// NewTables begins tables in a directory of this name, which must not be in use.
func (s *Store) NewTables(name string) (*Tables, error) {
	if s.cfg.ReadOnly {
		return nil, ErrReadOnly
	}
	if err := s.Err(); err != nil {
		return nil, err
	}
	fs := s.disk
	dir := fs.PathJoin(s.cfg.Dir, spoolDir, name)
	err := fs.RemoveAll(dir)
	if err == nil {
		err = fs.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", dir, asDiskFull(err))
	}
	o := s.options()
	o.EnsureDefaults()
	return &Tables{s: s, dir: dir, opts: o.MakeWriterOptions(0, s.db.FormatMajorVersion().MaxTableFormat()), most: tableBytes}, nil
}

// removeSpool removes what a crash has left.
func (s *Store) removeSpool() error {
	fs := s.disk
	dir := fs.PathJoin(s.cfg.Dir, spoolDir)
	if _, err := fs.Stat(dir); isNotExist(err) {
		return nil
	}
	return fs.RemoveAll(dir)
}

// Set adds a row. Keys come in order, those of gaps included.
func (t *Tables) Set(k, v []byte) error {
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
	if err := t.w.Set(k, v); err != nil {
		return t.failed(err)
	}
	return t.count(int64(len(k) + len(v)))
}

// Clear begins a gap: of what the store has in [lo, hi), nothing is left but the
// rows that are set next.
func (t *Tables) Clear(lo, hi []byte) error {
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
func (t *Tables) reach(k []byte) error {
	if t.w != nil && (t.bytes >= t.most || t.limit != nil && bytes.Compare(k, t.limit) >= 0) {
		if err := t.cut(k); err != nil {
			return err
		}
	}
	if t.w != nil {
		return nil
	}
	path := t.s.disk.PathJoin(t.dir, fmt.Sprintf("%06d.sst", len(t.paths)))
	f, err := t.s.disk.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return t.failed(err)
	}
	if planted.On(planted.UnsyncedIngest) {
		f = unsynced{f}
	}
	f = syncing(f)
	t.w = sstable.NewWriter(objstorageprovider.NewFileWritable(f), t.opts)
	t.paths = append(t.paths, path)
	t.limit, t.bytes = key.TableLimit(k), 0
	return nil
}

// cut ends the open table before key k, and with it the part of the gap that has
// come by.
func (t *Tables) cut(k []byte) error {
	if t.hi != nil && bytes.Compare(t.lo, k) < 0 {
		if err := t.w.DeleteRange(t.lo, k); err != nil {
			return t.failed(err)
		}
		t.lo = bytes.Clone(k)
	}
	return t.end()
}

func (t *Tables) end() error {
	err := t.w.Close() // which syncs
	t.w = nil
	return t.failed(err)
}

// endGap puts what is left of the gap into the open table. A row of the same
// table in it is as new as the gap, and so not hidden.
func (t *Tables) endGap() error {
	if t.hi == nil {
		return nil
	}
	lo, hi := t.lo, t.hi
	t.lo, t.hi, t.next = nil, nil, hi
	return t.failed(t.w.DeleteRange(lo, hi))
}

func (t *Tables) count(n int64) error {
	t.bytes += n
	if t.asked += n; t.asked < tableAsk {
		return nil
	}
	n, t.asked = t.asked, 0
	return t.s.CheckWritable(n)
}

func (t *Tables) failed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("write a table: %w", asDiskFull(err))
}

// Rewind ends the open table and lets keys begin anew. Ingest refuses tables that
// overlap; one reaches from its first key or gap to its last.
func (t *Tables) Rewind() error {
	if err := t.endGap(); err != nil {
		return err
	}
	t.next = nil
	if t.w == nil {
		return nil
	}
	return t.end()
}

// Finish makes the tables complete and durable, as files.
func (t *Tables) Finish() error {
	if err := t.Rewind(); err != nil {
		return err
	}
	return syncDir(t.s.disk, t.dir)
}

// Discard removes the files that are left. It may be called at any time, and
// again.
func (t *Tables) Discard() error {
	var err error
	if t.w != nil {
		err = t.end()
	}
	return errors.Join(err, t.s.disk.RemoveAll(t.dir))
}

// Ingest takes finished tables into the store, all or nothing, and returns when
// that is on disk. Everything in the span empty (the zero Span is none) goes in
// the same moment, but for the rows of the tables: as a whole and at once, so that
// nothing is rewritten for it. Nobody else may write the keys of tables and span
// meanwhile. Snapshots that are open can not read the span any more. After an
// error the store is unchanged, unless it has failed.
func (s *Store) Ingest(t *Tables, empty Span) error {
	if err := s.CheckWritable(0); err != nil {
		return err
	}
	if err := s.Flush(); err != nil { // or Pebble would, while nobody else can commit
		return fmt.Errorf("ingest: %w", asDiskFull(err))
	}
	if err := s.ingest(t, empty); err != nil {
		return fmt.Errorf("ingest %d tables: %w", len(t.paths), asDiskFull(err))
	}
	if err := s.sealWhole(); err != nil { // only the next check is weaker
		s.cfg.Logger.Error("cannot record the Pebble manifest's length", "error", err)
	}
	return s.Err()
}

func (s *Store) ingest(t *Tables, empty Span) error {
	if empty.Hi == nil {
		return s.db.Ingest(context.Background(), t.paths)
	}
	defer s.snaps.void(empty)()
	_, err := s.db.IngestAndExcise(context.Background(), t.paths, nil, nil, pebble.KeyRange{Start: empty.Lo, End: empty.Hi})
	return err
}

// Excise removes spans that may be damaged, and returns when that is on disk. Their tables go without being
// read: after a range delete they might still be merged, which would fail until the store does. As with Ingest
// nobody may write there meanwhile, and snapshots that are open can not read them any more.
func (s *Store) Excise(spans ...Span) error {
	defer s.sweeper.rounds.hold()() // or the flush would have them merged at once
	if err := s.Flush(); err != nil {
		return fmt.Errorf("excise: %w", asDiskFull(err))
	}
	for _, span := range spans {
		done := s.snaps.void(span)
		err := s.db.Excise(context.Background(), pebble.KeyRange{Start: span.Lo, End: span.Hi})
		done()
		if err != nil {
			return fmt.Errorf("excise: %w", asKnown(err))
		}
	}
	if err := s.sealWhole(); err != nil { // only the next check is weaker
		s.cfg.Logger.Error("cannot record the Pebble manifest's length", "error", err)
	}
	return s.Err()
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
