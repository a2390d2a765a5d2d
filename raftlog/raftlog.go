package raftlog

import (
	"errors"

	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
)

// GroupID names a group; 0 is the metadata group.
type GroupID = uint32

// MetadataGroup is the group whose log is kept apart from the data.
const MetadataGroup GroupID = 0

type (
	// Row is a key and a value that appending the entry stores.
	Row = entry.Row
	// Entry is a command and rows, with the term by whose right they are proposed.
	Entry = entry.Entry
	// Encoded is an entry in the form that is replicated.
	Encoded = entry.Encoded
	// EntryBuilder encodes an entry row by row into its final buffer.
	EntryBuilder = entry.Builder
)

// NewEntryBuilder makes a builder for an entry of about capacity bytes.
func NewEntryBuilder(capacity int) *EntryBuilder { return entry.NewBuilder(capacity) }

// EntrySize is the encoded length of an entry with so many rows whose keys,
// values and command together are so many bytes long.
func EntrySize(rows, bytes int) int { return entry.EncodedSize(rows, bytes) }

// Committed is an entry that a majority has stored. Rows is empty if the entry
// was proposed for another term than the one it landed in. Command and rows are
// valid as long as somebody holds them and must not be changed.
type Committed struct {
	Index, Term uint64
	Command     []byte
	Rows        []Row
}

// StateMachine makes state of committed entries. Its methods are called by one
// goroutine at a time, but for Export and Spans, which any may call at any time.
type StateMachine interface {
	// Restore loads what earlier batches have stored. It is called before any
	// ApplyBatch, and again after a snapshot was installed.
	Restore(r storage.Reader) error
	// ApplyBatch puts all effects of the entries into b and returns one answer
	// per entry, which its proposer gets. The rows of the entries are in the
	// store or, in the metadata group, in b. An error halts the group: nothing
	// of the batch is kept, and nothing is applied any more.
	ApplyBatch(b *storage.Batch, entries []Committed) (results []any, err error)
	// Published is called after the batch of the last ApplyBatch was committed:
	// now readers may see it. index is that of its last entry. It is also called
	// after the Restore that follows the installation of a snapshot.
	Published(index uint64)
	// Export tells each row of the state as it is in r, a snapshot of the store, in
	// the order of keys, and ends with the first error of each. It reads nothing but
	// r. It leaves out rows of entries that were not applied by the moment of r: those
	// are in the store, but no part of the state. Key and value are each's for the
	// call.
	Export(r storage.Reader, each func(key, value []byte) error) error
	// Spans are the keys of all that may belong to the state, in the order of keys.
	Spans() []storage.Span
}

// Closer is what a StateMachine may be besides, so that a replica that is behind the
// log is sent only what it lacks.
type Closer = snapshot.Closer

// MaxGaps is the most spans that a Closer may tell to be gone.
const MaxGaps = snapshot.MaxGaps

// What a proposal can fail with. Retryable and MayBeStored tell what that means.
var (
	// ErrNotLeader: this node does not lead the group. Nothing was stored.
	ErrNotLeader = errors.New("not the leader of the group")
	// ErrMembersChanged: the members are not those that a change of them was
	// decided by. Nothing is done; look and decide again.
	ErrMembersChanged = errors.New("the group's membership changed concurrently")
	// ErrUnknownOutcome: leadership was lost, or the group stopped, while the
	// entry was on its way. It may be applied later or never.
	ErrUnknownOutcome = errors.New("outcome of the proposal is unknown")
	// ErrStopped: the group is closed. Nothing was stored.
	ErrStopped = errors.New("group is stopped")
	// ErrQuarantined: the node's copy of the group is damaged or cannot follow
	// the log. Nothing was stored. The error says why.
	ErrQuarantined = errors.New("group is quarantined")
	// ErrBootstrapped: the group exists already.
	ErrBootstrapped = errors.New("group is already bootstrapped")
)

// Retryable tells whether the same proposal may succeed later, here or at
// another node.
func Retryable(err error) bool {
	return errors.Is(err, ErrNotLeader) || errors.Is(err, ErrUnknownOutcome) || errors.Is(err, ErrStopped)
}

// MayBeStored tells whether a proposal that failed with err may nevertheless
// be applied.
func MayBeStored(err error) bool { return errors.Is(err, ErrUnknownOutcome) }

// Mark is a hash of a state machine after a number of entries. Replicas that have applied the same
// entries have the same hash.
type Mark struct {
	Entries uint64 `json:"Entries"`
	Hash    uint64 `json:"Hash"`
}
