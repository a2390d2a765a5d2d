package offload

import (
	"math"
	"testing"
)

func TestFairShare(t *testing.T) {
	for _, c := range []struct {
		budget int64
		sizes  []int64
		want   int64
	}{
		{100, nil, math.MaxInt64},
		{100, []int64{90, 10}, math.MaxInt64},
		{100, []int64{95, 10}, 90},
		{100, []int64{500, 0, 60, 20}, 40},
		{0, []int64{0, 5}, 0},
	} {
		if got := fairShare(c.budget, c.sizes); got != c.want {
			t.Errorf("fairShare(%d, %v) = %d, want %d", c.budget, c.sizes, got, c.want)
		}
	}
}
