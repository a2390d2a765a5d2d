package storage

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/storage/internal/smallfile"
)

// MaxMarkBytes is the largest value of a Mark.
const MaxMarkBytes = smallfile.MaxMarkBytes

// Mark is a small value that is overwritten often: a file with two slots, of
// which the older is overwritten. A Set without sync costs one write to the
// page cache; it survives kill -9, and a power cut leaves this value or an
// earlier one. It belongs to one goroutine, but for Sync.
type Mark struct {
	s    *Store
	f    vfs.File
	name string
	seq  uint64
}

// OpenMark opens the mark of this name, making it if there is none (unless the
// store is for reading only), and returns its newest intact value; nil if it was never set. A slot that is
// damaged is passed over for the other one, as after a torn write.
func (s *Store) OpenMark(name string) (*Mark, []byte, error) {
	path := s.disk.PathJoin(s.cfg.Dir, name)
	value, seq, err := readMark(s.disk, path)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return nil, nil, err
	}
	if s.cfg.ReadOnly {
		return &Mark{s: s, name: name, seq: seq}, value, nil
	}
	f, err := s.disk.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, nil, fmt.Errorf("open mark %s: %w", name, err)
	}
	if err := syncDir(s.disk, s.cfg.Dir); err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return &Mark{s: s, f: f, name: name, seq: seq}, value, nil
}

// RemoveMark removes a mark that can not be opened, so that it can be made anew.
// It also removes the files of WriteFile.
func (s *Store) RemoveMark(name string) error {
	if s.cfg.ReadOnly {
		return ErrReadOnly
	}
	return s.smallFiles.Remove(name)
}

func readMark(fs FS, path string) (value []byte, seq uint64, err error) {
	b, err := readAll(fs, path)
	if err != nil {
		return nil, 0, err
	}
	value, seq, ok := smallfile.ParseMark(b)
	if !ok {
		return nil, 0, &CorruptionError{Path: path, Cause: errors.New("neither slot of the mark is intact")}
	}
	return value, seq, nil
}

// Set overwrites the mark; with sync it returns when that is on disk.
func (m *Mark) Set(value []byte, sync bool) error {
	if m.f == nil {
		return ErrReadOnly
	}
	if len(value) > MaxMarkBytes {
		return fmt.Errorf("mark %s of %d bytes is too large", m.name, len(value))
	}
	if err := m.s.Err(); err != nil {
		return err
	}
	if err := m.write(value, sync); err != nil {
		err = fmt.Errorf("set mark %s: %w", m.name, asDiskFull(err))
		m.s.fatal(err)
		return err
	}
	return nil
}

func (m *Mark) write(value []byte, sync bool) error {
	m.seq++
	if _, err := m.f.WriteAt(smallfile.MarkSlot(value, m.seq)); err != nil {
		return err
	}
	if sync {
		return m.sync()
	}
	return nil
}

// Sync returns when the value is on disk; it may run beside a Set, whose value
// may then be on disk or not.
func (m *Mark) Sync() error {
	if m.f == nil {
		return ErrReadOnly
	}
	if err := m.s.Err(); err != nil {
		return err
	}
	if err := m.sync(); err != nil {
		err = fmt.Errorf("sync mark %s: %w", m.name, asDiskFull(err))
		m.s.fatal(err)
		return err
	}
	return nil
}

func (m *Mark) sync() error {
	if noSync {
		return nil
	}
	return m.f.SyncData()
}

// Close keeps the value.
func (m *Mark) Close() error {
	if m.f == nil {
		return nil
	}
	return m.f.Close()
}
