// Package storage is the only door to Pebble: one store per node, in which
// every byte of data is written once. It knows keys and values, batches that
// are applied whole, snapshots and iterators; it does not know streams, shards
// or Raft.
//
// Contract. A batch whose Commit(true) returned nil survives kill -9 and a power
// cut; one committed without sync survives if a later synced commit returned,
// since both are in one log. Readers see whole batches only. An fsync that
// fails is never tried again: the store stops accepting writes and tells
// OnFatal, after which the process must end. Damage is answered with
// ErrCorrupt and told to OnCorruption, never with other data.
//
// All methods of Store may be called by many goroutines; a Batch, an Iter and
// a Mark belong to one each. docs/internals/formats/files.md says which files there are.
package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/storage/internal/direct"
	"github.com/runnel-io/runnel/storage/internal/fswrap"
	"github.com/runnel-io/runnel/storage/internal/integrity"
	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/internal/readers"
	"github.com/runnel-io/runnel/storage/internal/scheduler"
	"github.com/runnel-io/runnel/storage/internal/smallfile"
	"github.com/runnel-io/runnel/storage/internal/tables"
)

// FS is the file system below a store.
type FS = vfs.FS

// MemFS is a file system in memory; CrashCloneCfg says what a crash of it keeps.
type (
	MemFS         = vfs.MemFS
	CrashCloneCfg = vfs.CrashCloneCfg
)

// OSFS is the machine's file system.
func OSFS() FS { return vfs.Default }

// NewCrashableMem is a file system in memory whose unsynced data can be lost
// on demand, for tests of what survives.
func NewCrashableMem() *MemFS { return vfs.NewCrashableMem() }

// Errors of a store. All can be matched with errors.Is.
var (
	ErrNotFound = errors.New("no such key")                                       // not retryable
	ErrLocked   = fswrap.ErrLocked                                                // retryable once that process ended
	ErrDiskFull = errors.New("the disk is full: only the reserved space is left") // retryable, nothing was written
	ErrCorrupt  = errors.New("data corruption on disk")                           // not retryable
	ErrClosed   = errors.New("store is closed")                                   // not retryable
	ErrReadOnly = fswrap.ErrReadOnly                                              // not retryable
)

// Config says how to open a store. Zero values mean the defaults.
type Config struct {
	Dir    string
	FS     FS // the machine's
	Logger *slog.Logger

	MemtableBytes   int64 // 36 MiB
	MemtableCount   int   // 2, the one being filled included
	BlockCacheBytes int64 // 32 MiB
	ReserveBytes    int64 // free bytes below which writes are refused; 0 = max(5 %, what flushes and compactions may need)

	// ReadOnly changes nothing in the directory. Its lock is shared with other
	// readers.
	ReadOnly bool
	// Replicated lets the store open with missing or truncated tables, because other nodes have their rows.
	Replicated bool

	// OnFatal is called at most once, when the store can no longer promise
	// anything: a failed fsync, ENOSPC in the log (then the error matches
	// ErrDiskFull), or damage in shared structures (ErrCorrupt). The process
	// must end. It must not call back into the store.
	OnFatal func(error)
	// OnCorruption is called for damage that concerns a range of keys only.
	OnCorruption func(*CorruptionError)
	// OnSlow is called while one operation of the disk has lasted over a second.
	OnSlow func(time.Duration)
	// ObserveSync is called with the seconds that each sync of the log took.
	ObserveSync func(seconds float64)
	// FreeBytes tells a file system's free and total bytes.
	FreeBytes func(dir string) (free, total uint64, err error)
	// Fault is told of every point that is passed at which a crash must lose
	// nothing. It is for tests and nil otherwise.
	Fault fault.Hook
}

