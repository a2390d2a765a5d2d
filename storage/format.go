package storage

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"
)

// firstFormat is Pebble's format of every new store. It has checksummed table
// footers and sync offsets in the log, and no blob files, whose values Pebble does
// not check as well.
const firstFormat = pebble.FormatTableFormatV6

// firstReleasedVersion is the lowest format version of a cluster that has formed.
const firstReleasedVersion = 3

// journalVersion is the cluster's format version from which stores use the journal.
const journalVersion = 5

// journalFormat marks a store that uses the journal. It changes none of Pebble's files,
// since it only permits blob files, which are not enabled. Older binaries read the
// marker first, and reject the store before they could open it without its journal.
const journalFormat = firstFormat + 1

// repairFormat marks a store of format version 6, so that older binaries reject it before they
// meet a command that they do not know. New tables list their attributes in the footer, under
// its checksum.
const (
	repairVersion = 6
	repairFormat  = journalFormat + 1
)

// newestFormat marks a store of format version 7 or later. Like journalFormat, it only permits blob
// files. versionFile tells the later versions apart.
const newestFormat = pebble.FormatValueSeparation

// formatOf returns Pebble's format of a store whose cluster uses a format version.
func formatOf(version uint32) pebble.FormatMajorVersion {
	switch {
	case version > repairVersion:
		return newestFormat
	case version == repairVersion:
		return repairFormat
	case version == journalVersion:
		return journalFormat
	}
	return firstFormat
}

// ErrNewer is how Open refuses a store that a newer program has written.
var ErrNewer = errors.New("the store was written by a newer version of Runnel; upgrade this binary")

// fitting is the format in which a store is opened: the one that it has.
func fitting(desc *pebble.DBDesc) (pebble.FormatMajorVersion, error) {
	if desc.FormatMajorVersion > newestFormat {
		return 0, fmt.Errorf("%w: the store has format %d, but this binary supports format %d", ErrNewer, desc.FormatMajorVersion, newestFormat)
	}
	return max(desc.FormatMajorVersion, firstFormat), nil
}

// namedAtLook names the error of Pebble for a format that it has not heard of.
func namedAtLook(err error) error {
	if err != nil && strings.Contains(err.Error(), "unknown format major version") {
		return fmt.Errorf("%w: %w", ErrNewer, err)
	}
	return err
}

// RaiseFormat lets the store use what the cluster's version of formats allows. Older
// programs can not open it afterwards. It may be repeated.
func (s *Store) RaiseFormat(version uint32) error {
	to := formatOf(version)
	// A new store gets the format of its cluster, which is no upgrade. Later changes are.
	initial := version >= firstReleasedVersion && s.isNew.Swap(false)
	if err := s.recordVersion(min(version, newestVersion), initial); err != nil {
		return err
	}
	if to == firstFormat || s.journaled() && dbOf(s).FormatMajorVersion() >= to {
		return nil
	}
	if err := s.Err(); err != nil {
		return err
	}
	if s.cfg.ReadOnly {
		return ErrReadOnly
	}
	if err := s.unlessFailed(s.switchToJournal); err != nil {
		return fmt.Errorf("switch the store to the journal: %w", asDiskFull(err))
	}
	if err := dbOf(s).RatchetFormatMajorVersion(to); err != nil {
		return fmt.Errorf("upgrade the store to format %d: %w", to, err)
	}
	if !initial {
		s.cfg.Logger.Info("upgraded the storage format; older versions of Runnel can no longer open this store", "format", uint64(to))
	}
	return nil
}
