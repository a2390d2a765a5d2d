// Package snapshot lets the library snapshot a state machine whose state is on
// disk already: the snapshot is the live state. Taking one copies nothing; it
// makes what is applied durable, so that the log may be cut behind it, and
// remembers how far that was. The package also keeps the rows that say how far a
// group has applied.
//
// A node that is too far behind for the log gets the state of another. The sender
// pins a moment of its store, reads in it how far it has applied, and streams the
// rows of that. The receiver writes them to tables beside its store, checks them
// all, and hands the library only the name of that spool. Installing it is one
// step of the store, in which the rows come, everything that the group's state
// had goes, and how far the group is changes with them.
//
// A receiver whose machine is a Closer first offers the spans that are closed there.
// The sender leaves their rows out and says so. The same one step then replaces
// everything else, and removes from those spans what the new state has no more. The
// offer binds nobody: the receiver looks at what it has when the stream comes, and
// whatever it applies or appends afterwards can add no row to a closed span but one that
// is not applied, for which it looks last. If what it has does not fit, it refuses, and
// offers nothing the next time. Nor does one offer that is Suspect.
//
// What a crash of the receiver leaves:
//   - while it spools: files that the next start removes;
//   - before the ingest: all as it was, with a watermark that vouches for nothing.
//     No entry of the log is removed before the ingest;
//   - after it: the new state. A log in the store is emptied by the ingest itself.
//     A log in a file of its own is emptied next, and its entries, all of which
//     the snapshot covers, may still be there: the row Installed tells the next
//     start to empty it.
//
// A snapshot is refused if the receiver has an entry that it does not cover, be it
// applied or only in the log.
package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// State is how far a group has come, and who belongs to it.
type State struct {
	Index, Term        uint64
	ConfigurationIndex uint64
	Configuration      raft.Configuration
	// Applied is how far the state machine had applied: of a snapshot it may be
	// less than Index, if the entries in between are none of its business.
	Applied uint64
}

// Names of the rows among the stable rows of a group.
const (
	appliedName   = "Applied"
	erasedName    = "Erased"
	installedName = "Installed"
	snapshotName  = "Snapshot"
	suspectName   = "Suspect"
)

// A row, version 1, is: version (1), index (8), term (8), applied (8), index of
// the configuration (8), number of servers (2), per server suffrage (1), length
// of the id (2), id, length of the address (2), address; then CRC32C of the
// row's key and all that (4).
const (
	rowVersion = 1
	rowFixed   = 35
	rowSum     = 4
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errRow     = errors.New("malformed row")
)

// PutApplied puts into b how far the group has applied.
func PutApplied(b *storage.Batch, group uint32, s State) { put(b, key.Stable(group, appliedName), s) }

// PutSnapshot puts into b up to where the log may be cut.
func PutSnapshot(b *storage.Batch, group uint32, s State) {
	put(b, key.Stable(group, snapshotName), s)
}

// Load reads both; what was never written is zero.
func Load(r storage.Reader, group uint32) (applied, snapshot State, err error) {
	if applied, err = load(r, group, appliedName); err != nil {
		return State{}, State{}, err
	}
	if snapshot, err = load(r, group, snapshotName); err != nil {
		return State{}, State{}, err
	}
	if snapshot.Applied > applied.Index {
		return State{}, State{}, fmt.Errorf("%w: group %d has applied entry %d, but its log was truncated at applied entry %d",
			storage.ErrCorrupt, group, applied.Index, snapshot.Applied)
	}
	return applied, snapshot, nil
}

// PutErased puts into b where the log ended that is removed. Forget leaves that.
func PutErased(b *storage.Batch, group uint32, s State) { put(b, key.Stable(group, erasedName), s) }

// LoadErased reads where the log ended that this node has had of a group and has
// removed, zero if it has removed none.
func LoadErased(r storage.Reader, group uint32) (State, error) { return load(r, group, erasedName) }

// PutSuspect puts into b that the group's state may be wrong in ways that no comparison
// of small rows finds. A snapshot that leaves nothing out ends that, and so does Forget.
func PutSuspect(b *storage.Batch, group uint32) {
	put(b, key.Stable(group, suspectName), State{Index: 1})
}

// Suspect tells whether that is so, or can not be told.
func Suspect(r storage.Reader, group uint32) bool {
	s, err := load(r, group, suspectName)
	return err != nil || s.Index != 0
}

