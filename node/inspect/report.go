package inspect

import (
	"fmt"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Report is what a data directory holds.
type Report struct {
	Dir      string    `json:"dir"`
	Node     string    `json:"node"`
	Streams  []Stream  `json:"streams"`
	Metadata Log       `json:"metadata"`
	Groups   []Group   `json:"groups"`
	Verified Verified  `json:"verified"`
	Findings []Finding `json:"findings"`
}

// Stream is a stream as the metadata knows it.
type Stream struct {
	ID             stream.StreamID `json:"id"`
	Name           string          `json:"name"`
	Status         string          `json:"status"`
	RetentionHours uint32          `json:"retentionHours"`
	Shards         int             `json:"shards"`
}

// Group is a data group.
type Group struct {
	Group        uint32    `json:"group"`
	Kind         string    `json:"kind"`
	NextPosition uint64    `json:"nextPosition"` // or the next revision, as the kind numbers its writes
	TimeMs       int64     `json:"timeMs"`
	Rows         uint64    `json:"rows"` // of its state, without the log
	Log          Log       `json:"log"`
	Shards       []Shard   `json:"shards"`
	Segments     []Segment `json:"segments"`

	// These count the objects that hold records only in tiered storage. They are not verified.
	EvictedObjects uint64 `json:"evictedObjects,omitempty"`
	EvictedBytes   uint64 `json:"evictedBytes,omitempty"`
}

// Log is the replicated log of a group, with its term and vote. First and Last
// are 0 if it is empty.
type Log struct {
	First     uint64   `json:"first"`
	Last      uint64   `json:"last"`
	Applied   uint64   `json:"applied"`
	Watermark uint64   `json:"watermark"` // the log is known to have been on disk up to here
	Term      uint64   `json:"term"`
	VoteTerm  uint64   `json:"voteTerm"`
	VotedFor  string   `json:"votedFor"`
	Members   []string `json:"members"`
}

func logOf(s raftlog.LogState) Log {
	return Log{
		First: s.First, Last: s.Last, Applied: s.Applied, Watermark: s.Watermark,
		Term: s.Term, VoteTerm: s.VoteTerm, VotedFor: s.VotedFor, Members: append([]string{}, s.Members...),
	}
}

// Shard is a shard as its group knows it, and what was found of it.
type Shard = kind.ShardReport

// Segment is a segment as the directory has it, and what was found in it.
type Segment = kind.SegmentReport

// Verified is what was read and checked.
type Verified struct {
	Rows      uint64 `json:"rows"`
	Blocks    uint64 `json:"blocks"`
	Records   uint64 `json:"records"`
	Bytes     uint64 `json:"bytes"`     // of keys and values
	Unapplied uint64 `json:"unapplied"` // blocks of log entries that the next start will apply
}

// Kind classifies a finding.
type Kind = kind.Problem

// The findings. The help of "runnel inspect" explains each.
const (
	BadTable    Kind = "bad-table"    // a file of the store fails its checksum
	BadState    Kind = "bad-state"    // the state of a group cannot be loaded
	BadIdentity Kind = "bad-identity" // the node's identity is missing or corrupt
	BadLog      Kind = "bad-log"      // a group's log, term or vote is corrupt or incomplete

	BadBlock        = kind.BadBlock
	BadRow          = kind.BadRow
	MissingRecords  = kind.MissingRecords
	OrphanBlock     = kind.OrphanBlock
	OverlappingRuns = kind.OverlappingRuns
)

// Finding is one thing that is wrong.
type Finding struct {
	Kind   Kind   `json:"kind"`
	Where  string `json:"where"`
	Detail string `json:"detail"`
}

func (f Finding) String() string { return fmt.Sprintf("%s: %s: %s", f.Kind, f.Where, f.Detail) }

// maxFindings keeps a report of a directory that is damaged throughout readable.
const maxFindings = 1000

func (r *Report) find(problem Kind, where, format string, args ...any) {
	if len(r.Findings) < maxFindings {
		r.Findings = append(r.Findings, Finding{problem, where, fmt.Sprintf(format, args...)})
	}
}
