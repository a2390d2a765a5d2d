package storage

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/fswrap"
	"github.com/runnel-io/runnel/storage/internal/journal"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// From format version 5 on, the journal replaces Pebble's write-ahead log. Three rules keep the two
// consistent (docs/internals/formats/journal.md):
//
//   - Batches enter Pebble in journal order, each with a row that holds the end of its record.
//     Pebble flushes whole memtables in order, so its tables always equal a prefix of the journal,
//     and the row says which.
//   - The journal is synced before Pebble writes to its manifest (see fswrap.PebbleLog), so the tables never
//     refer to bytes that a power cut can take.
//   - Ingest and Excise bypass the journal. They flush first, so no earlier write to their keys is
//     ever replayed over them.

const (
	journalDir = journal.DirName

	maxJournalFileBytes = 64 << 20
	// A file system in memory copies the whole file at each sync, so its files are kept small.
	maxMemoryJournalFileBytes = 1 << 20
	// checkpointMemtables bounds recovery: Pebble is flushed after this many memtables' worth of
	// records, even though the references in them fill no memtable.
	checkpointMemtables = 4
)

var positionKey = key.Node("journal")

// journalState is the part of a Store that connects the journal to Pebble.
type journalState struct {
	// switching is held shared by commits to Pebble's log, and exclusively by the switch away from it.
	switching sync.RWMutex
	on        atomic.Bool
	writer    atomic.Pointer[journal.Writer] // nil during recovery and in a read-only store
	floor     atomic.Uint32                  // changes under order

	// order makes appending a record and applying its batch one step. It is not held during a sync.
	order         sync.Mutex
	applied       journal.Position
	checkpointed  uint64 // writer.Appended() when the last checkpoint was due
	checkpointing bool   // in the background
	background    sync.WaitGroup
}

// journaled reports whether the store has switched to the journal.
func (s *Store) journaled() bool { return s.journal.on.Load() }

// journalFloor returns the first journal file that recovery may need, or 0 without a journal.
// Earlier files matter only for their values.
func (s *Store) journalFloor() uint32 { return s.journal.floor.Load() }

// journalBytes returns the bytes appended to the journal since Open.
func (s *Store) journalBytes() uint64 {
	if w := s.journal.writer.Load(); w != nil {
		return w.Appended()
	}
	return 0
}

// readUnwritten fills p from a value that is visible but may not be in its file yet. It returns
// false if the file has the value.
func (s *Store) readUnwritten(file uint32, off int64, p []byte) (bool, error) {
	w := s.journal.writer.Load()
	return w != nil && w.ReadBuffered(p, journal.At(file, uint32(off))), nil
}

func (s *Store) journalConfig() journal.Config {
	fileBytes := min(2*s.cfg.MemtableBytes, maxJournalFileBytes)
	if !fswrap.OnDisk(s.disk) {
		fileBytes = min(fileBytes, maxMemoryJournalFileBytes)
	}
	return journal.Config{
		FS:        s.cfg.FS,
		Dir:       s.disk.PathJoin(s.cfg.Dir, journalDir),
		FileBytes: uint32(fileBytes),
		Aligned:   s.disk == OSFS(),
		Roomy:     s.roomToAllocate,
		Pass:      func(at fault.Point) { s.Pass(at, 0) },
	}
}

// commitToJournal appends the batch and makes it visible. It returns the position to sync.
func (b *Batch) commitToJournal() (journal.Position, error) {
	s, j := b.s, &b.s.journal
	w := j.writer.Load()
	if b.Bytes() > journal.MaxRecordBytes {
		return 0, fmt.Errorf("a batch of %d bytes exceeds the limit of %d", b.Bytes(), journal.MaxRecordBytes)
	}
	for i, v := range b.values {
		b.values[i] = journal.NewValue(v.Data)
	}
	if err := w.Throttle(); err != nil {
		return 0, s.journalFailed(err)
	}
	j.order.Lock()
	defer j.order.Unlock()
	if err := s.failed.Load(); err != nil {
		return 0, *err
	}
	if batchOf(b).Empty() || b.condition != nil && !b.condition() {
		return j.applied, nil
	}
	// The collector adds its rows to the batch before the batch enters the journal.
	b.fillReferences(w.Next())
	for _, span := range b.deletedBlocks {
		s.collector.NoteDeleted(b.b, span.Lo, span.Hi)
	}
	s.integrity.Committing(batchOf(b).Repr())
	if err := applyAt(s, batchOf(b), w.Append(b.values, batchOf(b).Repr())); err != nil {
		return 0, b.failed(err)
	}
	s.checkpointIfDue(w)
	return j.applied, nil
}

// fillReferences completes the batch, given the position of its first value.
func (b *Batch) fillReferences(at journal.Position) {
	for i, v := range b.values {
		ref := values.Ref{File: at.File(), Offset: at.Offset(), Length: uint32(len(v.Data)), Checksum: v.CRC}
		ref.Put(batchOf(b).Repr()[b.slots[i].offset:][:values.RefSize])
		b.s.collector.NoteValue(b.b, b.slots[i].key, ref)
		at += journal.Position(len(v.Data))
	}
}

