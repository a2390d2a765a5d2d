package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
)

// costs are the loads of which runCost tells the processor time, one after the other
// on the same nodes.
var costs = []struct {
	name, of      string
	workers       int
	records, size int
	bytes         int64
}{
	{"cost-batch", "batches of 500", batchWorkers, batchRecords, recordBytes, 1_000_000_000},
	{"cost-single256", "256 callers", callers, 1, recordBytes, 250_000_000},
	{"cost-large", "64 KiB records", largeWorkers, 1, largeBytes, 2_000_000_000},
}

// runCost counts the processor time that each load takes: other work on the same
// cores changes that much less than the time that passes.
func runCost(ctx context.Context, b *bench) error {
	err := b.with(ctx, "cost", func(n *node) error {
		c, err := n.connect(connections)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		if _, err := create(ctx, c, streamName, loadShards); err != nil {
			return err
		}
		for _, l := range costs {
			nodes, own, err := processorTimes(n)
			if err != nil {
				return err
			}
			put, _, err := b.load(ctx, n, l.name, &puts{
				client: c, more: n.also(), stream: streamName, workers: l.workers, records: l.records, size: l.size,
				bytes: b.bytes(l.bytes),
			})
			if err != nil {
				return err
			}
			nodesAfter, ownAfter, err := processorTimes(n)
			if err != nil {
				return err
			}
			each := func(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()/float64(put.bytes)*1e9) }
			b.report.Note("cost", fmt.Sprintf("CPU time per GB, nodes / load generator, %s", l.of), each(nodesAfter-nodes)+" / "+each(ownAfter-own))
		}
		return nil
	})
	return errors.Join(err, b.remove("cost"))
}

// processorTimes are those of the nodes and of this process.
func processorTimes(n *node) (nodes, own time.Duration, err error) {
	if nodes, err = n.processorTime(); err == nil {
		own, err = host.TimeOf(os.Getpid())
	}
	return nodes, own, err
}
