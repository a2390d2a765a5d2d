package kind

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	// floorBase is more than a group issues that was never raised. It keeps a restore
	// ahead of such a group even on a machine whose clock starts in 1970.
	floorBase = 1 << 50
	// floorGap is more than a group issues in the time by which a copy is behind.
	floorGap = 1 << 40
)

// Floor returns the number from which all groups continue after a restore or a
// recovery at time now. next is the greatest Machine.Progress of any group.
//
// A copy does not show which numbers were issued after it was taken, nor whether
// it was restored before. The floor therefore follows the clock, at one number per
// microsecond, which is faster than a group issues them. It follows next only if
// the clock is behind the copy itself.
func Floor(next uint64, now time.Time) (uint64, error) {
	floor := floorBase + uint64(max(now.UnixMicro(), 0))
	if floor <= next {
		floor = next + floorGap
	}
	if floor <= next || floor >= uint64(stream.MaxPosition) {
		return 0, fmt.Errorf("no positions are left after %d", next)
	}
	return floor, nil
}