// applyAt commits to Pebble the batch of the record that ends at end.
func applyAt(s *Store, b *pebble.Batch, end journal.Position) error {
	var row [8]byte
	binary.BigEndian.PutUint64(row[:], uint64(end))
	_ = b.Set(positionKey, row[:], nil)
	s.journal.applied = end
	return b.Commit(pebble.NoSync)
}

// journalFailed stops the store if err is not nil.
func (s *Store) journalFailed(err error) error {
	if err != nil {
		err = fmt.Errorf("write the store's log: %w", asDiskFull(err))
		s.fatal(err)
	}
	return err
}

// checkpointIfDue runs under order.
func (s *Store) checkpointIfDue(w *journal.Writer) {
	j := &s.journal
	// Journal files are reclaimed only after a checkpoint. If the usual interval would fill the disk,
	// the writes that a full node still takes, such as the metadata's, must not pile up until then.
	interval := checkpointMemtables * s.cfg.MemtableBytes
	short := s.reserve.below(interval + s.cfg.MemtableBytes)
	if short {
		interval = s.cfg.MemtableBytes / 4
	}
	if j.checkpointing || int64(w.Appended()-j.checkpointed) < interval {
		return
	}
	j.checkpointing, j.checkpointed = true, w.Appended()
	end := j.applied
	j.background.Go(func() {
		err := s.unlessFailed(func() error {
			if short {
				return s.checkpointAt(w.Rotate)
			}
			return s.catchUpTo(end)
		})
		if err != nil {
			s.fatal(fmt.Errorf("flush the memtable: %w", asDiskFull(err)))
			return
		}
		s.floorAdvanced()
		j.order.Lock()
		defer j.order.Unlock()
		j.checkpointing = false
	})
}

// catchUpTo is a checkpoint that saves its flush if Pebble's own flushes keep up, as they do under
// key-value writes. An extra flush would start compactions early.
func (s *Store) catchUpTo(end journal.Position) error {
	flushed := s.positionInTables()
	files := int64(end.File()) - int64(flushed.File())
	behind := files*int64(s.journalConfig().FileBytes) + int64(end.Offset()) - int64(flushed.Offset())
	if behind > checkpointMemtables/2*s.cfg.MemtableBytes {
		return s.checkpoint(end)
	}
	s.raiseFloor(flushed)
	return nil
}

// positionInTables returns the position row without regard to memtables, or 0 if it is unreadable.
func (s *Store) positionInTables() journal.Position {
	it, err := dbOf(s).NewIter(&pebble.IterOptions{
		LowerBound: positionKey, UpperBound: append(slices.Clip(positionKey), 0), OnlyReadGuaranteedDurable: true,
	})
	if err != nil {
		return 0
	}
	defer func() { _ = it.Close() }()
	if !it.First() || len(it.Value()) != 8 {
		return 0
	}
	return journal.Position(binary.BigEndian.Uint64(it.Value()))
}

// checkpoint flushes Pebble, so that recovery starts at or after a position that has been applied.
func (s *Store) checkpoint(applied journal.Position) error {
	if err := dbOf(s).Flush(); err != nil {
		return err
	}
	s.Pass(fault.JournalCheckpointed, 0)
	s.raiseFloor(applied)
	return nil
}

func (s *Store) raiseFloor(flushed journal.Position) {
	s.journal.order.Lock()
	defer s.journal.order.Unlock()
	s.journal.floor.Store(max(s.journalFloor(), flushed.File()))
}

// retireJournalFile starts a new journal file and raises the floor to it, so that every value
// committed so far can be collected.
func (s *Store) retireJournalFile() error {
	w := s.journal.writer.Load()
	if w == nil {
		return nil
	}
	if err := s.unlessFailed(func() error { return s.checkpointAt(w.Rotate) }); err != nil {
		return err
	}
	s.floorAdvanced()
	return nil
}

// checkpointAt is a checkpoint that first stores the journal's end, even if no record ends there.
// It calls end under order.
func (s *Store) checkpointAt(end func() journal.Position) error {
	b := dbOf(s).NewBatch()
	defer func() { _ = b.Close() }()
	s.journal.order.Lock()
	at := end()
	err := applyAt(s, b, at)
	s.journal.order.Unlock()
	if err != nil {
		return err
	}
	return s.checkpoint(at)
}

// closeJournal runs after Pebble has closed.
func (s *Store) closeJournal() error {
	if w := s.journal.writer.Load(); w != nil {
		return w.Close()
	}
	return nil
}

// logFailed does not return if an operation of the log has failed while the
// store is open. At the opening and at the close the error goes its way.
func (s *Store) logFailed(err error) error {
	if err == nil || !s.opened.Load() {
		return err
	}
	s.fatal(fmt.Errorf("write the store's log: %w", asDiskFull(err)))
	select {}
}

// syncJournal precedes each write to Pebble's manifest.
func (s *Store) syncJournal() error {
	if w := s.journal.writer.Load(); w != nil && !planted.On(planted.JournalBehindTables) {
		return s.journalFailed(w.SyncAll())
	}
	return nil
}
