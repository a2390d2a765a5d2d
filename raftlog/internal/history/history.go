// Package history stores what a replica knows about its group's committed log beyond the entries: how
// much of it the other replicas have acknowledged, and whether its own copy is in doubt. With that,
// replicas notice one whose disk has returned to an earlier state.
// docs/internals/design/storage.md#detecting-a-rolled-back-disk gives the design, and docs/internals/formats/log.md the row.
package history

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Place is the index and the term of a log entry.
type Place struct {
	Index uint64 `json:"Index"`
	Term  uint64 `json:"Term"`
}

// Before reports whether a log that ends at p is less up to date than one that ends at o.
func (p Place) Before(o Place) bool { return p.Term < o.Term || p.Term == o.Term && p.Index < o.Index }

// Contradicts reports whether no log can hold both entries, given that terms never fall along a log.
func (p Place) Contradicts(o Place) bool {
	return p.Index <= o.Index && p.Term > o.Term || o.Index <= p.Index && o.Term > p.Term
}

// Boundary is a committed entry next to a change of term.
type Boundary struct {
	Place
	// AppendedNs is the leader's time on the first entry of a term, or 0. A replica that has forgotten its
	// vote can give a term a second leader, and only the time then tells the two leaders' entries apart.
	AppendedNs int64 `json:"AppendedNs,omitempty"`
}

// State says how far a replica's log can be trusted. The values are stored.
type State string

const (
	// Intact is the normal state.
	Intact State = ""
	// Erased means that the replica was erased on purpose and has not caught up since.
	Erased State = "erased"
	// RolledBack means that the replica has lost entries that it acknowledged, and has not caught up since.
	RolledBack State = "rolled back"
	// Diverged means that the replica holds committed entries which a leader of its group lacks.
	Diverged State = "diverged"
)

// Record is one replica's row.
type Record struct {
	// Node wrote the record. A recovery copies rows between nodes and renames nodes, which voids it.
	Node  string `json:"Node"`
	State State  `json:"State,omitempty"`
	// Reason describes the finding that led to RolledBack or Diverged.
	Reason string `json:"Reason,omitempty"`
	// Needed is the most that a peer has shown an Erased or RolledBack replica to have acknowledged.
	Needed Place `json:"Needed,omitzero"`
	// LastErased is the index at which the log that was erased before this one ended, or 0.
	LastErased uint64 `json:"LastErased,omitempty"`

	// Acknowledged has, for other nodes, the index up to which they had the committed log on disk. The
	// term is at least that of the entry.
	Acknowledged map[string]Place `json:"Acknowledged,omitempty"`
	// Committed is an entry of the local log that is committed.
	Committed Place `json:"Committed,omitzero"`
	// Boundaries are the committed entries on both sides of the latest changes of term, oldest first.
	Boundaries []Boundary `json:"Boundaries,omitempty"`
	// Leader led in LeaderTerm, the latest term whose leader is known.
	Leader     string `json:"Leader,omitempty"`
	LeaderTerm uint64 `json:"LeaderTerm,omitempty"`
}

const (
	rowName    = "History"
	rowVersion = 1
	sumBytes   = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(k, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(k, castagnoli), castagnoli, body)
}

// Put adds a group's record to a batch.
func Put(b *storage.Batch, group uint32, r Record) {
	k := key.Stable(group, rowName)
	text, _ := json.Marshal(r) // plain data
	body := append([]byte{rowVersion}, text...)
	b.Set(k, binary.LittleEndian.AppendUint32(body, checksum(k, body)))
}

// Delete adds the removal of a group's record to a batch.
func Delete(b *storage.Batch, group uint32) { b.Delete(key.Stable(group, rowName)) }

// Load returns the record that node has written for a group, or an empty one.
func Load(from storage.Reader, group uint32, node string) (Record, error) {
	k := key.Stable(group, rowName)
	v, closer, err := from.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return Record{Node: node}, nil
	}
	if err != nil {
		return Record{}, fmt.Errorf("row %s of group %d: %w", rowName, group, err)
	}
	defer func() { _ = closer.Close() }()
	var r Record
	end := len(v) - sumBytes
	if end < 1 || checksum(k, v[:end]) != binary.LittleEndian.Uint32(v[end:]) || v[0] != rowVersion || json.Unmarshal(v[1:end], &r) != nil {
		return Record{}, fmt.Errorf("%w: row %s of group %d is malformed", storage.ErrCorrupt, rowName, group)
	}
	if r.Node != node {
		return Record{Node: node}, nil
	}
	return r, nil
}
