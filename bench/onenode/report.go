package main

import (
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

// report collects the figures of all scenarios.
type report struct {
	figures []figure
	tables  []harness.Table // of scenarios that need further columns
}

type figure struct {
	scenario, what, result string
	target                 string // "" if there is none
	met                    bool
}

func (r *report) atLeast(scenario, what string, target, result float64, text func(float64) string) {
	r.figures = append(r.figures, figure{scenario, what, text(result), "≥ " + text(target), result >= target})
}

func (r *report) below(scenario, what string, target, result float64, text func(float64) string) {
	r.figures = append(r.figures, figure{scenario, what, text(result), "< " + text(target), result < target})
}

func (r *report) atMost(scenario, what string, target, result float64, text func(float64) string) {
	r.figures = append(r.figures, figure{scenario, what, text(result), "≤ " + text(target), result <= target})
}

// note adds a figure without a target.
func (r *report) note(scenario, what, result string) {
	r.figures = append(r.figures, figure{scenario: scenario, what: what, result: result})
}

// goalMemory is the resident memory that a node with the default heap limit should stay below.
const goalMemory = 400 << 20

func (r *report) peakMemory(scenario, what string, bytes int64) {
	r.below(scenario, "peak resident memory, "+what, goalMemory, float64(bytes), mebibytes)
}

func (r *report) text() string {
	table, missed := harness.Table{Title: "Results", Header: []string{"Scenario", "Measurement", "Target", "Result", "Met"}}, 0
	for _, f := range r.figures {
		met := ""
		if f.met {
			met = "yes"
		} else if f.target != "" {
			met, missed = "no", missed+1
		}
		table.Add(f.scenario, f.what, f.target, f.result, met)
	}
	text := harness.Text(table) + harness.Text(r.tables...)
	if missed > 0 {
		text += fmt.Sprintf("Targets missed: %d\n", missed)
	}
	return text
}

// markdown leaves out the targets, because it is meant for the manual.
func (r *report) markdown() string {
	table := harness.Table{Title: "Results", Header: []string{"Scenario", "Measurement", "Result"}}
	for _, f := range r.figures {
		table.Add(f.scenario, f.what, f.result)
	}
	return harness.Markdown(table) + harness.Markdown(r.tables...)
}

func median(values []float64) float64 { return harness.SpreadOf(values).Median }

// perMillion returns the CPU seconds per million records.
func perMillion(cpu time.Duration, records int64) float64 {
	return cpu.Seconds() / float64(records) * 1e6
}

func grouped(v float64) string { return figures.Grouped(v) }

func perSecond(v float64) string { return grouped(v) + "/s" }

func megabytesPerSecond(v float64) string { return fmt.Sprintf("%.0f MB/s", v/1e6) }

func mebibytes(v float64) string { return fmt.Sprintf("%.0f MiB", v/(1<<20)) }

func gigabytes(n int64) string { return fmt.Sprintf("%.1f GB", float64(n)/1e9) }

func ratio(v float64) string { return fmt.Sprintf("%.2f", v) }

// seconds formats a number of seconds in the unit that suits it.
func seconds(v float64) string { return figures.Took(time.Duration(v * float64(time.Second))) }
