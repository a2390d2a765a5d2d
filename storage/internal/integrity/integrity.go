// Package integrity implements damage.Store: it checks a store's files, and replaces damaged values and
// tables with what the caller has fetched.
package integrity

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage/internal/collector"
	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/internal/readers"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

// Config holds the parts of the store that a Store uses.
type Config struct {
	DB        *opaque.DB // set once the store is open
	Readers   *readers.Gate
	Disk      vfs.FS
	Dir       string
	Files     *values.Files
	Collector *collector.Collector

	// Read fills p with the bytes of a value from off on.
	Read func(ref values.Ref, p []byte, off int) error
	// SetIf durably overwrites a row if unchanged, which runs while no batch can commit, returns true.
	SetIf func(k, v []byte, unchanged func() bool) error
	// NewIngest begins tables that will replace a range of keys.
	NewIngest func() (Ingest, error)
	// PauseWrites returns when no batch is committing. None commits until resume is called.
	PauseWrites func() (resume func())
	Sync        func() error
	Checkpoint  func(file uint32) error
	CheckOthers func() (rewritten int, err error)
	// Name makes Pebble's errors match those of the store.
	Name func(error) error
}

// Ingest is a set of new tables.
type Ingest interface {
	// Separate returns what a table holds for a value: the value, or a reference to a copy of it.
	Separate(k, v []byte) ([]byte, error)
	// Prepare commits what must precede Replace.
	Prepare(lo, hi []byte) error
	// SetStored adds a row as a table holds it. Keys must ascend.
	SetStored(k, stored []byte) error
	// Replace puts the rows in the place of [lo, hi). It commits no batch.
	Replace(lo, hi []byte) error
	Discard() error
}

// Store implements damage.Store.
type Store struct {
	cfg      Config
	repairer atomic.Pointer[damage.Repairer]
	rewrite  atomic.Pointer[rewrite]
	// replacing is a mutex for every change that bypasses the journal, and for Replace.
	replacing chan struct{}
}

var _ damage.Store = (*Store)(nil)

var errClosed = errors.New("store is closed")

// New returns a Store without a Repairer.
func New(cfg Config) *Store { return &Store{cfg: cfg, replacing: make(chan struct{}, 1)} }

func dbOf(s *Store) *pebble.DB { return opaque.UnwrapDB(*s.cfg.DB) }

// Attach implements damage.Store.
func (s *Store) Attach(r damage.Repairer) { s.repairer.Store(&r) }

// Repairer returns what Attach has set, or nil.
func (s *Store) Repairer() damage.Repairer {
	if r := s.repairer.Load(); r != nil {
		return *r
	}
	return nil
}

// Checkpoint implements damage.Store.
func (s *Store) Checkpoint(file uint32) error { return s.cfg.Checkpoint(file) }

// Repairs implements damage.Store.
func (s *Store) Repairs(err error) bool { return s.Repairer() != nil && damage.Physical(err) }

// CheckOthers implements damage.Store.
func (s *Store) CheckOthers() (int, error) { return s.cfg.CheckOthers() }

func (s *Store) lock() (unlock func()) {
	s.replacing <- struct{}{}
	return func() { <-s.replacing }
}

// Exclude must surround an ingest or an excise, which a repair could otherwise undo. An open Rewrite fails.
func (s *Store) Exclude() (done func()) {
	unlock := s.lock()
	return func() {
		if w := s.rewrite.Load(); w != nil {
			w.fail(errors.New("a snapshot was installed or a replica was erased during the repair"))
		}
		unlock()
	}
}

// stored returns a copy of a row as its table holds it.
func (s *Store) stored(k []byte) (v []byte, ok bool, err error) {
	v, closer, err := dbOf(s).Get(k)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, s.cfg.Name(err)
	}
	return bytes.Clone(v), true, closer.Close()
}

// Probe implements damage.Store.
func (s *Store) Probe(k []byte) (c damage.Copy, ok bool, err error) {
	if !s.cfg.Readers.Enter() {
		return c, false, errClosed
	}
	defer s.cfg.Readers.Leave()
	defer s.cfg.Collector.Pin().Release()
	v, ok, err := s.stored(k)
	if ok && err == nil {
		c, err = s.copyOf(k, v)
	}
	return c, ok && err == nil, err
}

// copyOf reads the value of a row, given what its table holds. The collector must be pinned.
func (s *Store) copyOf(k, v []byte) (c damage.Copy, err error) {
	ref, separate := values.ParseRef(v)
	if !separate || !key.IsBlock(k) {
		return damage.Copy{Value: v}, nil
	}
	c = damage.Copy{Value: make([]byte, ref.Length), File: ref.File, Ref: v}
	err = s.cfg.Read(ref, c.Value, 0)
	if _, corrupt := errors.AsType[values.Corruption](err); corrupt {
		s.readSectors(ref, c.Value)
	} else if err != nil {
		return damage.Copy{}, err
	} else if values.Checksum(c.Value) != ref.Checksum {
		err = values.Corruption("checksum mismatch")
		s.cfg.Files.Distrust(ref.File)
	}
	if err != nil {
		c.Err = fmt.Errorf("%s: value of %d bytes at offset %d: %w", s.cfg.Files.Path(ref.File), ref.Length, ref.Offset, err)
	}
	return c, nil
}

// readSectors reads the parts of a value that are readable, and clears the others.
func (s *Store) readSectors(ref values.Ref, p []byte) {
	const sector = 4096
	for off := 0; off < len(p); {
		end := min(len(p), off+sector-(int(ref.Offset)+off)%sector)
		if err := s.cfg.Read(ref, p[off:end], off); errors.Is(err, values.ErrMissing) {
			return
		} else if err != nil {
			clear(p[off:end])
		}
		off = end
	}
}

// Replace implements damage.Store. The condition keeps it from reviving a row that was trimmed, or
// from overwriting the entry of a later leader.
func (s *Store) Replace(k []byte, old damage.Copy, value []byte) error {
	if !s.cfg.Readers.Enter() {
		return errClosed
	}
	defer s.cfg.Readers.Leave()
	defer s.lock()()
	var readErr error
	err := s.cfg.SetIf(k, value, func() bool {
		now, ok, err := s.stored(k)
		readErr = err
		return ok && bytes.Equal(now, old.Ref) || planted.On(planted.RepairRevives)
	})
	return errors.Join(readErr, err)
}
