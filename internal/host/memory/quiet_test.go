package memory

import "testing"

func TestRoomForGarbage(t *testing.T) {
	var q quiet
	var allocated uint64
	for i, step := range []struct {
		seconds         int
		perSecond, live uint64
		want            int
	}{
		{60, 100 * mib, 32 * mib, usualPercent},
		{quietSeconds - 1, mib, 32 * mib, usualPercent},
		{1, mib, 32 * mib, 25},
		{1, mib, 16 * mib, 50},
		{1, mib, 300 * mib, leastPercent},
		{1, mib, 0, usualPercent},
		{1, 10 * mib, 32 * mib, 25},             // a new memtable is no load
		{1, quietBytes, 32 * mib, usualPercent}, // at once
		{quietSeconds - 1, 0, 32 * mib, usualPercent},
	} {
		var got int
		for range step.seconds {
			allocated += step.perSecond
			got = q.percent(allocated, step.live)
		}
		if got != step.want {
			t.Errorf("step %d: GOGC is %d, want %d", i, got, step.want)
		}
	}
}
