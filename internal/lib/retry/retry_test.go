package retry

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		start := time.Now()
		if !Sleep(ctx, 0) || !Sleep(ctx, 2*time.Second) || time.Since(start) != 2*time.Second {
			t.Errorf("a complete sleep took %v, or reported that the context ended", time.Since(start))
		}
		if err := Wait(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != 3*time.Second {
			t.Errorf("got %v after %v, want the deadline's error after 3s", err, time.Since(start))
		}
		if Sleep(ctx, 0) {
			t.Error("a sleep of no length did not report that the context ended")
		}
	})
}

func TestBackoff(t *testing.T) {
	for _, c := range []struct {
		first, most time.Duration
		failures    int
		want        time.Duration
	}{
		{3, 100, 0, 3},
		{3, 100, 1, 3},
		{3, 100, 2, 6},
		{3, 100, 6, 96},
		{3, 100, 7, 100},
		{200, 100, 1, 100},
		{0, 100, math.MaxInt, 0},
		{3, math.MaxInt64, math.MaxInt, math.MaxInt64},
	} {
		if got := Backoff(c.first, c.most, c.failures); got != c.want {
			t.Errorf("Backoff(%d, %d, %d) = %d, want %d", c.first, c.most, c.failures, got, c.want)
		}
	}
}
