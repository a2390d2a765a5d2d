package shardlog

import (
	"github.com/runnel-io/runnel/broker/internal/holders"
	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/stream"
)

// The segments of a group, and the runs in them; see package runindex.
type (
	SegmentID   = runindex.SegmentID
	SegmentInfo = runindex.SegmentInfo

	run    = runindex.Run
	inPack = runindex.InPack
)

// A segment-shard row lists the first positions of the shard's runs in the
// segment: one, or more after it went to another class and came back, or if they are long
// and in packs. The row of a stream's packs lists none.
func encodeRuns(firsts []stream.Position) []byte { return holders.Row{Runs: firsts}.Encode() }

func decodeRuns(b []byte) ([]stream.Position, error) {
	row, err := holders.Decode(b)
	return row.Runs, err
}
