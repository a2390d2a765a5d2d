package storage

import (
	"errors"
	"fmt"
)

// Up to lastMarkedVersion, each format version of a cluster raises Pebble's format, which makes older
// binaries reject the store. Pebble has no further format, so later versions are recorded in versionFile.
const (
	lastMarkedVersion = 7
	versionFile       = "format-version"
	versionLayout     = "runnel format version %d\n"
)

// storedVersion returns the version in versionFile, or 0 if there is no such file.
func (s *Store) storedVersion() (version uint32, err error) {
	b, err := s.ReadFile(versionFile)
	if errors.Is(err, ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Sscanf(string(b), versionLayout, &version); err != nil {
		return 0, fmt.Errorf("%w: file %s has an unrecognized format", ErrNewer, versionFile)
	}
	return version, nil
}

// checkVersion returns an error that matches ErrNewer if the store has a version after newest.
func (s *Store) checkVersion(newest uint32) error {
	version, err := s.storedVersion()
	if err == nil && version > newest {
		err = fmt.Errorf("%w: the store has format version %d, but this binary supports version %d", ErrNewer, version, newest)
	}
	return err
}

// recordVersion raises the version in versionFile, unless Pebble's format already stands for it.
// initial is set for a new store, whose first version is no upgrade.
func (s *Store) recordVersion(version uint32, initial bool) error {
	if version <= lastMarkedVersion {
		return nil
	}
	if stored, err := s.storedVersion(); err != nil || stored >= version {
		return err
	}
	if err := s.WriteFile(versionFile, fmt.Appendf(nil, versionLayout, version)); err != nil {
		return err
	}
	if !initial {
		s.cfg.Logger.Info("upgraded the storage format; older versions of Runnel can no longer open this store", "version", version)
	}
	return nil
}
