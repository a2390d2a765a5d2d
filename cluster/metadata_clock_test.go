package cluster

import (
	"testing"
	"time"
)

func TestMetadataTimeAdvancesWhateverTheWallDoes(t *testing.T) {
	wall, elapsed := time.UnixMilli(1_000_000), time.Duration(0)
	r := monotonicClock{wall: func() time.Time { return wall }, elapsed: func() time.Duration { return elapsed }}
	for _, step := range []struct {
		wall, elapsed time.Duration
		least         int64
		want          int64
	}{
		{0, 0, 0, 1_000_000},
		{time.Second, time.Second, 0, 1_001_000},
		{time.Hour, time.Second, 0, 4_601_000},      // set forward: followed at once
		{-2 * time.Hour, time.Second, 0, 4_602_000}, // set back: goes on
		{1500 * time.Microsecond, 1500 * time.Microsecond, 0, 4_602_001},
		{1500 * time.Microsecond, 1500 * time.Microsecond, 0, 4_602_003}, // parts of a millisecond count
		{0, 0, 5_000_000, 5_000_000},                                     // the metadata knows a later time
		{time.Second, time.Second, 0, 5_001_000},
		{time.Hour, 10 * time.Minute, 0, 5_601_000}, // has not caught up
		{time.Hour, 0, 0, 5_601_000},
		{2 * time.Hour, 0, 0, 11_802_003}, // has
	} {
		wall, elapsed = wall.Add(step.wall), elapsed+step.elapsed
		if got := r.nowMs(step.least); got != step.want {
			t.Fatalf("%+v: %d", step, got)
		}
	}
}
