package shardlog

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	// raisedFrom is more than a group gives that was never raised, and keeps a restore
	// ahead of it also on a machine whose clock begins in 1970.
	raisedFrom = 1 << 50
	// raiseBy is more than a group gives in the time that a copy is behind.
	raiseBy = 1 << 40
)

// RaiseTo is the position from which all groups go on after a recovery or a restore
// at a time, if most is the greatest that the copy would give next. A copy does not tell
// what was given after it, nor whether it was restored before. So the clock leads: it
// comes forward by a position in a microsecond, which is more than a group gives, and
// each life of a cluster has greater positions than those that began earlier. Only
// where it is behind the copy itself do they go on from there.
func RaiseTo(most stream.Position, now time.Time) (stream.Position, error) {
	to := raisedFrom + stream.Position(max(now.UnixMicro(), 0))
	if to <= most {
		to = most + raiseBy
	}
	if to <= most || to >= stream.MaxPosition {
		return 0, fmt.Errorf("no positions are left after %d", most)
	}
	return to, nil
}
