package planner

import "math"

const (
	// Window is the number of samples that a plan considers.
	Window = 12
	// minSamples is how many of them must have traffic for it to count as load rather than as a burst.
	minSamples = 5
	// recordBytes is how many bytes of payload are taken to cost as much as one record's handling.
	recordBytes = 256
	// quietLoad is the cost per second and node below which traffic is not worth a move.
	quietLoad = 16 << 10
)

// Cost combines bytes and records into one measure of work.
func Cost(bytes, records float64) float64 { return bytes + recordBytes*records }

// Series has one value for each sample.
type Series [Window]float64

// plus returns s + factor × t.
func (s Series) plus(factor float64, t Series) Series {
	for i := range s {
		s[i] += factor * t[i]
	}
	return s
}

// Mean returns the mean of the first n values.
func (s Series) Mean(n int) float64 {
	sum := 0.0
	for _, v := range s[:n] {
		sum += v
	}
	return sum / float64(max(1, n))
}

// exceeds reports whether the mean of the first n values is above limit by more than their scatter
// explains: by three standard errors in a full window, and by more in a partial one.
func (s Series) exceeds(n int, limit float64) bool {
	mean, squares := s.Mean(n), 0.0
	for _, v := range s[:n] {
		squares += (v - mean) * (v - mean)
	}
	standardError := math.Sqrt(squares / float64(n*(n-1)))
	return mean-limit > 3*math.Sqrt(Window/float64(n))*standardError
}

// below is the counterpart of exceeds.
func (s Series) below(n int, limit float64) bool { return Series{}.plus(-1, s).exceeds(n, -limit) }

// Lasting reports whether enough samples of a cluster's total load had traffic to plan by them.
func Lasting(total Series, samples, nodes int) bool {
	return len(activeSamples(total, samples, nodes)) >= minSamples
}

// Recurring reports whether a cluster's total load is more than one burst, which may straddle two samples.
func Recurring(total Series, samples, nodes int) bool {
	active := activeSamples(total, samples, nodes)
	return len(active) > 0 && active[len(active)-1]-active[0] > 1
}

// activeSamples returns the indexes of the samples that had real traffic.
func activeSamples(total Series, samples, nodes int) (active []int) {
	floor := max(quietLoad*float64(max(1, nodes)), total.Mean(samples)/10)
	for i, load := range total[:samples] {
		if load >= floor {
			active = append(active, i)
		}
	}
	return active
}
