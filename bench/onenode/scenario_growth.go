package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/results"
	"github.com/runnel-io/runnel/client"
)

// growthSeconds is how long each step of what grows is loaded.
const growthSeconds = 15

// recordSizes are from that of a reading of some sensor to the most that a stream takes unless it is told otherwise,
// key and all.
var recordSizes = []struct {
	name  string
	bytes int
}{{"100 B", 100}, {"1 KiB", 1 << 10}, {"10 KiB", 10 << 10}, {"100 KiB", 100 << 10}, {"1 MiB", 1<<20 - 64}}

// runSizes puts ever larger records, in batches of about as many bytes.
func runSizes(ctx context.Context, b *bench) error {
	g := &results.Growth{Scenario: "sizes", What: "record size", Columns: []results.Column{
		{Name: "CPU seconds per million records", Text: results.Plain},
		{Name: "CPU seconds per GB", Text: results.Plain, Plot: true},
		{Name: "records/s", Text: grouped},
		{Name: "MB/s", Text: results.Plain, Plot: true},
	}}
	for _, size := range recordSizes {
		name := fmt.Sprintf("sizes-%d", size.bytes)
		put, spent, err := b.spend(ctx, name, loadShards, &puts{
			workers: batchWorkers, records: min(max(1, batchBytes/size.bytes), batchRecords), size: size.bytes, duration: b.seconds(growthSeconds),
		})
		if err != nil {
			return err
		}
		g.Add(size.name, perMillion(spent, put.records), perMillion(spent, put.bytes)*1000, put.rate(), float64(put.bytes)/1e6/put.took.Seconds())
	}
	b.report.Growths = append(b.report.Growths, g)
	return nil
}

// batchBytes is about what the batches of runSizes have.
const batchBytes = 512 << 10

// perMillion is the processor seconds that a million of so many took.
func perMillion(spent time.Duration, count int64) float64 {
	return spent.Seconds() / float64(count) * 1e6
}

// spend puts a load into a stream on nodes of its own, and tells the processor time of these.
func (b *bench) spend(ctx context.Context, name string, shards int, l *puts) (put written, spent time.Duration, err error) {
	err = b.withStream(ctx, name, shards, func(n *node, c *client.Client) (err error) {
		put, spent, err = b.spendOn(ctx, n, c, name, l)
		return err
	})
	return put, spent, err
}

// withStream has new nodes with a stream, whose data goes afterwards.
func (b *bench) withStream(ctx context.Context, name string, shards int, do func(*node, *client.Client) error) error {
	n, err := b.start(ctx, name)
	if err != nil {
		return err
	}
	c, err := n.connect(connections)
	if err == nil {
		if _, err = create(ctx, c, streamName, shards); err == nil {
			err = do(n, c)
		}
		for _, c := range append(n.also(), c) {
			_ = c.Close()
		}
	}
	// To stop would take longer than the load: each node would look for another to hand over to.
	return errors.Join(err, n.kill(), b.remove(name))
}

// spendOn puts a load, and tells the processor time of all nodes meanwhile.
func (b *bench) spendOn(ctx context.Context, n *node, c *client.Client, name string, l *puts) (put written, spent time.Duration, err error) {
	before, err := n.processorTime()
	if err != nil {
		return put, 0, err
	}
	l.client, l.more, l.stream = c, n.also(), streamName
	if put, _, err = b.load(ctx, n, name, l); err != nil {
		return put, 0, err
	}
	after, err := n.processorTime()
	return put, after - before, err
}

// consumerRate is how many records of 1 KiB a second every consumer is sent: what a thousand can be.
const consumerRate = 102.4

// runConsumers has ever more subscribers read one shard, each over a connection of its own.
func runConsumers(ctx context.Context, b *bench) error {
	g := &results.Growth{Scenario: "consumers", What: "subscribers", Columns: []results.Column{
		{Name: "CPU cores used by the node", Text: results.Plain, Plot: true},
		{Name: "CPU seconds per million records sent", Text: results.Plain},
		{Name: "records sent/s", Text: grouped},
		{Name: "p99 put-to-subscriber latency, ms", Text: results.Plain},
	}}
	for _, count := range []int{1, 10, 100, 1000} {
		o, err := b.fanOut(ctx, fmt.Sprintf("consumers-%d", count), count, consumerRate, growthSeconds)
		if err != nil {
			return err
		}
		sent := o.records.Load()
		g.Add(grouped(float64(count)), o.spent.Seconds()/o.took.Seconds(), perMillion(o.spent, sent),
			float64(sent)/o.took.Seconds(), o.waits.At(0.99).Seconds()*1000)
	}
	b.report.Growths = append(b.report.Growths, g)
	return nil
}
