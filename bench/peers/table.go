package main

import (
	"fmt"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

// tables returns a table for each load. Those without samples have no rows.
func (r *results) tables() (all []harness.Table) {
	for _, l := range tabled {
		all = append(all, r.table(l))
	}
	return all
}

func (r *results) table(l load) harness.Table {
	t := harness.Table{Title: l.name + ": " + l.what, Header: []string{
		"System", "Records/s, median (range)", "MB/s", reference(l) + " / this system", "Latency, p50 / p99", "CPU s per million records, servers / load generator", "Disk bytes per byte put",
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
			fmt.Sprintf("%.1f", spreadIn(own, sample.rate).Median/1e6), ratiosOf(ours, own, sample.rate).String(), "", "", "",
		}
		if name != bareLoop {
			row[4], row[5], row[6] = waits(own), costs(own), writes(own)
		}
		t.Add(row...)
	}
	return t
}

// reference is what the others are compared with.
func reference(l load) string {
	if l.files {
		return runnelOne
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
	million := func(cpu func(sample) float64) float64 {
		return spreadIn(samples, func(s sample) float64 { return cpu(s) / float64(s.Records) * 1e6 }).Median
	}
	return fmt.Sprintf("%.1f / %.1f", million(func(s sample) float64 { return s.CPU }), million(func(s sample) float64 { return s.LoadCPU }))
}

func writes(samples map[int]sample) string {
	return fmt.Sprintf("%.2f", spreadIn(samples, func(s sample) float64 { return float64(s.Written) / float64(s.Bytes) }).Median)
}
