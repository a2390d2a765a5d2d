package storage

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/storage/internal/integrity"
	"github.com/runnel-io/runnel/storage/internal/values"
)

// Integrity returns the interface through which the broker scrubs and repairs the store.
func (s *Store) Integrity() damage.Store { return s.integrity }

func newIntegrity(s *Store) *integrity.Store {
	return integrity.New(integrity.Config{
		DB: &s.db, Readers: &s.readers, Disk: s.disk, Dir: s.cfg.Dir, Files: s.files, Collector: s.collector,
		SetIf: s.setIf, PauseWrites: s.pauseWrites, Sync: s.SyncWAL, Checkpoint: s.retireIfRoom, CheckOthers: s.checkOthers, Name: named,
		Read: func(ref values.Ref, p []byte, off int) error { return Extent{s: s, ref: ref}.read(p, off) },
		NewIngest: func() (integrity.Ingest, error) {
			t, err := s.NewTables("repair")
			if err != nil {
				return nil, err
			}
			return repairTables{t}, nil
		},
	})
}

func (s *Store) setIf(k, v []byte, unchanged func() bool) error {
	if err := s.roomToReclaim(int64(len(v))); err != nil {
		return err
	}
	b := s.NewBatch()
	defer b.Close()
	b.Delete(k) // so that the collector learns of the old value
	b.SetBorrowed(k, v)
	b.condition = unchanged
	return b.Commit(true)
}

func (s *Store) pauseWrites() (resume func()) {
	s.journal.switching.Lock()
	s.journal.order.Lock()
	return func() {
		s.journal.order.Unlock()
		s.journal.switching.Unlock()
	}
}

func (s *Store) retireIfRoom(file uint32) error {
	if file >= s.journalFloor() && file < values.FirstIngested && s.roomToReclaim(0) == nil {
		return s.retireJournalFile()
	}
	return nil
}

func (s *Store) checkOthers() (rewritten int, err error) {
	rewritten, err = s.smallFiles.Repair()
	_, path := s.manifest()
	found := s.checkManifest(&pebble.DBDesc{Exists: true, ManifestFilename: path})
	if _, now := s.manifest(); now != path {
		found = nil // Pebble has replaced the manifest meanwhile
	}
	return rewritten, errors.Join(err, found)
}

// repairTables implements integrity.Ingest.
type repairTables struct{ *Tables }

func (t repairTables) SetStored(k, stored []byte) error { return t.w.Set(k, stored) }

// Prepare flushes only a large memtable, which would lengthen the pause. Each flush deepens level 0, and
// the damaged table may keep that from being compacted.
func (t repairTables) Prepare(lo, hi []byte) error {
	if err := t.s.noteChange(t.change, Span{lo, hi}); err != nil || dbOf(t.s).Metrics().WAL.Size < 4<<20 {
		return err
	}
	return t.s.Flush()
}

func (t repairTables) Separate(k, v []byte) ([]byte, error) {
	if err := t.count(int64(len(v))); err != nil {
		return nil, err
	}
	return t.separate(k, v)
}

func (t repairTables) Replace(lo, hi []byte) error {
	// Recovery must not replay earlier batches over the new tables.
	if err := errors.Join(t.Finish(), t.s.unlessFailed(t.s.Flush)); err != nil {
		return err
	}
	if err := t.s.ingest(t.Tables, Span{lo, hi}); err != nil {
		return err
	}
	return t.s.sealWhole()
}
