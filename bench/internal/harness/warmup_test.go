package harness

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWarmUpEndsWhenTheRateStopsRising(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		warmUp WarmUp
		rates  []float64 // the last one repeats
		want   Warmed
	}{
		"steady":                 {WarmUp{Max: 60 * s}, []float64{50}, Warmed{4 * s, 50, false}},
		"rising, with a dip":     {WarmUp{Max: 60 * s}, []float64{10, 20, 30, 25, 40, 50}, Warmed{9 * s, 50, false}},
		"jump within the floor":  {WarmUp{Min: 6 * s, Max: 60 * s}, []float64{10, 10, 10, 10, 10, 50}, Warmed{9 * s, 50, false}},
		"capped below the floor": {WarmUp{Min: 25 * s, Max: 3 * s}, []float64{10, 20, 30}, Warmed{3 * s, 25, true}},
		"known rate regained":    {WarmUp{Max: 60 * s, Known: 50}, []float64{30, 50}, Warmed{2 * s, 40, false}},
		"known rate missed":      {WarmUp{Max: 60 * s, Known: 90}, []float64{50}, Warmed{4 * s, 50, false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			steps := 0
			c.warmUp.Window = 2
			got, err := c.warmUp.Run(func() (float64, error) {
				time.Sleep(s)
				steps++
				return c.rates[min(steps, len(c.rates))-1], nil
			})
			if err != nil || got != c.want {
				t.Errorf("%s: got %+v, %v; want %+v", name, got, err, c.want)
			}
		})
	}
}

func TestWarmUpWaitsForCompilersDespiteAFlatRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		halfACore := func() time.Duration { return min(time.Since(begun), 40*time.Second) / 2 }
		got, err := WarmUp{Max: time.Minute, Window: 2, CompilerCPU: halfACore}.Run(func() (float64, error) {
			time.Sleep(time.Second)
			return 50, nil
		})
		if want := (Warmed{Took: 42 * time.Second, Rate: 50}); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	})
}

func TestOnlyCompilerThreadsAreCounted(t *testing.T) {
	for name, want := range map[string]time.Duration{"C2 CompilerThre": 3 * time.Second, "GC Thread#0": 0} {
		if got := compilerTime("71 (" + name + ") S 1 70 70 0 -1 4194368 912 0 0 0 280 20 0 0 20 0"); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
