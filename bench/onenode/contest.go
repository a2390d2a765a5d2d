package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// groupRecords fill a segment of packs. With fewer for each group, the rows that are written
	// for every shard and segment might not be counted.
	groupRecords = 250_000
	warmBytes    = 200e6 // for each node: by then it has the memory and the log files that it goes on with
	turnRecords  = 75_000

	// A turn ends when each node has taken less than quietCores for quietFor.
	quietCores   = 0.05
	quietFor     = 100 * time.Millisecond
	quietTimeout = 5 * time.Second
)

// contender is one of two clusters that get the same load in turns.
type contender struct {
	setting
	name    string
	callers int
	groups  int // of data
	cluster *cluster
	source  *harness.Source

	put    harness.Outcome
	spent  time.Duration // processor time of its nodes, in all turns
	waited time.Duration // for the other
	idle   []float64     // cores that it took in each turn of the other
}

// cost is in CPU seconds per million records. What a cluster does late, in a turn of the other, counts. Its
// heartbeats then do not: they are the least that it took in any such turn.
func (c *contender) cost() float64 {
	return perMillion(c.spent-time.Duration(slices.Min(c.idle)*float64(c.waited)), c.put.Records)
}

func (c *contender) grossCost() float64 { return perMillion(c.spent, c.put.Records) }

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
				c.put, c.spent, c.waited, c.idle = harness.Outcome{}, 0, 0, nil
			}
			defer b.profile(ctx, profiled.cluster, profiled.name)()
			return inTurns(ctx, one, other, max(b.bytes(int64(max(one.groups, other.groups))*groupRecords), 1))
		})
	})
}

// withContender runs do beside new nodes with an empty stream, and then deletes their data.
func (b *bench) withContender(ctx context.Context, c *contender, do func() error) error {
	c.callers = batchCallers * c.nodes / b.nodes // more nodes are for more load
	c.cluster, c.source = b.newCluster(c.name, c.nodes), harness.Random(recordBytes)
	err := c.cluster.once(ctx, putConnections, func() error {
		if err := c.cluster.stream.Create(ctx, c.shards); err != nil {
			return err
		}
		status, err := c.cluster.stream.Client.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		c.groups = len(status.Groups) - 1
		return do()
	})
	return errors.Join(err, os.RemoveAll(c.cluster.Dir))
}

// inTurns puts about so many records into each.
func inTurns(ctx context.Context, one, other *contender, records int64) error {
	for one.put.Records < records || other.put.Records < records {
		// Each caller rounds its share up to whole batches, so the two may be at different counts.
		until := min(max(one.put.Records, other.put.Records)+turnRecords, records)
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
	puts := harness.Puts{Callers: c.callers, Batch: batchRecords, Bytes: max(until-c.put.Records, turnRecords/4) * recordBytes}
	began := time.Now()
	put, err := puts.Run(ctx, c.cluster, c.source)
	if err == nil {
		err = c.quiet(ctx)
	}
	if err != nil {
		return err
	}
	ownAfter, othersAfter, err := timesOf(c, other)
	took := time.Since(began)
	c.put.Add(put.Tally)
	c.put.Took += put.Took
	c.spent += ownAfter - own
	other.spent += othersAfter - others
	other.waited += took
	other.idle = append(other.idle, float64(othersAfter-others)/float64(took))
	return err
}

func (c *contender) quiet(ctx context.Context) error {
	for range quietTimeout / quietFor {
		before, err := c.cluster.Usage()
		if err == nil {
			err = retry.Wait(ctx, quietFor)
		}
		if err != nil {
			return err
		}
		after, err := c.cluster.Usage()
		if err != nil || after.Since(before).CPU.Seconds() < quietCores*float64(c.nodes)*quietFor.Seconds() {
			return err
		}
	}
	return nil
}

func timesOf(one, other *contender) (ones, others time.Duration, err error) {
	a, errOne := one.cluster.Usage()
	b, errOther := other.cluster.Usage()
	return a.CPU, b.CPU, errors.Join(errOne, errOther)
}