func (c Config) withDefaults() Config {
	if c.FS == nil {
		c.FS = vfs.Default
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.MemtableBytes == 0 {
		c.MemtableBytes = 36 << 20
	}
	if c.MemtableCount == 0 {
		c.MemtableCount = 2
	}
	if c.BlockCacheBytes == 0 {
		c.BlockCacheBytes = 32 << 20
	}
	if c.FreeBytes == nil {
		c.FreeBytes = freeBytes(c.FS)
	}
	return c
}

// Store is an open store.
type Store struct {
	cfg     Config
	disk    FS // below the watch over slow operations
	db      opaque.DB
	format  pebble.FormatMajorVersion // in which db is opened
	lock    *pebble.Lock
	seal    atomic.Pointer[manifestSeal]
	inForce atomic.Pointer[string] // path of the list of tables
	reserve reserve
	events  *events
	snaps   snapshots
	journal journalState
	watched io.Closer // ends the watch over slow operations

	valueState
	lacksTables bool // some were missing or truncated at the start
	smallFiles  *smallfile.Dir
	integrity   *integrity.Store
	prefetcher  *direct.Prefetcher
	scheduler   *scheduler.Scheduler

	failed  atomic.Pointer[error] // the first fatal error
	failing sync.Once
	gone    chan struct{} // closed with the first fatal error
	isNew   atomic.Bool   // created by Open, and not yet given its cluster's format
	opened  atomic.Bool
	closed  atomic.Bool
	readers readers.Gate

	replacements readers.Replacements
	newest       opaque.Reader // reads db, and waits for replacements
}

func dbOf(s *Store) *pebble.DB { return opaque.UnwrapDB(s.db) }

// Open opens the store in cfg.Dir, making it if there is none. The error is
// ErrLocked if another process has it and ErrCorrupt if damage was found.
func Open(cfg Config) (*Store, error) {
	cfg = cfg.withDefaults()
	if cfg.ReadOnly {
		cfg.FS = fswrap.ReadOnly(cfg.FS)
		if _, err := cfg.FS.Stat(cfg.Dir); isNotExist(err) {
			return nil, fmt.Errorf("%w: directory %s does not exist", ErrNotFound, cfg.Dir)
		}
	}
	s := &Store{cfg: cfg, disk: cfg.FS, gone: make(chan struct{})}
	s.reserve.store = s
	s.openValues()
	s.events, s.prefetcher = newEvents(s), direct.NewPrefetcher(s.disk, cfg.Dir, cfg.Logger)
	below := fswrap.DurableMarkers(fswrap.Tables(direct.Wrap(cfg.FS)), syncDir)
	hooks := fswrap.LogHooks{Journaled: s.journaled, SyncJournal: s.syncJournal, Failed: s.logFailed}
	s.cfg.FS, s.watched = vfs.WithDiskHealthChecks(fswrap.PebbleLog(below, hooks), slowAfter, nil, s.events.slow)
	s.smallFiles = &smallfile.Dir{FS: s.cfg.FS, Path: cfg.Dir, NoSync: noSync, SyncDir: syncDir}
	s.integrity = newIntegrity(s)
	if !cfg.ReadOnly {
		if err := MakeDir(s.disk, cfg.Dir); err != nil {
			return nil, errors.Join(asDiskFull(err), s.watched.Close())
		}
	}
	lock, err := fswrap.LockDir(s.disk, cfg.Dir)
	if err != nil {
		return nil, errors.Join(asDiskFull(err), s.watched.Close())
	}
	s.lock = lock
	if err := s.open(); err != nil {
		if s.failed.Load() != nil { // Pebble may still be at it: the lock is kept until the process ends
			return nil, err
		}
		return nil, errors.Join(asDiskFull(err), lock.Close(), s.watched.Close())
	}
	s.opened.Store(true)
	if err := s.startValues(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if !cfg.ReadOnly {
		s.prefetcher.Start()
	}
	return s, nil
}

// Pass tells tests that a point is passed. Those above the store pass theirs
// through it, because it is what a crash there leaves.
func (s *Store) Pass(at fault.Point, group uint32) {
	if s.cfg.Fault != nil {
		s.cfg.Fault(at, group)
	}
}

func (s *Store) open() error {
	desc, err := pebble.Peek(s.cfg.Dir, s.cfg.FS)
	if err != nil {
		return fmt.Errorf("inspect %s: %w", s.cfg.Dir, namedAtLook(err))
	}
	if s.format, err = fitting(desc); err == nil {
		err = s.checkVersion(newestVersion)
	}
	if err != nil {
		return fmt.Errorf("open the store in %s: %w", s.cfg.Dir, err)
	}
	if err := s.checkManifest(desc); err != nil {
		return err
	}
	s.inForce.Store(&desc.ManifestFilename)
	s.journal.on.Store(s.format >= journalFormat)
	if !desc.Exists && s.cfg.ReadOnly {
		return fmt.Errorf("%w: %s contains no store", ErrNotFound, s.cfg.Dir)
	}
	if !desc.Exists {
		s.isNew.Store(true)
		// The first log of a fresh store is written in a format in which a
		// flipped bit reads as the end of the log. A second opening starts a
		// log of the pinned format.
		fresh, err := s.openDB()
		if err != nil {
			return fmt.Errorf("create a store in %s: %w", s.cfg.Dir, err)
		}
		if err := opaque.UnwrapDB(fresh).Close(); err != nil {
			return fmt.Errorf("create a store in %s: %w", s.cfg.Dir, err)
		}
	}
	s.db, err = s.openDB()
	if s.lacksTables = err != nil && s.cfg.Replicated && fswrap.StandIn(s.disk, s.cfg.Dir, err); s.lacksTables {
		s.db, err = s.openDB()
	}
	if err != nil {
		return fmt.Errorf("open the store in %s: %w", s.cfg.Dir, namedAtOpen(err))
	}
	if err := s.replay(); err != nil {
		return fmt.Errorf("open the store in %s: %w", s.cfg.Dir, err)
	}
	if s.cfg.ReadOnly {
		return nil
	}
	if err := s.removeSpool(); err != nil {
		return fmt.Errorf("remove spooled files: %w", errors.Join(err, s.closeDB()))
	}
	if err := s.startSeal(); err != nil {
		return fmt.Errorf("record the Pebble manifest's length: %w", errors.Join(err, s.closeDB(), s.closeSeal()))
	}
	return nil
}

// replay brings Pebble up to the end of the journal. After an error Pebble is closed,
// unless the store has failed.
func (s *Store) replay() error {
	if !s.journaled() {
		return nil
	}
	if s.cfg.ReadOnly {
		return s.replayReadOnly()
	}
	err := s.unlessFailed(s.recoverJournal)
	if err != nil && s.failed.Load() == nil {
		err = errors.Join(err, s.closeDB())
	}
	return err
}

func (s *Store) openDB() (opaque.DB, error) {
	o := options(s)
	s.scheduler = scheduler.New()
	o.EventListener, o.Experimental.CompactionScheduler = listener(s.events), s.scheduler
	var db *pebble.DB
	if err := s.unlessFailed(func() (err error) {
		if db, err = pebble.Open(s.cfg.Dir, o); err != nil {
			s.scheduler.Unregister() // Pebble does not, and the directory will be another's
		}
		return err
	}); err != nil {
		return opaque.DB{}, err
	}
	s.newest = s.replacements.Guard(opaque.WrapDB(db))
	return opaque.WrapDB(db), nil
}

func (s *Store) closeDB() error { return errors.Join(dbOf(s).Close(), s.closeJournal()) }

// unlessFailed runs do, but stops waiting for it when the store fails. Pebble retries
// a failing flush forever, so anything that waits for one may never return.
func (s *Store) unlessFailed(do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-s.gone:
		return *s.failed.Load()
	}
}

// holdCompactions lets no compaction start until done is called, or for a few seconds.
func (s *Store) holdCompactions() (done func()) { return s.scheduler.Hold() }

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// named makes damage that Pebble found matchable.
func named(err error) error {
	if err != nil && pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: %w", ErrCorrupt, integrity.MarkTable(err))
	}
	return err
}

