package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/stream"
)

// ProgramVersion is the newest version of the log, wire and disk formats that this binary
// supports. The version in use is Topology.Version, which Finalize raises once every member
// supports the new one.
const ProgramVersion = VersionStrictAuth + nextVersion

// Format versions, named for what they add.
const (
	VersionPacks   = 2 // blocks of several shards may share a row
	VersionDense   = 3 // and their headers
	VersionKinds   = 4 // data groups of kinds other than KindShards
	VersionJournal = 5 // the journal, one pack per entry and stream, tiering, and queues
	VersionRepair  = 6 // accepted losses of records, caps on stored bytes and regions, compression, and moves of shards

	// The requirement of strict authentication, blocks with dictionaries or the vector codec, marks of SDK calls, undo
	// and filters.
	VersionStrictAuth = 7
)

// Readable returns an error if this binary does not support the format version in use.
// Intact data may then look corrupt.
func (t *Topology) Readable() error {
	if t.Version > ProgramVersion {
		return fmt.Errorf("the cluster uses format version %d, but this binary supports only version %d; upgrade Runnel", t.Version, ProgramVersion)
	}
	return nil
}

// CheckVersion returns an error if c needs a newer format version than the one in use.
// The leader must call it before proposing c, because an older binary halts at a log entry
// that it cannot decode.
func (m *Machine) CheckVersion(c Command) error {
	if err := m.Topology().requireVersion(minVersionOf(c)); err != nil {
		return err
	}
	return nil
}

// minVersionOf returns the format version that a binary must support to decode c.
func minVersionOf(c Command) uint32 {
	if create, ok := c.(*CreateStream); ok && create.Settings.Compression != compression.Default {
		return VersionRepair
	}
	if restore, ok := c.(*BeginRestore); ok && (restore.Settings.Protected || restore.Settings.NumberPrefix != "") {
		return VersionStrictAuth
	}
	if create, ok := c.(*CreateCopy); ok && create.Settings.NumberPrefix != "" {
		return VersionStrictAuth
	}
	return specOf(c).minVersion
}

func (t *Topology) requireVersion(needed uint32) *stream.Error {
	if t.Version >= needed {
		return nil
	}
	return stream.Errorf(stream.CodeInvalidArgument,
		`this feature needs format version %d, but the cluster uses version %d; upgrade every node, then run "runnel cluster finalize"`, needed, t.Version)
}
