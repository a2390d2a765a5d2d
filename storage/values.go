package storage

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/storage/internal/collector"
	"github.com/runnel-io/runnel/storage/internal/sweeper"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// reclaimAfter is how long a range delete may stay in a memtable, where it frees no
// table. On a full disk nothing else would flush it, because nothing may be written.
const reclaimAfter = 30 * time.Second

// valueState is the part of a Store that manages values outside Pebble.
type valueState struct {
	files     *values.Files
	collector *collector.Collector
	sweeper   *sweeper.Sweeper
	spares    spareState

	lastCorrupt atomic.Value // path of the file whose corruption was logged last
}

// separated reports whether a store with a journal keeps a value outside Pebble.
// That includes every value that could be mistaken for a reference.
func separated(k []byte, valueLen int) bool { return valueLen >= values.RefSize && key.IsBlock(k) }

// openValues runs before Pebble is opened.
func (s *Store) openValues() {
	s.files = values.NewFiles(s.disk, s.disk.PathJoin(s.cfg.Dir, journalDir))
	s.files.RecycleWith(s.recycle)
	s.spares.added = make(chan struct{}, 1)
	s.collector = collector.New(collector.Config{
		Files: s.files, Logger: s.cfg.Logger, Commit: s.commitRows, Floor: s.journalFloor, Retire: s.retireJournalFile,
		Crowded: s.shortOfSpace, Room: s.roomToReclaim, Missing: s.reportMissing, Pass: s.Pass,
	})
	s.sweeper = newSweeper(s)
}

func newSweeper(s *Store) *sweeper.Sweeper {
	return sweeper.New(sweeper.Config{
		Logger: s.cfg.Logger, Failed: s.gone, Crowded: s.Crowded, HasSnapshots: s.snaps.any,
		Room:   func() error { return s.roomToReclaim(s.cfg.MemtableBytes) },
		Hurry:  func() { s.scheduler.Hurry() },
		Delete: func(k []byte) error { return s.commitRows([]collector.Row{{Key: k, Delete: true}}) },
	})
}

// startValues runs after the journal has been replayed.
func (s *Store) startValues() error {
	if s.cfg.ReadOnly {
		return nil
	}
	if err := s.collector.Start(s.newest); err != nil {
		return fmt.Errorf("list the value files in %s: %w", s.cfg.Dir, asKnown(err))
	}
	s.sweeper.Start(s.db)
	s.startSpares()
	return nil
}

// stopValues runs before the journal and Pebble are closed.
func (s *Store) stopValues() {
	s.collector.Stop(s.gone)
	s.stopSpares()
	s.sweeper.Stop()
	s.readers.Drain(s.gone)
	s.files.Close()
}

func (s *Store) floorAdvanced() { s.collector.Wake() }

func (s *Store) commitRows(rows []collector.Row) error {
	if len(rows) == 0 {
		return s.SyncWAL()
	}
	b := s.NewBatch()
	defer b.Close()
	for _, row := range rows {
		if row.Delete {
			b.Delete(row.Key)
		} else {
			b.Set(row.Key, row.Value)
		}
	}
	return b.Commit(true)
}

func (s *Store) reportMissing(k []byte, ref values.Ref) {
	_ = Extent{s: s, ref: ref}.failed(k, values.ErrMissing) // which reports it
	if r := s.integrity.Repairer(); r != nil {
		r.FileDamaged(ref.File, values.ErrMissing)
	}
}

func (s *Store) reportCorruption(err *CorruptionError) {
	if s.lastCorrupt.Swap(err.Path) != err.Path { // a lost file has thousands of values
		s.cfg.Logger.Error("data corruption on disk", "file", err.Path, "error", err.Cause.Error())
	}
	if s.cfg.OnCorruption != nil {
		s.cfg.OnCorruption(err)
	}
}
