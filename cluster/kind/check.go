package kind

import (
	"errors"

	"github.com/runnel-io/runnel/stream"
)

// ErrBadRow is matched by the error for a row that is corrupt or misplaced.
var ErrBadRow = errors.New("invalid row")

// Inspection is what a Checker knows about the group that it checks.
type Inspection struct {
	Group uint32
	// Machine is the result of Kind.NewMachine, after its Restore method has run.
	Machine Machine
	// Loaded is false if Restore failed. That was already reported.
	Loaded bool
	// Pending is the number of rows that log entries have stored but not yet applied.
	Pending int
	// StreamName returns the name of a stream, or its number if it is unknown.
	StreamName func(stream.StreamID) string
	// Report records corruption. where names the place, including the group.
	Report func(p Problem, where, format string, args ...any)
}

// Checker checks the rows of one group.
type Checker interface {
	// Row is called for each row in the machine's Spans. Bulk rows arrive in key
	// order, and so do the others, except that a segment's rows may come in several
	// ascending parts, the oldest first. k and v are valid only during the call.
	Row(k, v []byte)
	// Finish is called after the last row. It reports what is missing.
	Finish() Contents
}

// Problem classifies a finding of "runnel inspect", whose help explains each.
type Problem string

// The problems that a Checker can report.
const (
	BadRow          Problem = "bad-row"          // a row cannot be decoded, or contradicts another
	BadBlock        Problem = "bad-block"        // a block fails its checksum or does not fit its key
	MissingRecords  Problem = "missing-records"  // a shard has fewer records than it counted
	OrphanBlock     Problem = "orphan-block"     // a block belongs to no segment, or to no log entry
	OverlappingRuns Problem = "overlapping-runs" // a position was issued twice
)

// Contents lists the stream records that a Checker found. It is empty for a kind
// that stores none; the inspection itself counts the rows of every group.
type Contents struct {
	Shards    []ShardReport
	Segments  []SegmentReport
	Blocks    uint64 // that passed their checksums
	Records   uint64 // in those blocks
	Unapplied uint64 // blocks of log entries that the next start will apply

	EvictedObjects, EvictedBytes uint64 // in tiered storage, without a local copy
}

// ShardReport compares a shard's state with the records that were found.
type ShardReport struct {
	Stream        string `json:"stream"` // its name, or its number if the metadata does not know it
	Shard         string `json:"shard"`
	Phase         string `json:"phase"`
	FirstPosition uint64 `json:"firstPosition"`
	LastPosition  uint64 `json:"lastPosition"`
	LastArrivalMs int64  `json:"lastArrivalMs"`
	EverRecords   uint64 `json:"everRecords"`
	EverBytes     uint64 `json:"everBytes"`
	Records       uint64 `json:"records"` // kept on disk
	Bytes         uint64 `json:"bytes"`
	Blocks        uint64 `json:"blocks"`
}

// SegmentReport compares a segment's directory row with the blocks that were found.
type SegmentReport struct {
	Class          uint8  `json:"class"`
	Segment        uint64 `json:"segment"`
	FirstPosition  uint64 `json:"firstPosition"`
	LastPosition   uint64 `json:"lastPosition"`
	FirstArrivalMs int64  `json:"firstArrivalMs"`
	LastArrivalMs  int64  `json:"lastArrivalMs"`
	Bytes          uint64 `json:"bytes"` // ever written
	Blocks         uint64 `json:"blocks"`
	FoundBytes     uint64 `json:"foundBytes"`
	FoundBlocks    uint64 `json:"foundBlocks"`
}
