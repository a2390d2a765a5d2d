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
	extra := extraColumns(l)
	for _, c := range extra {
		t.Header = append(t.Header, c.name)
	}
	ours := samplesOf(r.Samples, l.name, reference(l))
	for _, c := range append(options{}.contenders(), contender{name: bareLoop}) {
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
		if len(ours) == 0 || l.polled() { // At a fixed rate, the ratio of the rates says nothing.
			row[3] = ""
		}
		if name != bareLoop {
			row[4], row[5], row[6], row[7] = waits(own), costs(own), diskBytes(own), warmUps(own)
		}
		for _, c := range extra {
			row = append(row, c.cell(own))
		}
		t.Add(row...)
	}
	return t
}

// column is one that only some tables have.
type column struct {
	name string
	cell func(map[int]sample) string
}

func extraColumns(l load) []column {
	failures := column{"Rejected records / failed polls", func(samples map[int]sample) string {
		var records, polls int64
		for _, s := range samples {
			records, polls = records+s.Rejected, polls+s.FailedPolls
		}
		return fmt.Sprintf("%d / %d", records, polls)
	}}
	switch {
	case l.onlyPolls:
		return []column{failures}
	case l.polled():
		return []column{
			{"Offered records/s", func(samples map[int]sample) string {
				return figures.Grouped(spreadIn(samples, func(s sample) float64 { return s.Offered }).Median)
			}},
			{"Put to read, p50 / p99", func(samples map[int]sample) string {
				return millis(samples, func(s sample) float64 { return s.ReadP50 }, func(s sample) float64 { return s.ReadP99 })
			}},
			failures,
		}
	case l.delayed:
		return []column{{"Mean delay added, network / sync", func(samples map[int]sample) string {
			return millis(samples, func(s sample) float64 { return s.NetworkDelay }, func(s sample) float64 { return s.SyncDelay })
		}}}
	}
	return nil
}

// reference is what the others are compared with.
func reference(l load) string {
	switch {
	case l.files:
		return runnelOne
	case l.polled():
		return runnelQuotas
	case l.buffered:
		return runnelOnce
	case l.delayed:
		return runnelFar
	case l.aws:
		return runnelStrict
	}
	return runnelThree
}

func waits(samples map[int]sample) string {
	return millis(samples, func(s sample) float64 { return s.P50 }, func(s sample) float64 { return s.P99 })
}

// millis formats the medians of two figures that are in seconds.
func millis(samples map[int]sample, first, second func(sample) float64) string {
	a, b := spreadIn(samples, first).Median*1e3, spreadIn(samples, second).Median*1e3
	switch {
	case a == 0:
		return ""
	case a < 2:
		return fmt.Sprintf("%.2f / %.2f ms", a, b)
	}
	return fmt.Sprintf("%.1f / %.1f ms", a, b)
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
