// Package checkpoint stores what a SQL application needs to resume: its input positions, its state
// and its undelivered output. All three change in one transaction, under a lease that fences
// earlier owners. docs/internals/formats/sql-checkpoints.md describes the rows.
package checkpoint

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

const (
	headVersion = 1
	headKey     = "head"
	setupPrefix = "s/"
	logPrefix   = "l/"
	chunkBytes  = 256 << 10
)

// Partition returns the partition of the application with that ID.
func Partition(id string) kv.Partition { return kv.Partition("sql/run/" + id) }

// Progress says how much input is reflected in the log and the output.
type Progress struct {
	// Cursor and TimeMs follow the last step whose output is committed in full.
	Cursor source.Cursor `json:"cursor"`
	TimeMs int64         `json:"timeMs"`
	// Partial is set if the log's last entry is a further step, with more output than is committed.
	Partial *Partial `json:"partial,omitempty"`
}

// Partial describes a step whose output takes several transactions.
type Partial struct {
	Cursor  source.Cursor    `json:"cursor"`  // after the step
	Emitted map[string]int64 `json:"emitted"` // the step's committed records, by output ID
}

// head is the row that every transaction of a lease rewrites, on the condition of its revision.
type head struct {
	// Owner and Sequence make each head unique, so that a writer can resolve an unknown outcome.
	Owner      string   `json:"owner"`
	Sequence   uint64   `json:"sequence"`
	Generation int64    `json:"generation"`
	Setup      span     `json:"setup"`
	Log        span     `json:"log"`
	Progress   Progress `json:"progress"`
	Targets    []Target `json:"targets,omitempty"` // that may have undelivered records
	NextQueued uint64   `json:"nextQueued,omitempty"`
	// Events counts what has been put into each stream's outbox; see Lease.CountEvents.
	Events map[string]int64 `json:"events,omitempty"`
	// Key, if set, encrypts new chunks of the log and new output.
	Key *envelope.Ref `json:"key,omitempty"`
}

// span is the chunks from First up to but not including Next. Later chunks are not committed.
type span struct {
	First uint64 `json:"first"`
	Next  uint64 `json:"next"`
	// Sealed is how many of the last chunks are envelopes. Encryption can begin in the middle of a
	// log, but ends only when the log is replaced.
	Sealed uint64 `json:"sealed,omitempty"`
}

func numberedKey(prefix string, n uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(prefix), n)
}

func (s span) keys(prefix string) kv.Range {
	return kv.Range{Start: numberedKey(prefix, s.First), End: numberedKey(prefix, s.Next)}
}

func (h *head) encode() ([]byte, error) {
	text, err := json.Marshal(h)
	return append([]byte{headVersion}, text...), err
}

func decodeHead(item kv.Item) (h head, err error) {
	switch {
	case item.Revision == 0:
	case len(item.Value) == 0 || item.Value[0] != headVersion:
		err = unreadable("it has the format of a later version of Runnel")
	case json.Unmarshal(item.Value[1:], &h) != nil:
		err = unreadable("its head is malformed")
	}
	return h, err
}

// ErrUnreadable is wrapped by the errors for rows that cannot be decoded.
var ErrUnreadable = errors.New("unreadable checkpoint")

func unreadable(why string) error { return fmt.Errorf("%w: %s", ErrUnreadable, why) }

// Entries is a sequence of byte strings in their stored form. Sequences can be concatenated.
type Entries []byte

// Append adds the entry that write appends to its argument.
func (e Entries) Append(write func([]byte) []byte) Entries {
	start := len(e) + 4
	e = write(append(e, 0, 0, 0, 0))
	binary.BigEndian.PutUint32(e[start-4:], uint32(len(e)-start))
	return e
}

// Add adds a copy of data as an entry.
func (e Entries) Add(data []byte) Entries {
	return append(binary.BigEndian.AppendUint32(e, uint32(len(data))), data...)
}

func (e Entries) split() (entries [][]byte, err error) {
	for len(e) > 0 {
		if len(e) < 4 || uint64(binary.BigEndian.Uint32(e)) > uint64(len(e)-4) {
			return nil, unreadable(fmt.Sprintf("entry %d is truncated", len(entries)))
		}
		end := 4 + int(binary.BigEndian.Uint32(e))
		entries, e = append(entries, e[4:end:end]), e[end:]
	}
	return entries, nil
}