// incomplete is the value of the row "Installed" in a replica that lacks rows. It is malformed, so that
// every release opens the replica in quarantine.
const incomplete = "incomplete"

// MarkIncomplete durably keeps a replica that is not open from running again before it is erased.
func MarkIncomplete(store *storage.Store, group uint32) error {
	b := store.NewBatch()
	defer b.Close()
	b.Set(key.Stable(group, installedName), []byte(incomplete))
	return b.Commit(true)
}

// LoadInstalled reads the snapshot that another node has sent last, zero if none
// has: entries of the log up to it belong to the past.
func LoadInstalled(r storage.Reader, group uint32) (State, error) {
	return load(r, group, installedName)
}

func load(r storage.Reader, group uint32, name string) (State, error) {
	k := key.Stable(group, name)
	v, closer, err := r.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return State{}, nil
	}
	if err != nil {
		return State{}, fmt.Errorf("row %s of group %d: %w", name, group, err)
	}
	defer func() { _ = closer.Close() }()
	if string(v) == incomplete {
		return State{}, fmt.Errorf("%w: the replica of group %d has lost rows and must be rebuilt", storage.ErrCorrupt, group)
	}
	s, err := decode(k, v)
	if err != nil {
		return State{}, fmt.Errorf("row %s of group %d: %w: %w", name, group, storage.ErrCorrupt, err)
	}
	return s, nil
}

// Forget removes what is known of how far a group is, and that it is suspect.
func Forget(b *storage.Batch, group uint32) {
	for _, name := range []string{appliedName, installedName, snapshotName, suspectName} {
		b.Delete(key.Stable(group, name))
	}
}

func put(b *storage.Batch, k []byte, s State) { b.Set(k, s.encode(k)) }

func (s State) encode(k []byte) []byte {
	b := append(make([]byte, 0, 256), rowVersion)
	b = binary.LittleEndian.AppendUint64(b, s.Index)
	b = binary.LittleEndian.AppendUint64(b, s.Term)
	b = binary.LittleEndian.AppendUint64(b, s.Applied)
	b = binary.LittleEndian.AppendUint64(b, s.ConfigurationIndex)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(s.Configuration.Servers)))
	for _, v := range s.Configuration.Servers {
		b = append(b, byte(v.Suffrage))
		b = appendString(b, string(v.ID))
		b = appendString(b, string(v.Address))
	}
	return binary.LittleEndian.AppendUint32(b, sum(k, b))
}

func appendString(b []byte, s string) []byte {
	return append(binary.LittleEndian.AppendUint16(b, uint16(len(s))), s...)
}

func sum(k, b []byte) uint32 {
	return crc32.Update(crc32.Checksum(k, castagnoli), castagnoli, b)
}

func decode(k, b []byte) (State, error) {
	var s State
	if len(b) < rowFixed+rowSum {
		return s, errRow
	}
	body := b[:len(b)-rowSum]
	if sum(k, body) != binary.LittleEndian.Uint32(b[len(body):]) {
		return s, errors.New("row fails its checksum")
	}
	if body[0] != rowVersion {
		return s, fmt.Errorf("row of version %d", body[0])
	}
	s.Index = binary.LittleEndian.Uint64(body[1:])
	s.Term = binary.LittleEndian.Uint64(body[9:])
	s.Applied = binary.LittleEndian.Uint64(body[17:])
	s.ConfigurationIndex = binary.LittleEndian.Uint64(body[25:])
	servers := int(binary.LittleEndian.Uint16(body[33:]))
	rest := body[rowFixed:]
	for range servers {
		if len(rest) < 1 {
			return State{}, errRow
		}
		v := raft.Server{Suffrage: raft.ServerSuffrage(rest[0])}
		var id, address string
		var ok bool
		if id, rest, ok = cutString(rest[1:]); !ok {
			return State{}, errRow
		}
		if address, rest, ok = cutString(rest); !ok {
			return State{}, errRow
		}
		v.ID, v.Address = raft.ServerID(id), raft.ServerAddress(address)
		s.Configuration.Servers = append(s.Configuration.Servers, v)
	}
	if len(rest) != 0 {
		return State{}, errRow
	}
	return s, nil
}

func cutString(b []byte) (s string, rest []byte, ok bool) {
	if len(b) < 2 {
		return "", nil, false
	}
	n := int(binary.LittleEndian.Uint16(b))
	if len(b) < 2+n {
		return "", nil, false
	}
	return string(b[2 : 2+n]), b[2+n:], true
}
