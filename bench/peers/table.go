package main

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

// tables returns a table for each load. Those without samples have no rows.
func (r *results) tables() (all []harness.Table) {
	for _, l := range slices.Concat(suites...) {
		all = append(all, r.table(l))
	}
	return all
}

func (r *results) table(l load) harness.Table {
	t := harness.Table{Title: l.name + ": " + l.what, Header: []string{
		"System", "Records/s, median (range)", "MB/s", reference(l) + " / this system", "Latency, p50 / p99",
		"CPU µs per record, servers / client", "Disk bytes per byte, written / read", "Longest warm-up",
	}}
	ours := samplesOf(r.Samples, l.name, reference(l))
	for _, c := range append(contenders("", "", ""), contender{name: bareLoop}) {
		name := c.name
		own := samplesOf(r.Samples, l.name, name)
		if len(own) == 0 {
			continue
		}
		rate := spreadIn(own, func(s sample) float64 { return s.recordRate(l) })
		row := []string{
			name, fmt.Sprintf("%s (%s to %s)", figures.Grouped(rate.Median), figures.Grouped(rate.Min), figures.Grouped(rate.Max)),
			fmt.Sprintf("%.1f", spreadIn(own, sample.rate).Median/1e6), ratiosOf(ours, own, sample.rate).String(), "", "", "", "",
		}
		if len(ours) == 0 {
			row[3] = ""
		}
		if name != bareLoop {
			row[4], row[5], row[6], row[7] = waits(own), costs(own), diskBytes(own), warmUps(own)
		}
		t.Add(row...)
	}
	return t
}

// reference is what the others are compared with.
func reference(l load) string {
	switch {
	case l.files:
		return runnelOne
	case l.aws:
		return runnelStrict
	}
	return runnelThree
}

func waits(samples map[int]sample) string {
	p50 := spreadIn(samples, func(s sample) float64 { return s.P50 }).Median
	if p50 == 0 {
		return ""
	}
	p99 := spreadIn(samples, func(s sample) float64 { return s.P99 }).Median
	return fmt.Sprintf("%.1f / %.1f ms", p50*1e3, p99*1e3)
}

func costs(samples map[int]sample) string {
	return fmt.Sprintf("%.2f / %.2f", spreadIn(samples, sample.serverMicros).Median, spreadIn(samples, sample.clientMicros).Median)
}

func diskBytes(samples map[int]sample) string {
	return fmt.Sprintf("%.2f / %.2f", spreadIn(samples, sample.writtenPerByte).Median, spreadIn(samples, sample.readPerByte).Median)
}

func warmUps(samples map[int]sample) string {
	longest, note := 0.0, ""
	for _, s := range samples {
		longest = max(longest, s.WarmUp)
		if s.Capped {
			note = " (capped)"
		}
	}
	if cores := spreadIn(samples, func(s sample) float64 { return s.JITCPU / s.Seconds }); cores.Max > 0 {
		note += fmt.Sprintf("; JIT then used %.2f cores", cores.Median)
	}
	if longest == 0 {
		return ""
	}
	return fmt.Sprintf("%.0f s%s", longest, note)
}

// idleCores returns the cores that waiting systems used during the measurements.
func (r *results) idleCores() harness.Spread {
	var cores []float64
	for _, s := range r.Samples {
		if s.IdleCPU > 0 {
			cores = append(cores, s.IdleCPU/s.Seconds)
		}
	}
	return harness.SpreadOf(cores)
}
