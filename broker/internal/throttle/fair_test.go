package throttle

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// write is what a writer offers every millisecond with the given probability.
type write struct {
	records, bytes int
	chance         float64
}

// contend returns the part of the quota that each writer gets in two minutes.
func contend(t *testing.T, writers ...write) []float64 {
	const length = 2 * time.Minute
	random, now := testenv.Rand(t), time.Unix(1e9, 0)
	w, shares := newFairWrite(quota.Kinesis(), now), make([]float64, len(writers))
	for w.admit(now, 1, 1<<10) { // the burst is used up
	}
	for end := now.Add(length); now.Before(end); now = now.Add(time.Millisecond) {
		for i, x := range writers {
			if random.Float64() < x.chance && w.admit(now, x.records, x.bytes) {
				shares[i] += max(float64(x.records)/1000, float64(x.bytes)/(1<<20)) / length.Seconds()
			}
		}
	}
	return shares
}

func TestLargeWritesAreNotStarved(t *testing.T) {
	testenv.SlowUnderRace(t)
	small := write{1, 1100, 1}
	for name, writers := range map[string][]write{
		"a batch of many records":  {small, {500, 5000, 0.02}},
		"a record of 1 MiB":        {small, {1, 1 << 20, 0.02}},
		"a record of 5 MiB":        {small, {1, 5 << 20, 0.02}},
		"a slightly larger record": {{1, 60 << 10, 1}, {1, 63 << 10, 0.02}},
		"two similar sizes":        {small, {1, 600 << 10, 0.02}, {1, 1000 << 10, 0.02}},
		"almost twice the size":    {{1, 600 << 10, 0.01}, {1, 1000 << 10, 0.01}},
		"three similar sizes":      {{1, 60 << 10, 1}, {1, 62 << 10, 0.02}, {1, 63 << 10, 0.02}},
		"three sizes":              {small, {1, 60 << 10, 0.02}, {1, 900 << 10, 0.02}},
	} {
		sum, shares := 0.0, contend(t, writers...)
		for _, share := range shares {
			if sum += share; share < 0.05 {
				t.Errorf("%s: the shares are %.2f", name, shares)
			}
		}
		if most := 1 + 10.0/120; sum > most { // the saved bytes of large records
			t.Errorf("%s: the writers got %.2f of the quota", name, sum)
		}
	}
}

func TestWritesOfOneSizeGetNoCredit(t *testing.T) {
	now := time.Unix(1e9, 0)
	fair, plain := newFairWrite(quota.Kinesis(), now), quota.NewWrite(quota.Kinesis(), now)
	for i := range 10_000 {
		now = now.Add(7 * time.Millisecond)
		if got, want := fair.admit(now, 1, 100<<10), plain.Take(now, 100<<10); got != want {
			t.Fatalf("write %d: admitted %v, want %v", i, got, want)
		}
	}
}
