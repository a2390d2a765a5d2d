package harness

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Latencies holds the duration of every event, so its percentiles are exact.
type Latencies []time.Duration

// At sorts l and returns the duration that the share q of the events did not exceed. Without events, it
// returns the longest possible duration, which meets no target.
func (l Latencies) At(q float64) time.Duration {
	if len(l) == 0 {
		return math.MaxInt64
	}
	slices.Sort(l)
	return l[max(int(math.Ceil(q*float64(len(l))))-1, 0)]
}

// Spread is the median and the range of a figure over several rounds.
type Spread struct{ Median, Min, Max float64 }

// SpreadOf returns the spread of values, or zeros if there are none.
func SpreadOf(values []float64) Spread {
	if len(values) == 0 {
		return Spread{}
	}
	v := slices.Sorted(slices.Values(values))
	return Spread{(v[(len(v)-1)/2] + v[len(v)/2]) / 2, v[0], v[len(v)-1]}
}

func (s Spread) String() string { return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max) }
