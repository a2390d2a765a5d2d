package storage

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/storage/internal/journal"
)

// logFS stands below Pebble's log.
//
// Before the switch to the journal, it unifies failures. Pebble takes some to Fatalf
// and panics at others; in an open store both fail the store, and the caller waits
// until the process ends.
//
// After the switch, it discards Pebble's log, which a running Pebble cannot turn off,
// and makes Pebble's manifest wait for the journal.
type logFS struct {
	FS
	s *Store
}

func (l logFS) Unwrap() FS { return l.FS }

func isPebbleLog(path string) bool { return strings.HasSuffix(path, ".log") && !journal.IsFile(path) }

func (l logFS) discards(path string) bool { return l.s.journaled() && isPebbleLog(path) }

// List hides logs that a crash during the switch has left. All their batches are in tables.
func (l logFS) List(dir string) ([]string, error) {
	names, err := l.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return l.discards(l.PathJoin(dir, name)) }), err
}

func (l logFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if l.discards(name) {
		return discardedLog{vfs.NewMemFile(nil)}, nil
	}
	f, err := l.FS.Create(name, c)
	if err == nil && strings.HasPrefix(l.PathBase(name), "MANIFEST-") {
		return manifestFile{f, l.s}, nil
	}
	return l.file(name, f, err)
}

func (l logFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if l.discards(to) {
		return l.Create(to, c)
	}
	f, err := l.FS.ReuseForWrite(from, to, c)
	return l.file(to, f, err)
}

func (l logFS) file(name string, f vfs.File, err error) (vfs.File, error) {
	if !isPebbleLog(name) {
		return f, err
	}
	if err := l.s.logFailed(err); err != nil {
		return nil, err
	}
	return logFile{f, l.s}, nil
}

type discardedLog struct{ vfs.File }

func (discardedLog) Write(b []byte) (int, error) { return len(b), nil }

// manifestFile syncs the journal before each write. Waiting for the manifest's own sync
// would be too late, because unsynced bytes can survive a power cut too.
type manifestFile struct {
	vfs.File
	s *Store
}

func (f manifestFile) Write(b []byte) (int, error) {
	if w := f.s.journal.writer.Load(); w != nil && !planted.On(planted.JournalBehindTables) {
		if err := w.SyncAll(); err != nil {
			return 0, f.s.journalFailed(err)
		}
	}
	return f.File.Write(b)
}

type logFile struct {
	vfs.File
	s *Store
}

func (f logFile) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	return n, f.s.logFailed(err)
}

func (f logFile) Sync() error     { return f.s.logFailed(f.File.Sync()) }
func (f logFile) SyncData() error { return f.s.logFailed(f.File.SyncData()) }
func (f logFile) Close() error    { return f.s.logFailed(f.File.Close()) }

func (f logFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.s.logFailed(err)
}

func (f logFile) Preallocate(offset, length int64) error {
	err := f.File.Preallocate(offset, length)
	if errors.Is(err, errors.ErrUnsupported) { // Pebble goes on without
		return err
	}
	return f.s.logFailed(err)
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
