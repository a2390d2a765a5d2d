package broker

import (
	"math"
	"testing"
)

func TestDefaultGroupsFollowCoresAndHeap(t *testing.T) {
	for _, c := range []struct {
		cores int
		heap  uint64
		want  int
	}{{2, math.MaxInt64, 1}, {4, 330 * mib, 2}, {12, 800 * mib, 3}, {64, math.MaxInt64, 4}, {32, 410 * mib, 2}, {32, 100 * mib, 1}} {
		if got := groupsFor(c.cores, c.heap); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
