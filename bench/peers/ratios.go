package main

import "github.com/runnel-io/runnel/bench/internal/harness"

// rate is in bytes of data a second: the bare loop knows no records.
func (s sample) rate() float64 {
	if s.Seconds == 0 {
		return 0
	}
	return float64(s.Bytes) / s.Seconds
}

// recordRate is in records per second. Those of the bare loop are as large as the load's.
func (s sample) recordRate(l load) float64 {
	if s.System == bareLoop {
		return s.rate() / float64(l.size)
	}
	return float64(s.Records) / s.Seconds
}

func (s sample) serverMicros() float64 { return s.CPU * 1e6 / float64(s.Records) }

func (s sample) clientMicros() float64 { return s.LoadCPU * 1e6 / float64(s.Records) }

func (s sample) writtenPerByte() float64 { return s.perByte(s.Written) }

func (s sample) readPerByte() float64 { return s.perByte(s.Read) }

// perByte returns 0 for a load without data, such as empty polls.
func (s sample) perByte(bytes int64) float64 {
	if s.Bytes == 0 {
		return 0
	}
	return float64(bytes) / float64(s.Bytes)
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

func spreadIn(samples map[int]sample, value func(sample) float64) harness.Spread {
	var values []float64
	for _, s := range samples {
		values = append(values, value(s))
	}
	return harness.SpreadOf(values)
}

// ratiosOf compares two systems round by round, so that what changed on the machine
// between rounds does not count.
func ratiosOf(one, other map[int]sample, value func(sample) float64) harness.Spread {
	var values []float64
	for round, s := range one {
		if o, ok := other[round]; ok && value(o) > 0 {
			values = append(values, value(s)/value(o))
		}
	}
	return harness.SpreadOf(values)
}
