package videosvc

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/matroska"
)

func TestEndOfATrack(t *testing.T) {
	for name, c := range map[string]struct {
		timesMs    []int64
		durationMs int64
		wantMs     int64
	}{
		"one frame":      {[]int64{5}, 40, 45},
		"B-frames":       {[]int64{0, 120, 40, 80}, 40, 160},
		"leading frame":  {[]int64{0, -200}, 40, 200},
		"no durations":   {[]int64{0, 45, 80}, 0, 120},
		"jitter":         {[]int64{0, 30, 80}, 40, 120},
		"lowered rate":   {[]int64{0, 40, 2040}, 40, 4040},
		"a late pause":   {[]int64{0, 40, 8000}, 40, 10_000},
		"time-lapse":     {[]int64{0, 5000, 10_000}, 40, 15_000},
		"a pause within": {[]int64{0, 2000, 2040}, 40, 2080},
		// The cluster's time is the end of a dropout, and B-frames from before it are stored here.
		"after a dropout":       {[]int64{0, -8040}, 40, 40},
		"B-frames on each side": {[]int64{40, -8000, -8040, 0}, 0, 80},
		"only before a dropout": {[]int64{-8040, -8000}, 0, -7960},
	} {
		var span trackSpan
		for _, ms := range c.timesMs {
			span.add(matroska.Block{Duration: time.Duration(c.durationMs) * time.Millisecond}, time.Duration(ms)*time.Millisecond)
		}
		if got := span.endMs(); got != c.wantMs {
			t.Errorf("%s: got %d, want %d", name, got, c.wantMs)
		}
	}
}
