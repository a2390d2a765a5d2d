package shardgroup

import (
	"testing"
	"time"
)

func TestLargeGroupsAreMeasuredRarely(t *testing.T) {
	for segments, want := range map[int]int64{10: 120, 1000: 12, 1_000_000: 2} {
		var cache storedCache
		var calls, got int64
		for second := range int64(120) {
			got = cache.get(time.Unix(second, 0), func() (int64, int) {
				calls++
				return calls, segments
			})
		}
		if got != want {
			t.Errorf("%d segments were listed %d times in two minutes, want %d", segments, got, want)
		}
	}
}
