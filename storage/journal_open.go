package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/fswrap"
	"github.com/runnel-io/runnel/storage/internal/journal"
)

// switchToJournal moves a running store from Pebble's log to the journal. Commits wait meanwhile.
// Pebble's format marker is the single step that decides which of the two the next Open uses.
func (s *Store) switchToJournal() error {
	j := &s.journal
	j.switching.Lock()
	defer j.switching.Unlock()
	if s.journaled() {
		return nil
	}
	if !planted.On(planted.JournalSwitchUnflushed) {
		if err := dbOf(s).Flush(); err != nil {
			return err
		}
	}
	cfg := s.journalConfig()
	if err := MakeDir(s.disk, cfg.Dir); err != nil {
		return err
	}
	w, err := journal.Create(cfg, 0)
	if err != nil {
		return err
	}
	s.Pass(fault.JournalPrepared, 0)
	if err := dbOf(s).RatchetFormatMajorVersion(journalFormat); err != nil {
		// The marker may exist or not, so neither log is safe to write.
		return errors.Join(s.journalFailed(err), w.Close())
	}
	s.Pass(fault.JournalSwitched, 0)
	j.applied = journal.Start
	j.floor.Store(journal.Start.File())
	j.writer.Store(w)
	j.on.Store(true)
	if err := s.checkpointAt(w.End); err != nil { // also makes Pebble close its last real log
		return err
	}
	return s.removePebbleLogs()
}

func (s *Store) removePebbleLogs() error {
	names, err := s.disk.List(s.cfg.Dir)
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		if !fswrap.IsPebbleLog(name) {
			continue
		}
		if err := s.disk.Remove(s.disk.PathJoin(s.cfg.Dir, name)); err != nil && !isNotExist(err) {
			return err
		}
	}
	return nil
}

// flushedPosition returns where replay starts. It must be called before any batch is applied.
func (s *Store) flushedPosition() (journal.Position, error) {
	row, closer, err := dbOf(s).Get(positionKey)
	if errors.Is(err, pebble.ErrNotFound) {
		return journal.Start, nil
	}
	if err != nil {
		return 0, named(err)
	}
	defer func() { _ = closer.Close() }()
	if len(row) != 8 {
		return 0, &CorruptionError{Path: s.cfg.Dir, Cause: fmt.Errorf("the journal position %x is malformed", row)}
	}
	return journal.Position(binary.BigEndian.Uint64(row)), nil
}

// recoverJournal applies the records that Pebble's tables lack, and starts a new journal file.
func (s *Store) recoverJournal() error {
	if err := s.removePebbleLogs(); err != nil { // left by a crash during the switch
		return err
	}
	from, err := s.flushedPosition()
	if err != nil {
		return err
	}
	cfg := s.journalConfig()
	end, err := journal.Recover(cfg, from, func(batch []byte, end journal.Position) error {
		b := dbOf(s).NewBatch()
		defer func() { _ = b.Close() }()
		if err := b.SetRepr(bytes.Clone(batch)); err != nil {
			return err
		}
		return applyAt(s, b, end)
	})
	if err != nil {
		return namedInJournal(err)
	}
	s.Pass(fault.JournalReplayed, 0)
	w, err := journal.Create(cfg, end)
	if err != nil {
		return err
	}
	s.journal.writer.Store(w)
	return s.checkpointAt(w.End)
}

// replayReadOnly is recovery without writing. A read-only Pebble accepts no batch, but it loads its
// log into memory when it opens. So the batches are copied into such a log, which exists only in
// memory, and Pebble is opened again. After an error Pebble is closed.
func (s *Store) replayReadOnly() error {
	from, err := s.flushedPosition()
	if err != nil {
		return errors.Join(err, dbOf(s).Close())
	}
	s.journal.floor.Store(from.File())
	var log bytes.Buffer
	w := record.NewWriter(&log)
	sequence := pebble.SeqNum(1) << 55 // after every sequence number in the tables
	_, err = journal.Replay(s.journalConfig(), from, func(batch []byte, _ journal.Position) error {
		header, ok := batchrepr.ReadHeader(batch)
		if !ok {
			return pebble.ErrInvalidBatch
		}
		batch = bytes.Clone(batch)
		batchrepr.SetSeqNum(batch, sequence)
		sequence += pebble.SeqNum(header.Count)
		_, err := w.WriteRecord(batch)
		return err
	})
	if err = errors.Join(namedInJournal(err), w.Close()); err == nil && log.Len() == 0 {
		return nil
	}
	if err := errors.Join(err, dbOf(s).Close()); err != nil {
		return err
	}
	const name = "999999999999999.log" // a higher number than any file of Pebble has
	s.cfg.FS = fswrap.WithFile(s.cfg.FS, s.cfg.Dir, name, log.Bytes())
	s.db, err = s.openDB()
	return namedAtOpen(err)
}

// namedInJournal makes corruption of the journal match ErrCorrupt.
func namedInJournal(err error) error {
	if bad, ok := errors.AsType[*journal.CorruptionError](err); ok {
		return &CorruptionError{Path: bad.Path, Cause: bad.Cause}
	}
	if fswrap.BadSector(err) {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return named(err)
}
