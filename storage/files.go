package storage

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/storage/internal/smallfile"
)

// Small files stand beside Pebble's, for what must not be lost together with
// them. docs/internals/formats/files.md draws them.

// WriteFile replaces a small file, whole or not at all, and returns when that
// is on disk.
func (s *Store) WriteFile(name string, data []byte) error {
	if s.cfg.ReadOnly {
		return ErrReadOnly
	}
	if err := s.Err(); err != nil {
		return err
	}
	if err := s.smallFiles.Write(name, data); err != nil {
		err = fmt.Errorf("write %s: %w", name, asDiskFull(err))
		s.fatal(err) // an fsync may have failed; what is on disk now is unknown
		return err
	}
	return nil
}

// ReadFile reads what WriteFile wrote: ErrNotFound if there is nothing,
// ErrCorrupt if it is not what was written.
func (s *Store) ReadFile(name string) ([]byte, error) {
	b, err := s.smallFiles.Read(name)
	if errors.Is(err, smallfile.ErrInvalid) {
		return nil, &CorruptionError{Path: name, Cause: err}
	}
	return b, asNotFound(s.cfg.FS.PathJoin(s.cfg.Dir, name), err)
}

func readAll(fs FS, path string) ([]byte, error) {
	b, err := smallfile.ReadAll(fs, path)
	return b, asNotFound(path, err)
}

func asNotFound(path string, err error) error {
	if isNotExist(err) {
		return fmt.Errorf("%w: no file %s", ErrNotFound, path)
	}
	return err
}
