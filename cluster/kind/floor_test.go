package kind

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/stream"
)

func TestFloorFollowsTheClock(t *testing.T) {
	now := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	first, err := Floor(1000, now)
	if err != nil {
		t.Fatal(err)
	}
	const given = 50_000_000 // in the minute until it was lost
	for _, copied := range []uint64{1000, 2000, first, first + given} {
		if second, err := Floor(copied, now.Add(time.Minute)); err != nil || second <= first+given {
			t.Errorf("of a copy at %d: positions go on from %d, where %d were given from %d, %v", copied, second, given, first, err)
		}
	}
	if far, err := Floor(first, now.AddDate(150, 0, 0)); err != nil || far >= 1<<53 {
		t.Errorf("in 150 years: %d, %v", far, err) // which JSON's readers take for exact
	}
}

func TestFloorDoesNotNeedACorrectClock(t *testing.T) {
	for _, now := range []time.Time{{}, time.Unix(0, 0), time.Unix(1e9, 0)} {
		for _, most := range []uint64{1, 1 << 49, 1 << 53} {
			if to, err := Floor(most, now); err != nil || to < most+floorGap {
				t.Errorf("from %d at %v: %d, %v", most, now, to, err)
			}
		}
	}
	for _, most := range []uint64{uint64(stream.MaxPosition) - floorGap, uint64(stream.MaxPosition), 1<<64 - 1} {
		if to, err := Floor(most, time.Unix(0, 0)); err == nil {
			t.Errorf("from %d: %d", most, to)
		}
	}
}
