package main

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// goalFlat is the most that the cost of a record may vary with the number of shards or nodes.
const goalFlat = 1.15

// setting is a size of cluster and stream.
type setting struct{ nodes, shards int }

func (s setting) String() string { return fmt.Sprintf("scaling-%d-%d", s.nodes, s.shards) }

// tries is what the rounds have found of a setting.
type tries struct {
	ratios []float64 // of its cost to that of the first setting in the same seconds, in each round
	rates  []float64 // records/s
}

// runScaling puts the same records into streams of ever more shards, on ever more nodes, each on a
// cluster of its own, and counts the processor time of all nodes. The speed of a machine drifts by more
// than the goal allows, so each setting is held against the first one in turns of about a second. If there is
// no other, the first is held against itself, which shows what can be told.
func runScaling(ctx context.Context, b *bench) error {
	if b.nodes == 1 || slices.Contains(b.larger, 1) { // a standalone node does not report its groups
		b.report.note("scaling", "not run", "needs clusters; use -nodes 3")
		return nil
	}
	clusters := append([]int{b.nodes}, b.larger...)
	var settings []setting
	found := map[setting]*tries{}
	for _, shards := range b.shards {
		for _, nodes := range clusters {
			s := setting{nodes, shards}
			settings, found[s] = append(settings, s), &tries{}
		}
	}
	first := settings[0]
	found[first].ratios = []float64{1}
	var units []float64
	for range b.rounds {
		for _, s := range settings[min(1, len(settings)-1):] {
			var ratios []float64
			for _, otherFirst := range []bool{false, true} { // the cluster that is started first is dearer by some hundredths
				one, other := &contender{setting: first, name: first.String()}, &contender{setting: s, name: s.String() + "-beside"}
				if err := b.contest(ctx, one, other, otherFirst); err != nil {
					return err
				}
				units, ratios = append(units, one.cost()), append(ratios, other.cost()/one.cost())
				found[first].rates = append(found[first].rates, one.put.Rate())
				found[s].rates = append(found[s].rates, other.put.Rate())
				harness.Logf("  %s: %s CPU s per million records, %.3f times the %s s of %s; %.3f times including idle heartbeats",
					s, ratio(other.cost()), other.cost()/one.cost(), ratio(one.cost()), first, other.grossCost()/one.grossCost())
			}
			found[s].ratios = append(found[s].ratios, mean(ratios))
		}
	}
	unit := mean(units)
	for _, nodes := range clusters {
		b.flat(fmt.Sprintf("%d nodes", nodes), "shards", b.shards, unit, func(shards int) *tries { return found[setting{nodes, shards}] })
	}
	for _, shards := range b.shards {
		b.flat(grouped(float64(shards))+" shards", "nodes", clusters, unit, func(nodes int) *tries { return found[setting{nodes, shards}] })
	}
	return nil
}

// flat reports how the cost changes with one size, if that was tried in several. unit is the cost of the first setting.
func (b *bench) flat(with, what string, sizes []int, unit float64, of func(size int) *tries) {
	if len(sizes) < 2 {
		return
	}
	table := harness.Table{
		Title:  "scaling, " + with,
		Header: []string{what, "CPU seconds per million records", "ratio to the first row", "min ratio", "max ratio", "records/s"},
	}
	var costs []float64
	for _, size := range sizes {
		c := of(size)
		cost := unit * mean(c.ratios)
		costs = append(costs, cost)
		table.Add(grouped(float64(size)), ratio(cost), fine(mean(c.ratios)), fine(slices.Min(c.ratios)), fine(slices.Max(c.ratios)), grouped(mean(c.rates)))
	}
	b.report.tables = append(b.report.tables, table)
	figure := fmt.Sprintf("CPU seconds per million records, %s: ratio of max to min as the number of %s varies", with, what)
	if b.scale < 1 { // see groupRecords
		b.report.note("scaling", figure+" (unreliable with -scale below 1)", fine(slices.Max(costs)/slices.Min(costs)))
		return
	}
	b.report.atMost("scaling", figure, goalFlat, slices.Max(costs)/slices.Min(costs), fine)
}

func fine(ratio float64) string { return fmt.Sprintf("%.3f", ratio) }

// mean is the geometric one.
func mean(of []float64) float64 {
	var sum float64
	for _, v := range of {
		sum += math.Log(v)
	}
	return math.Exp(sum / float64(len(of)))
}
