package main

import (
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/client"
)

const (
	// groupRecords fill a segment of packs. With fewer for each group, the rows that are written
	// for every shard and segment might not be counted.
	groupRecords = 250_000
	warmBytes    = 200e6 // for each node: by then it has the memory and the log files that it goes on with
	turnRecords  = 75_000

	// A turn ends when each node has taken less than quietCores for quietFor.
	quietCores    = 0.05
	quietFor      = 100 * time.Millisecond
	quietPatience = 5 * time.Second
)

// contender is one of two clusters that get the same load in turns.
type contender struct {
	setting
	name    string
	workers int
	groups  int // of data
	node    *node
	client  *client.Client
	next    uint64 // number of its next record

	put    written
	spent  time.Duration // processor time of its nodes, in all turns
	waited time.Duration // for the other
	idle   []float64     // cores that it took in each turn of the other
}

// cost is in CPU seconds per million records. What a cluster does late, in a turn of the other, counts. Its
// heartbeats then do not: they are the least that it took in any such turn.
func (c *contender) cost() float64 {
	return perMillion(c.spent-time.Duration(slices.Min(c.idle)*float64(c.waited)), c.put.records)
}

func (c *contender) grossCost() float64 { return perMillion(c.spent, c.put.records) }

// contest measures two clusters. A new process gets each page of its memory from the kernel, and makes its log
// files: that is no cost of records, and is not counted.
func (b *bench) contest(ctx context.Context, one, other *contender, otherFirst bool) error {
	profiled := other
	if otherFirst {
		one, other = other, one
	}
	return b.withContender(ctx, one, func() error {
		return b.withContender(ctx, other, func() error {
			if err := inTurns(ctx, one, other, int64(max(one.nodes, other.nodes))*warmBytes/recordBytes); err != nil {
				return err
			}
			for _, c := range []*contender{one, other} {
				c.put, c.spent, c.waited, c.idle = written{}, 0, 0, nil
			}
			defer b.profile(ctx, profiled.node, profiled.name)()
			return inTurns(ctx, one, other, max(b.bytes(int64(max(one.groups, other.groups))*groupRecords), 1))
		})
	})
}

func (b *bench) withContender(ctx context.Context, c *contender, do func() error) error {
	nodes := b.nodes
	defer func() { b.nodes = nodes }()
	c.workers = batchWorkers * c.nodes / nodes // more nodes are for more load
	b.nodes = c.nodes
	return b.withStream(ctx, c.name, c.shards, func(n *node, by *client.Client) error {
		b.nodes, c.node, c.client = nodes, n, by
		status, err := by.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		c.groups = len(status.Groups) - 1
		return do()
	})
}

// inTurns puts about so many records into each.
func inTurns(ctx context.Context, one, other *contender, records int64) error {
	for one.put.records < records || other.put.records < records {
		// A turn ends with the calls that are under way, which are more for more nodes.
		until := min(max(one.put.records, other.put.records)+turnRecords, records)
		if err := one.turn(ctx, until, other); err != nil {
			return err
		}
		if err := other.turn(ctx, until, one); err != nil {
			return err
		}
	}
	return nil
}

// turn loads the cluster until it has so many records, and lets it finish its work, while the other waits.
func (c *contender) turn(ctx context.Context, until int64, other *contender) error {
	own, others, err := timesOf(c, other)
	if err != nil {
		return err
	}
	l := &puts{
		client: c.client, more: c.node.also(), stream: streamName, workers: c.workers, records: batchRecords,
		first: c.next, bytes: max(until-c.put.records, turnRecords/4) * recordBytes,
	}
	began := time.Now()
	put, _, err := l.run(ctx)
	if err == nil {
		err = c.quiet(ctx)
	}
	if err != nil {
		return err
	}
	ownAfter, othersAfter, err := timesOf(c, other)
	took := time.Since(began)
	c.next += uint64(put.records)
	c.put.add(put)
	c.put.took += put.took
	c.spent += ownAfter - own
	other.spent += othersAfter - others
	other.waited += took
	other.idle = append(other.idle, float64(othersAfter-others)/float64(took))
	return err
}

func (c *contender) quiet(ctx context.Context) error {
	for range quietPatience / quietFor {
		before, err := c.node.processorTime()
		if err == nil {
			err = host.Pause(ctx, quietFor)
		}
		if err != nil {
			return err
		}
		after, err := c.node.processorTime()
		if err != nil || (after-before).Seconds() < quietCores*float64(c.nodes)*quietFor.Seconds() {
			return err
		}
	}
	return nil
}

func timesOf(one, other *contender) (ones, others time.Duration, err error) {
	if ones, err = one.node.processorTime(); err == nil {
		others, err = other.node.processorTime()
	}
	return ones, others, err
}
