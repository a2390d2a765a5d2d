package main

import "slices"

// rate is in bytes of data a second: the bare loop knows no records.
func (s sample) rate() float64 {
	if s.Seconds == 0 {
		return 0
	}
	return float64(s.Bytes) / s.Seconds
}

// spread is the median of some values, with the least and the most.
type spread struct{ median, least, most float64 }

func spreadOf(values []float64) spread {
	if len(values) == 0 {
		return spread{}
	}
	v := slices.Sorted(slices.Values(values))
	mid := len(v) / 2
	median := v[mid]
	if len(v)%2 == 0 {
		median = (v[mid-1] + v[mid]) / 2
	}
	return spread{median, v[0], v[len(v)-1]}
}

// samplesOf are those of a system under a load, by round.
func samplesOf(all []sample, load, system string) map[int]sample {
	found := map[int]sample{}
	for _, s := range all {
		if s.Load == load && s.System == system {
			found[s.Round] = s
		}
	}
	return found
}

func spreadIn(samples map[int]sample, value func(sample) float64) spread {
	var values []float64
	for _, s := range samples {
		values = append(values, value(s))
	}
	return spreadOf(values)
}

// ratiosOf compares two systems round by round, so that what changed on the machine
// between rounds does not count.
func ratiosOf(one, other map[int]sample, value func(sample) float64) spread {
	var values []float64
	for round, s := range one {
		if o, ok := other[round]; ok && value(o) > 0 {
			values = append(values, value(s)/value(o))
		}
	}
	return spreadOf(values)
}
