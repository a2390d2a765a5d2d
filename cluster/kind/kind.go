// Package kind describes a kind of Raft group to the tools that work on its
// stored rows: backup, restore, "runnel recover" and "runnel inspect". The tools
// name no data state machine. They look up a group's kind in the metadata and
// use what its Kind provides. Package cluster describes how a kind runs.
//
// node.Kinds lists the kinds that the binary has.
package kind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// Kind is the offline half of a kind of group. The first five fields are required.
type Kind struct {
	// ID is the number that the metadata stores for groups of this kind.
	ID uint8
	// Name identifies the kind in backup manifests and reports. It never changes.
	Name string
	// NewMachine returns the state machine of a group. It must be cheap and have no
	// side effects. A backup copies every row in the machine's Spans.
	NewMachine func(group uint32, store *storage.Store, log *slog.Logger) Machine
	// Raise returns the command, proposed in term, that makes a group continue at
	// floor or above with every number that it issues, such as positions, revisions
	// and fencing epochs. Restore and recovery apply it to each group, because the
	// lost cluster may have issued numbers that the surviving copy does not know.
	Raise func(term, floor uint64) []byte
	// NewChecker returns a Checker for the rows of one group.
	NewChecker func(Inspection) Checker

	// CheckRow returns an error that matches storage.ErrCorrupt unless a row outside
	// segments is intact. A backup fails on such a row, which a restore would reject.
	CheckRow func(k, v []byte) error
	// Redact returns the value that a backup stores for a row outside segments: v
	// itself, or a copy without its secrets.
	Redact func(k, v []byte) ([]byte, error)
	// Bulk returns the keys of the rows that may not fit in memory. Machine.Restore
	// and the Raise command must not need them: verifying a backup checks these
	// rows as they stream past and holds only the others.
	Bulk func(group uint32) storage.Span
	// Segments is set if the bulk rows are stored in segments that become immutable.
	// A backup then copies each closed segment once, not on every run.
	Segments Segments
	// Objects is set if a group can move data to tiered storage.
	Objects Objects
	// WritesToOtherGroups is set if a group's leader passes data on to other groups,
	// as an outbox does. The State of its cluster.Replica must then be a Pauser.
	WritesToOtherGroups bool
}

// StateSpans returns the keys of a group's rows that are outside segments, in key order.
func (k *Kind) StateSpans(group uint32, m Machine) []storage.Span {
	if k.Segments == nil {
		return m.Spans()
	}
	var spans []storage.Span
	for _, s := range m.Spans() {
		spans = append(spans, s.Without([]storage.Span{k.Bulk(group)})...)
	}
	return spans
}

// Machine is the state machine of a group, loaded from a store that no node runs on.
type Machine interface {
	raftlog.StateMachine
	// Progress reports the published state: a number above every one that the group
	// has issued, and the time of its last command, or 0 if it keeps no time.
	Progress() (next uint64, timeMs int64)
}

// Pauser is a running replica that writes to other groups. A backup pins the
// groups one after another and pauses these writes meanwhile, so that the sender
// and the receiver agree on what was sent.
type Pauser interface {
	// Pause returns once no write to another group, and no command that records
	// the outcome of one, is being attempted. None starts until resume is called.
	// A write whose outcome is unknown may remain, if repeating it is idempotent.
	Pause(ctx context.Context) (resume func(), err error)
}

// ErrUnknown is matched by the error for a kind that this binary does not have.
var ErrUnknown = errors.New("this binary does not support that kind of group; upgrade Runnel")

// Set is a list of kinds with distinct IDs and names.
type Set []*Kind

// ByID returns the kind that the metadata records as id for a group.
func (s Set) ByID(group uint32, id uint8) (*Kind, error) {
	for _, k := range s {
		if k.ID == id {
			return k, nil
		}
	}
	return nil, fmt.Errorf("group %d is of kind %d: %w", group, id, ErrUnknown)
}

// ByName returns the kind that a backup manifest records as name for a group.
func (s Set) ByName(group uint32, name string) (*Kind, error) {
	for _, k := range s {
		if k.Name == name {
			return k, nil
		}
	}
	return nil, fmt.Errorf("group %d is of kind %q: %w", group, name, ErrUnknown)
}
