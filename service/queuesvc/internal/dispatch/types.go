// Package dispatch delivers the records of queues and tracks their acknowledgements.
//
// Each queue in use has one dispatcher, on the node that leads the queue's key-value partition. Other
// nodes forward to it. The dispatcher works in rounds: it applies all waiting requests to its ledger,
// commits the changes in one transaction, and only then responds. Each commit is conditional on the
// previous one, so a dispatcher with outdated state can neither deliver nor acknowledge anything.
//
// The package checks no permissions. docs/internals/formats/queues.md describes its rows and peer calls.
package dispatch

import (
	"encoding/binary"
	"encoding/hex"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Limits of a request. One that exceeds them fails with stream.CodeValidation.
const (
	MaxBatch      = 1000    // records of a receive, or entries of any other call
	MaxBatchBytes = 4 << 20 // keys and data of a receive, which always has room for one record
	MaxVisibility = 12 * time.Hour
	MaxWait       = 20 * time.Second
)

// Queue is what delivery needs of a queue's definition.
type Queue struct {
	ID        uint64 // never reused
	Name      string // full name; see stream.Realm
	Stream    stream.StreamID
	CreatedMs int64
	// StartMs excludes the records that arrived earlier. It is 0 unless the queue starts at a timestamp.
	StartMs int64
	// After, a result of Manager.Latest, excludes the records that the stream had at that time.
	After       []byte
	Visibility  time.Duration
	MaxReceives int  // 0 turns dead-lettering off
	Mirrored    bool // a mirror has created it
}

// ReceiveRequest asks for visible records.
type ReceiveRequest struct {
	Dead     bool // receive dead letters
	Limit    int  // 1 to MaxBatch
	MaxBytes int  // 0 means MaxBatchBytes
	// Wait is how long to wait for the first record. Even if it is 0, the call waits briefly for reads
	// of the stream that are in progress.
	Wait       time.Duration
	Visibility *time.Duration // nil means the queue's
}

// Record is one delivery of a record. Its key and data are shared and must not be modified.
type Record struct {
	Handle          string
	Sequence        stream.Sequence // includes the shard's index
	PartitionKey    string
	Data            []byte
	ArrivedMs       int64
	FirstReceivedMs int64
	// Receives includes this delivery. Receiving a dead letter does not change it.
	Receives int
}

// ID identifies the record in all deliveries and all queues of its stream.
func (r *Record) ID() string {
	var id [16]byte
	binary.BigEndian.PutUint32(id[:], uint32(r.Sequence.CreatedSec))
	binary.BigEndian.PutUint32(id[4:], r.Sequence.Shard)
	binary.BigEndian.PutUint64(id[8:], uint64(r.Sequence.Position))
	return hex.EncodeToString(id[:])
}

// VisibilityChange hides a received record for Timeout from now on. A Timeout of 0 makes it visible.
type VisibilityChange struct {
	Handle  string
	Timeout time.Duration
}

// Stats describes a queue at about one moment.
type Stats struct {
	// Backlog is the records that can be received: new ones and those that wait for redelivery.
	// It can be an overestimate.
	Backlog uint64 `json:"backlog"`
	// OldestAgeMs is the age of the oldest record that has never been received, or 0 if there is none.
	OldestAgeMs  int64  `json:"oldestAgeMs"`
	InFlight     uint64 `json:"inFlight"`
	Dead         uint64 `json:"dead"` // includes DeadInFlight
	DeadInFlight uint64 `json:"deadInFlight"`

	// Totals since the queue was created.
	Received     uint64 `json:"received"` // includes Redelivered, but not receives of dead letters
	Redelivered  uint64 `json:"redelivered"`
	Acknowledged uint64 `json:"acknowledged"`
	DeadLettered uint64 `json:"deadLettered"`
	Restored     uint64 `json:"restored"`
	Discarded    uint64 `json:"discarded"` // dead letters that were acknowledged
	Expired      uint64 `json:"expired"`   // received, and then removed by retention without an acknowledgement

	// Problem says why a shard cannot be read or counted. It is empty if all can.
	Problem string `json:"problem"`
}
