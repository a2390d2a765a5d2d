package storage

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/collector"
	"github.com/runnel-io/runnel/storage/internal/tables"
	"github.com/runnel-io/runnel/storage/internal/values"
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
	s      *Store
	w      tables.Writer
	change *collector.Change
	asked  int64   // bytes since it was asked whether they may be written
	share  float64 // of the reserve that they may use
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
	o := options(s)
	o.EnsureDefaults()
	opts := o.MakeWriterOptions(0, dbOf(s).FormatMajorVersion().MaxTableFormat())
	w := tables.Writer{FS: fs, Dir: dir, Format: tables.FormatOf(opts), MaxBytes: tableBytes}
	return &Tables{s: s, w: w, change: s.collector.NewChange()}, nil
}

// UseReserve lets the tables and their Ingest use a share of the reserve, as in CheckReserve.
func (t *Tables) UseReserve(share float64) { t.share = share }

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
	stored, err := t.separate(k, v)
	if err == nil {
		err = t.w.Set(k, stored)
	}
	if err != nil {
		return asDiskFull(err)
	}
	return t.count(int64(len(k) + len(v)))
}

// separate returns what the table holds for a value: the value, or a reference to it.
func (t *Tables) separate(k, v []byte) ([]byte, error) {
	if !t.s.journaled() || !separated(k, len(v)) {
		return v, nil
	}
	ref, err := t.change.Add(k, v)
	if r := t.s.integrity.Repairer(); r != nil && !r.Intact(k, v) && !planted.On(planted.RepairHidesLoss) {
		ref.Checksum = ^ref.Checksum // its sender had no intact copy, so it must count as damaged here too
	}
	stored := make([]byte, values.RefSize)
	ref.Put(stored)
	return stored, err
}

// Clear begins a gap: of what the store has in [lo, hi), nothing is left but the
// rows that are set next.
func (t *Tables) Clear(lo, hi []byte) error {
	t.change.Delete(lo, hi)
	return asDiskFull(t.w.Clear(lo, hi))
}

func (t *Tables) count(n int64) error {
	if t.asked += n; t.asked < tableAsk {
		return nil
	}
	n, t.asked = t.asked, 0
	return t.s.CheckReserve(n, t.share)
}

// Rewind ends the open table and lets keys begin anew. Ingest refuses tables that
// overlap; one reaches from its first key or gap to its last.
func (t *Tables) Rewind() error { return asDiskFull(t.w.Rewind()) }

// Finish makes the tables complete and durable, as files.
func (t *Tables) Finish() error {
	if err := t.Rewind(); err != nil {
		return err
	}
	if err := t.change.Sync(); err != nil {
		return asDiskFull(err)
	}
	return syncDir(t.s.disk, t.w.Dir)
}

// Discard removes the files that are left. It may be called at any time, and
// again.
func (t *Tables) Discard() error {
	return errors.Join(asDiskFull(t.w.Close()), t.change.End(), t.s.disk.RemoveAll(t.w.Dir))
}

// Ingest takes finished tables into the store, all or nothing, and returns when
// that is on disk. Everything in the span empty (the zero Span is none) goes in
// the same moment, but for the rows of the tables: as a whole and at once, so that
// nothing is rewritten for it. Nobody else may write the keys of tables and span
// meanwhile. Snapshots that are open can not read the span any more. After an
// error the store is unchanged, unless it has failed.
func (s *Store) Ingest(t *Tables, empty Span) error {
	if err := s.CheckReserve(0, t.share); err != nil {
		return err
	}
	defer s.integrity.Exclude()()
	if err := s.prepare(t.change, empty); err != nil {
		return fmt.Errorf("ingest: %w", asDiskFull(err))
	}
	if err := s.ingest(t, empty); err != nil {
		return fmt.Errorf("ingest %d tables: %w", len(t.w.Paths), asDiskFull(err))
	}
	_ = t.change.End()                    // it has no unfinished file
	if err := s.sealWhole(); err != nil { // only the next check is weaker
		s.cfg.Logger.Error("cannot record the Pebble manifest's length", "error", err)
	}
	return s.Err()
}

// prepare precedes a change that bypasses the log. Without the flush, recovery
// could replay earlier writes over the change, and Pebble would flush while
// nobody else can commit.
func (s *Store) prepare(change *collector.Change, emptied ...Span) error {
	if err := s.noteChange(change, emptied...); err != nil {
		return err
	}
	return s.Flush()
}

func (s *Store) noteChange(change *collector.Change, emptied ...Span) error {
	if !s.journaled() {
		return nil
	}
	for _, span := range emptied {
		change.Delete(span.Lo, span.Hi)
	}
	return change.Prepare()
}

func (s *Store) ingest(t *Tables, empty Span) error {
	if empty.Hi == nil {
		return dbOf(s).Ingest(context.Background(), t.w.Paths)
	}
	if err := s.integrity.CheckExcise(empty.Lo, empty.Hi); err != nil {
		return err
	}
	defer s.snaps.void(empty)()
	defer s.replacements.Begin(empty.Lo, empty.Hi)()
	_, err := dbOf(s).IngestAndExcise(context.Background(), t.w.Paths, nil, nil, pebble.KeyRange{Start: empty.Lo, End: empty.Hi})
	return err
}

// Excise removes spans that may be damaged, and returns when that is on disk. Their tables go without being
// read: after a range delete they might still be merged, which would fail until the store does. As with Ingest
// nobody may write there meanwhile, and snapshots that are open can not read them any more.
func (s *Store) Excise(spans ...Span) error {
	defer s.integrity.Exclude()()
	defer s.holdCompactions()() // or the flush would have them merged at once
	change := s.collector.NewChange()
	defer func() { _ = change.End() }() // it has no files
	if err := s.prepare(change, spans...); err != nil {
		return fmt.Errorf("excise: %w", asDiskFull(err))
	}
	for _, span := range spans {
		if err := s.integrity.CheckExcise(span.Lo, span.Hi); err != nil {
			return fmt.Errorf("excise: %w", asKnown(err))
		}
		done := s.snaps.void(span)
		err := dbOf(s).Excise(context.Background(), pebble.KeyRange{Start: span.Lo, End: span.Hi})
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
