package main

import (
	"cmp"
	"fmt"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// goal is a figure of Runnel under a load, with its bound. A figure without a bound is only reported.
type goal struct {
	load        load
	system      string // if it is not the load's reference
	figure      figure
	least, most float64
}

var goals = []goal{
	{load: batchJSON, figure: throughputTo(kafkaDefault), least: 1.1},
	{load: batchJSON, figure: throughputTo(kafkaSyncing), least: 2},
	{load: batchJSON, figure: throughputTo(jetDefault)},
	{load: batchJSON, figure: throughputTo(jetSyncing)},
	{load: batchJSON, figure: diskBytesTo(kafkaDefault), most: 0.7},
	{load: waitingJSON, figure: throughputTo(kafkaDefault), least: 1.4},
	{load: waitingJSON, figure: throughputToLoad(bufferedJSON, kafkaDefault)},
	{load: bufferedJSON, figure: throughputTo(kafkaDefault), least: 1.2},
	{load: bufferedJSON, figure: throughputToLoad(waitingJSON, runnelThree), least: 1},
	{load: batchDense, figure: throughputTo(kafkaDefault)},
	{load: batchDense, figure: diskBytesTo(kafkaDefault)},
	{load: delayedJSON, figure: throughputTo(runnelNear), least: 0.8},

	{load: usual, figure: cpuTo(baseQuotas), most: 0.45},
	{load: usual, figure: diskBytesTo(baseQuotas), most: 0.45},
	{load: usual, figure: cpuTo(kafkaDefault)},
	{load: usual, figure: diskBytesTo(kafkaDefault)},
	{load: usualWide, figure: cpuTo(baseQuotas), most: 0.45},
	{load: usualWide, figure: diskBytesTo(baseQuotas), most: 0.45},
	{load: usualWide, figure: cpuTo(kafkaDefault)},
	{load: usualWide, figure: diskBytesTo(kafkaDefault)},
	{load: usualDense, figure: cpuTo(baseQuotas)},
	{load: usualDense, figure: diskBytesTo(baseQuotas)},
	{load: usualDense, figure: cpuTo(kafkaDefault)},
	{load: usualDense, figure: diskBytesTo(kafkaDefault)},
	{load: emptyPolls, figure: cpuTo(baseQuotas), most: 0.7},
	{load: putRecordsJSON, figure: throughputTo(baseStrict), least: 1.3},
	{load: putRecords, figure: throughputTo(baseStrict)},
	{load: lone, figure: p50To(baseThree), most: 1.05},
	{load: single, figure: throughputTo(baseThree), least: 0.95},
	{load: batch, figure: throughputTo(baseThree), least: 0.95},
	{load: batchJSON, figure: throughputTo(baseThree)},
	{load: waitingJSON, figure: throughputTo(baseThree)},
	{load: batchDense, figure: throughputTo(baseThree)},

	{load: putRecordsJSON, figure: throughputToLoad(batchJSON, runnelThree), least: 0.8},
	{load: putRecords, figure: throughputToLoad(batch, runnelThree), least: 0.8},
	{load: replayJSON, figure: throughputTo(kafkaDefault), least: 1.3},
	{load: replayJSON, figure: throughputTo(jetDefault)},
	{load: replayWideJSON, system: runnelOne, figure: throughputToLoad(replayJSON, runnelOne), least: 0.6},
	{load: replayWideJSON, system: runnelPolled, figure: throughputToLoad(replayJSON, runnelPolled), least: 0.6},
	{load: replayWide, system: runnelOne, figure: throughputToLoad(replay, runnelOne), least: 0.6},
	{load: replayWide, system: runnelPolled, figure: throughputToLoad(replay, runnelPolled), least: 0.6},
	{load: fanOut, figure: throughputTo(kafkaDefault, jetDefault), least: 1.5},
	{load: fanOutLatency, figure: p99To(kafkaDefault, jetDefault), most: 1},
	{load: fanOutLight, figure: p99To(kafkaDefault, jetDefault), most: 1},
	{load: toFiles, figure: throughputTo(connect), least: 1.2},
	{load: toFiles, figure: throughputTo(baseOne)},
	{load: rows, figure: throughputTo(baseOne), least: 1.3},

	{load: batch, figure: throughputTo(kafkaDefault)},
	{load: batch, figure: throughputTo(jetDefault)},
	{load: batch, figure: throughputTo(kafkaSyncing), least: 1.5},
	{load: batch, figure: throughputTo(jetSyncing), least: 3},
	{load: batch, figure: throughputTo(bareLoop), least: 0.75},
	{load: batch, figure: amplification, most: 1.25},
	{load: single, figure: throughputTo(kafkaDefault)},
	{load: single, figure: throughputTo(jetDefault)},
	{load: single, figure: throughputTo(kafkaSyncing)},
	{load: single, figure: throughputTo(jetSyncing), least: 1.5},
	{load: single, figure: throughputTo(bareLoop), least: 0.4},
	{load: single, figure: p99To(jetSyncing)},
	{load: single, figure: amplification},
	{load: large, figure: throughputTo(kafkaDefault)},
	{load: large, figure: throughputTo(jetDefault)},
	{load: large, figure: throughputTo(kafkaSyncing)},
	{load: large, figure: throughputTo(jetSyncing), least: 1.5},
	{load: large, figure: throughputTo(bareLoop), least: 0.4},
	{load: large, figure: p99To(jetSyncing), most: 1},
	{load: large, figure: amplification},
	{load: replay, figure: throughputTo(kafkaDefault)},
	{load: replay, figure: throughputTo(jetDefault)},
	{load: replayWide, figure: throughputTo(kafkaDefault)},
	{load: queue10, figure: throughputTo(jetSyncing), least: 1.5},
	{load: queue10, figure: throughputTo(jetKeeping)},
	{load: queue100, figure: throughputTo(jetSyncing), least: 1.5},
	{load: queue100, figure: throughputTo(jetKeeping)},
	{load: queueLatency, figure: p99Millis, most: 20},
	{load: putRecords, figure: throughputTo(kinesalites), least: 10},
	{load: getRecords, figure: throughputTo(kinesalites), least: 10},
}

// figure is a value of Runnel's samples. If there are peers, it is divided by the best of theirs in each round.
type figure struct {
	name        string
	value       func(sample) float64
	lowerBetter bool
	peers       []string
	peerLoad    string // if it differs from Runnel's
}

func throughputTo(peers ...string) figure {
	return figure{name: "throughput / " + peerName(peers), value: sample.rate, peers: peers}
}

func throughputToLoad(l load, system string) figure {
	name := "throughput / that of " + l.name
	if system == kafkaDefault {
		name = "throughput / Kafka's in " + l.name
	}
	return figure{name: name, value: sample.rate, peers: []string{system}, peerLoad: l.name}
}

func cpuTo(peers ...string) figure {
	return figure{name: "servers' CPU time per record / " + peerName(peers), value: sample.serverMicros, lowerBetter: true, peers: peers}
}

func p50To(peers ...string) figure {
	return figure{name: "median latency / " + peerName(peers), value: func(s sample) float64 { return s.P50 }, lowerBetter: true, peers: peers}
}

func p99To(peers ...string) figure {
	return figure{name: "p99 latency / " + peerName(peers), value: p99Millis.value, lowerBetter: true, peers: peers}
}

func diskBytesTo(peers ...string) figure {
	return figure{name: "disk bytes / " + peerName(peers), value: sample.writtenPerByte, lowerBetter: true, peers: peers}
}

func peerName(peers []string) string {
	if len(peers) > 1 {
		return "the better peer"
	}
	return peers[0]
}

var p99Millis = figure{name: "p99 latency in ms", value: func(s sample) float64 { return s.P99 * 1e3 }}

var amplification = figure{
	name:  "disk bytes per byte put, per replica",
	value: func(s sample) float64 { return s.writtenPerByte() / replicas },
}

func (g goal) subject() string { return cmp.Or(g.system, reference(g.load)) }

func (g goal) result(all []sample) harness.Spread {
	f, ours := g.figure, samplesOf(all, g.load.name, g.subject())
	if len(f.peers) == 0 {
		return spreadIn(ours, f.value)
	}
	best := map[int]sample{}
	for _, peer := range f.peers {
		for round, s := range samplesOf(all, cmp.Or(f.peerLoad, g.load.name), peer) {
			if other, ok := best[round]; !ok || (f.value(s) < f.value(other)) == f.lowerBetter {
				best[round] = s
			}
		}
	}
	return ratiosOf(ours, best, f.value)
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
	t := harness.Table{Title: "Targets", Header: []string{"Load", "System", "Figure", "Target", "Median (range)", "Met"}}
	for _, g := range goals {
		if result := g.result(r.Samples); result.Median > 0 {
			target, met := g.verdict(result.Median)
			t.Add(g.load.name, g.subject(), g.figure.name, target, result.String(), met)
		}
	}
	return t
}
