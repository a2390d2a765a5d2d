package main

import (
	"fmt"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// goal is a figure of three Runnel nodes under a load, with its bound. A figure without a bound is
// only reported.
type goal struct {
	load        load
	figure      figure
	least, most float64
}

var goals = []goal{
	{load: single, figure: throughputTo(jetStreams), least: 1.5},
	{load: single, figure: throughputTo(kafkas)},
	{load: single, figure: throughputTo(bareLoop), least: 0.4},
	{load: single, figure: p99To(jetStreams)},
	{load: single, figure: amplification},
	{load: batch, figure: throughputTo(jetStreams), least: 3},
	{load: batch, figure: throughputTo(kafkas), least: 1.5},
	{load: batch, figure: throughputTo(bareLoop), least: 0.75},
	{load: batch, figure: amplification, most: 1.25},
	{load: large, figure: throughputTo(jetStreams), least: 1.5},
	{load: large, figure: throughputTo(kafkas)},
	{load: large, figure: throughputTo(bareLoop), least: 0.4},
	{load: large, figure: p99To(jetStreams), most: 1},
	{load: large, figure: amplification},
	{load: replay, figure: throughputTo(jetStreams)},
	{load: replay, figure: throughputTo(kafkas)},
	{load: replayWide, figure: throughputTo(kafkas)},
	{load: queue10, figure: throughputTo(jetStreams), least: 1.5},
	{load: queue10, figure: throughputTo(jetKeeping)},
	{load: queue100, figure: throughputTo(jetStreams), least: 1.5},
	{load: queue100, figure: throughputTo(jetKeeping)},
	{load: queueLatency, figure: p99Millis, most: 20},
	{load: putRecords, figure: throughputTo(kinesalites), least: 10},
	{load: getRecords, figure: throughputTo(kinesalites), least: 10},
}

// figure is a value of Runnel's samples. If peer is set, it is divided by the peer's in each round.
type figure struct {
	name, peer string
	value      func(sample) float64
}

func throughputTo(peer string) figure { return figure{"throughput / " + peer, peer, sample.rate} }

func p99To(peer string) figure {
	return figure{"p99 latency / " + peer, peer, func(s sample) float64 { return s.P99 }}
}

var p99Millis = figure{name: "p99 latency in ms", value: func(s sample) float64 { return s.P99 * 1e3 }}

var amplification = figure{
	name:  "disk bytes per byte put, per replica",
	value: func(s sample) float64 { return float64(s.Written) / float64(s.Bytes) / replicas },
}

func (g goal) result(all []sample) harness.Spread {
	ours := samplesOf(all, g.load.name, runnelThree)
	if g.figure.peer == "" {
		return spreadIn(ours, g.figure.value)
	}
	return ratiosOf(ours, samplesOf(all, g.load.name, g.figure.peer), g.figure.value)
}

func (g goal) verdict(result float64) (target, met string) {
	words := map[bool]string{true: "yes", false: "no"}
	switch {
	case g.least > 0:
		return fmt.Sprintf("≥ %.2f", g.least), words[result >= g.least]
	case g.most > 0:
		return fmt.Sprintf("≤ %.2f", g.most), words[result <= g.most]
	}
	return "", ""
}

// targets compares the figures that were measured with the project's goals. It is printed on the
// terminal only, because the Markdown is meant for the manual.
func (r *results) targets() harness.Table {
	t := harness.Table{Title: "Targets for three Runnel nodes", Header: []string{"Load", "Figure", "Target", "Median (range)", "Met"}}
	for _, g := range goals {
		if result := g.result(r.Samples); result.Median > 0 {
			target, met := g.verdict(result.Median)
			t.Add(g.load.name, g.figure.name, target, result.String(), met)
		}
	}
	return t
}