// namedAtOpen knows more: a table that is missing, or shorter or longer than the
// list of tables says, a missing format marker, and options that no store was ever opened with. Pebble gives
// them no type. It also says in which log the damage is.
func namedAtOpen(err error) error {
	var place interface{ ErrorDetail() string }
	if errors.As(err, &place) && pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: %s: %w", ErrCorrupt, place.ErrorDetail(), err)
	}
	if isNotExist(err) || fswrap.BadSector(err) || errors.Is(err, pebble.ErrDBNotPristine) || err != nil && strings.Contains(err.Error(), "object size mismatch") {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if tables.ForeignOptions(err) {
		return fmt.Errorf("%w: file OPTIONS: %w", ErrCorrupt, err)
	}
	return named(err)
}

// Err is the fatal error after which the store accepts no writes, or nil.
func (s *Store) Err() error {
	if err := s.failed.Load(); err != nil {
		return *err
	}
	if s.closed.Load() {
		return ErrClosed
	}
	return nil
}

// Failed is closed with the first fatal error. A commit that was under way may
// never return.
func (s *Store) Failed() <-chan struct{} { return s.gone }

// fatal stops all writes and tells the node, once.
func (s *Store) fatal(err error) {
	s.failing.Do(func() {
		s.failed.Store(&err)
		close(s.gone)
		s.cfg.Logger.Error("the store failed; the process must exit", "dir", s.cfg.Dir, "error", err)
		if s.cfg.OnFatal != nil {
			s.cfg.OnFatal(err)
		}
	})
}

// Close makes everything durable and ends the store. It waits for open iterators, and
// later reads return ErrClosed. Batches and snapshots must be closed before.
// A store that has failed is left as the
// failure left it, and keeps its lock: what Pebble does in the background goes on
// until the process ends.
func (s *Store) Close() error {
	if s.closed.Swap(true) {
		return ErrClosed
	}
	s.scheduler.Hurry() // stopValues may wait for a compaction
	s.stopValues()
	s.prefetcher.Stop(s.failed.Load() == nil)
	if err := s.failed.Load(); err != nil {
		return *err
	}
	err := s.empty()
	if s.failed.Load() != nil {
		return err
	}
	s.opened.Store(false)
	err = errors.Join(err, s.closeDB(), s.stopSeal())
	return errors.Join(err, s.lock.Close(), s.watched.Close())
}

// empty moves all to tables: an empty log leaves nothing whose end could be
// mistaken.
func (s *Store) empty() error {
	if s.cfg.ReadOnly {
		return nil
	}
	return s.unlessFailed(func() error {
		s.journal.background.Wait()
		if s.integrity.Repairer() != nil { // so that the store opens even if its newest records are lost
			return cmp.Or(s.retireIfRoom(damage.CurrentFile), dbOf(s).Flush())
		}
		return dbOf(s).Flush()
	})
}
