package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
)

const (
	scalingRecords = 1_000_000
	warmBytes      = 200e6 // for each node: by then it has the memory and the log files that it goes on with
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
			return nil, fmt.Errorf("%q is no count", word)
		}
		all = append(all, n)
	}
	return all, nil
}

// setting is a size of cluster and stream.
type setting struct{ nodes, shards int }

// tries are CPU seconds of all nodes per million records, and records/s, of each round.
type tries struct{ first, steady, rates []float64 }

// runScaling puts the same records into streams of ever more shards, on ever more nodes, each on a
// cluster of its own, and counts the processor time of all nodes. Sizes take turns, because
// the speed of a machine drifts.
func runScaling(ctx context.Context, b *bench) error {
	clusters := append([]int{b.nodes}, b.larger...)
	found := map[setting]*tries{}
	for range b.rounds {
		for _, shards := range b.shards {
			for _, nodes := range clusters {
				s := setting{nodes, shards}
				found[s] = cmp.Or(found[s], &tries{})
				if err := b.costOf(ctx, s, found[s]); err != nil {
					return err
				}
			}
		}
	}
	for _, nodes := range clusters {
		b.flat(fmt.Sprintf("%d nodes", nodes), "shards", b.shards, func(shards int) *tries { return found[setting{nodes, shards}] })
	}
	for _, shards := range b.shards {
		b.flat(grouped(float64(shards))+" shards", "nodes", clusters, func(nodes int) *tries { return found[setting{nodes, shards}] })
	}
	return nil
}

// flat reports how the cost changes with one size, if that was tried in several.
func (b *bench) flat(with, what string, sizes []int, of func(size int) *tries) {
	if len(sizes) < 2 {
		return
	}
	g := &growth{scenario: "scaling, " + with, what: what, columns: []column{
		{name: "CPU seconds per million records", text: plain, plot: true},
		{name: "least", text: plain},
		{name: "most", text: plain},
		{name: "while the nodes warm up", text: plain},
		{name: "records/s", text: grouped},
	}}
	for _, size := range sizes {
		c := of(size)
		g.add(grouped(float64(size)), median(c.steady), slices.Min(c.steady), slices.Max(c.steady), median(c.first), median(c.rates))
	}
	b.report.growths = append(b.report.growths, g)
	medians := g.columns[0].values
	figure := fmt.Sprintf("CPU seconds per million records, %s: the most of all numbers of %s to the least", with, what)
	b.report.atMost("scaling", figure, goalFlat, slices.Max(medians)/slices.Min(medians), ratio)
}

func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	return (sorted[(len(of)-1)/2] + sorted[len(of)/2]) / 2
}

// costOf measures one round. A new process gets each page of its memory from the kernel, and makes
// its log files: that is no cost of records, and is told apart.
func (b *bench) costOf(ctx context.Context, s setting, into *tries) error {
	defer func(nodes int) { b.nodes = nodes }(b.nodes)
	workers := batchWorkers * s.nodes / b.nodes // more nodes are for more load
	b.nodes = s.nodes
	name := fmt.Sprintf("scaling-%d-%d", s.nodes, s.shards)
	return b.withStream(ctx, name, s.shards, func(n *node, c *client.Client) error {
		first, spent, err := b.spendOn(ctx, n, c, name+"-first", &puts{workers: workers, records: batchRecords, bytes: int64(s.nodes) * warmBytes})
		if err != nil {
			return err
		}
		into.first = append(into.first, perMillion(spent, first.records))
		put, spent, err := b.spendOn(ctx, n, c, name, &puts{
			workers: workers, records: batchRecords, first: uint64(first.records), bytes: int64(float64(scalingRecords*recordBytes) * b.scale),
		})
		if err != nil {
			return err
		}
		into.steady, into.rates = append(into.steady, perMillion(spent, put.records)), append(into.rates, put.rate())
		b.sayf("  %s: %s s per million", name, plain(perMillion(spent, put.records)))
		return nil
	})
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
		if err := pause(ctx, 5*time.Second); err != nil {
			return err
		}
		before := make([]time.Duration, len(all))
		for i, one := range all {
			if before[i], err = one.ownTime(); err != nil {
				return err
			}
		}
		span := max(b.seconds(idleSeconds), 5*time.Second)
		if err := pause(ctx, span); err != nil {
			return err
		}
		var cpu, memory float64
		for i, one := range all {
			after, err := one.ownTime()
			if err != nil {
				return err
			}
			cpu = max(cpu, 100*(after-before[i]).Seconds()/span.Seconds())
			memory = max(memory, float64(one.memory.now()))
		}
		percent := func(v float64) string { return fmt.Sprintf("%.1f %%", v) }
		b.report.below("idle", "share of one core that the busiest node takes, 1,000 shards, nothing to do", goalIdleCPU, cpu, percent)
		b.report.below("idle", "resident memory of the largest node", goalIdleMemory, memory, mebibytes)
		return nil
	})
	return errors.Join(err, b.remove("idle"))
}
