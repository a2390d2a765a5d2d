package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/bench/onenode/internal/results"
)

const (
	idleShards     = 1000
	idleSeconds    = 30
	goalIdleCPU    = 5.0 // % of one core, each node
	goalIdleMemory = 300 << 20
	goalFlat       = 1.15
)

// counts reads a list of numbers.
func counts(list string) (all []int, err error) {
	for _, word := range strings.Split(list, ",") {
		n, err := strconv.Atoi(word)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("%q is not a positive integer", word)
		}
		all = append(all, n)
	}
	return all, nil
}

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
				found[first].rates = append(found[first].rates, one.put.rate())
				found[s].rates = append(found[s].rates, other.put.rate())
				b.sayf("  %s: %s CPU s per million records, %.3f times the %s s of %s; %.3f times including idle heartbeats",
					s, results.Plain(other.cost()), other.cost()/one.cost(), results.Plain(one.cost()), first, other.grossCost()/one.grossCost())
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
	g := &results.Growth{Scenario: "scaling, " + with, What: what, Columns: []results.Column{
		{Name: "CPU seconds per million records", Text: results.Plain, Plot: true},
		{Name: "ratio to the first row", Text: fine},
		{Name: "min ratio", Text: fine},
		{Name: "max ratio", Text: fine},
		{Name: "records/s", Text: grouped},
	}}
	for _, size := range sizes {
		c := of(size)
		g.Add(grouped(float64(size)), unit*mean(c.ratios), mean(c.ratios), slices.Min(c.ratios), slices.Max(c.ratios), mean(c.rates))
	}
	b.report.Growths = append(b.report.Growths, g)
	costs := g.Columns[0].Values
	figure := fmt.Sprintf("CPU seconds per million records, %s: ratio of max to min as the number of %s varies", with, what)
	if b.scale < 1 { // see groupRecords
		b.report.Note("scaling", figure+" (unreliable with -scale below 1)", fine(slices.Max(costs)/slices.Min(costs)))
		return
	}
	b.report.AtMost("scaling", figure, goalFlat, slices.Max(costs)/slices.Min(costs), fine)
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

// runIdle leaves a cluster alone that has many shards.
func runIdle(ctx context.Context, b *bench) error {
	err := b.with(ctx, "idle", func(n *node) error {
		c, err := n.connect(connections)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		if _, err := create(ctx, c, streamName, idleShards); err != nil {
			return err
		}
		all := append([]*node{n}, n.others...)
		if err := host.Pause(ctx, 5*time.Second); err != nil {
			return err
		}
		before := make([]time.Duration, len(all))
		for i, one := range all {
			if before[i], err = one.ownTime(); err != nil {
				return err
			}
		}
		span := max(b.seconds(idleSeconds), 5*time.Second)
		if err := host.Pause(ctx, span); err != nil {
			return err
		}
		var cpu, memory float64
		for i, one := range all {
			after, err := one.ownTime()
			if err != nil {
				return err
			}
			cpu = max(cpu, 100*(after-before[i]).Seconds()/span.Seconds())
			memory = max(memory, float64(one.memory.Now()))
		}
		percent := func(v float64) string { return fmt.Sprintf("%.1f %%", v) }
		b.report.Below("idle", "CPU use of the busiest node, 1,000 idle shards, share of one core", goalIdleCPU, cpu, percent)
		b.report.Below("idle", "resident memory of the largest node", goalIdleMemory, memory, mebibytes)
		return nil
	})
	return errors.Join(err, b.remove("idle"))
}
