package damage

import (
	"fmt"
	"strings"
)

// Gap is a range of a shard's records that cannot be read.
type Gap struct {
	Stream string `json:"Stream"` // the full name
	Shard  string `json:"Shard"`
	// The sequence numbers of the records are between First and Last, inclusive.
	First string `json:"First"`
	Last  string `json:"Last"`
	// Records is 0 if their number is unknown.
	Records uint64 `json:"Records"`
}

func (g Gap) String() string {
	return fmt.Sprintf("stream %s, %s, sequence numbers %s to %s", g.Stream, g.Shard, g.First, g.Last)
}

// AcceptCommand returns the command that lets readers pass a stream's gaps.
func AcceptCommand(stream string) string {
	if strings.HasPrefix(stream, "-") {
		stream = "-- " + stream
	}
	return "runnel cluster accept-loss " + stream
}

// Finding is damage that is not repaired.
type Finding struct {
	// Subject names the file, replica or tiered object.
	Subject string `json:"Subject"`
	Problem string `json:"Problem"`
	// Lost lists records of which no copy is left. MoreLost counts further gaps that are not listed.
	Lost     []Gap `json:"Lost"`
	MoreLost int   `json:"MoreLost"`
}

// NodeReport is one node's progress in a verification.
type NodeReport struct {
	Node string `json:"Node"`
	// Error says why the node could not be asked, or could not finish.
	Error string `json:"Error"`
	Done  bool   `json:"Done"`

	CheckedBytes   int64 `json:"CheckedBytes"`
	TotalBytes     int64 `json:"TotalBytes"`
	CheckedObjects int64 `json:"CheckedObjects"`
	// Repaired counts values, tables, files and replicas.
	Repaired int64     `json:"Repaired"`
	Findings []Finding `json:"Findings"`
}

// Whole reports whether the node has finished, and all of its data is intact.
func (r NodeReport) Whole() bool { return r.Done && r.Error == "" && len(r.Findings) == 0 }

// Stats holds a node's counters since its start, for metrics.
type Stats struct {
	ScrubbedBytes, FetchedBytes, Repairs int64
	// LastPassMs is when a pass over all data last ended, in Unix milliseconds, or 0.
	LastPassMs int64
}

// BackupReplaced is the message of the error for a backup whose view of a group has become invalid, through a
// snapshot or the repair of a table. The client recognizes it and begins again.
const BackupReplaced = "the replica being backed up was replaced by a snapshot; run the backup again"
