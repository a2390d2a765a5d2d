package shardlog

import (
	"time"

	groupkind "github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/stream"
)

// RaiseTo returns the position from which all groups continue after a recovery or
// a restore at time now. most is the greatest next position in the surviving copy.
func RaiseTo(most stream.Position, now time.Time) (stream.Position, error) {
	floor, err := groupkind.Floor(uint64(most), now)
	return stream.Position(floor), err
}
