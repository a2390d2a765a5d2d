package fswrap

import (
	"errors"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/storage/internal/journal"
)

// LogHooks connects PebbleLog to its store.
type LogHooks struct {
	Journaled   func() bool
	SyncJournal func() error
	// Failed is called with the result of each operation on Pebble's log. It may never return.
	Failed func(error) error
}

// PebbleLog stands below Pebble's log.
//
// Before the switch to the journal, it unifies failures. Pebble takes some to Fatalf
// and panics at others; in an open store both fail the store, and the caller waits
// until the process ends.
//
// After the switch, it discards Pebble's log, which a running Pebble cannot turn off,
// and makes Pebble's manifest wait for the journal.
func PebbleLog(fs vfs.FS, hooks LogHooks) vfs.FS { return logFS{fs, hooks} }

type logFS struct {
	vfs.FS
	s LogHooks
}

func (l logFS) Unwrap() vfs.FS { return l.FS }

// IsPebbleLog reports whether a file is one of Pebble's write-ahead logs.
func IsPebbleLog(path string) bool { return strings.HasSuffix(path, ".log") && !journal.IsFile(path) }

func (l logFS) discards(path string) bool { return l.s.Journaled() && IsPebbleLog(path) }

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
	if !IsPebbleLog(name) {
		return f, err
	}
	if err := l.s.Failed(err); err != nil {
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
	s LogHooks
}

func (f manifestFile) Write(b []byte) (int, error) {
	if err := f.s.SyncJournal(); err != nil {
		return 0, err
	}
	return f.File.Write(b)
}

type logFile struct {
	vfs.File
	s LogHooks
}

func (f logFile) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	return n, f.s.Failed(err)
}

func (f logFile) Sync() error     { return f.s.Failed(f.File.Sync()) }
func (f logFile) SyncData() error { return f.s.Failed(f.File.SyncData()) }
func (f logFile) Close() error    { return f.s.Failed(f.File.Close()) }

func (f logFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.s.Failed(err)
}

func (f logFile) Preallocate(offset, length int64) error {
	err := f.File.Preallocate(offset, length)
	if errors.Is(err, errors.ErrUnsupported) { // Pebble goes on without
		return err
	}
	return f.s.Failed(err)
}
