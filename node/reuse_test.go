package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// When all nodes go back to the same moment, as a single node always does, only a reader can show it.
func TestReaderFromALostRecordRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	for name, laterPuts := range map[string]int{"before any new record": 0, "after its position was issued again": 5} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testnet.Simulate(t, func(t *testing.T) {
				c, ctx := startTrio(t, nil), t.Context()
				c.create(ctx, "s", 1)
				kept := c.putEverySecond(ctx, 2)
				c.stop()
				copies := [3]storage.FS{c.copyOf(0), c.copyOf(1), c.copyOf(2)}
				c.startAll()
				lost := c.putEverySecond(ctx, 3)
				c.stop()
				c.disks = copies
				c.startAll()
				later := c.putEverySecond(ctx, laterPuts)

				byPosition := stream.StartingSequence(kept[0].CreatedSec, 0)
				byPosition.Position = lost[2].Position + 100
				for _, seq := range slices.Concat(kept, later, []stream.Sequence{kept[1].Gap(), byPosition}) {
					if c.resumeAfter(ctx, seq); c.reuseAlarms() != 0 {
						t.Fatalf("resuming after %+v has raised the alarm", seq)
					}
				}
				if c.resumeAfter(ctx, lost[2]); c.reuseAlarms() != 1 {
					t.Fatalf("resuming after the lost record %+v has raised %d alarms", lost[2], c.reuseAlarms())
				}
			})
		})
	}
}

func (c *trio) putEverySecond(ctx context.Context, records int) (numbers []stream.Sequence) {
	c.t.Helper()
	for range records {
		time.Sleep(time.Second)
		testenv.EventuallyNoError(c.t, "a record is stored", func() error {
			results, err := c.nodes[0].Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: "k", Data: []byte("x")}})
			if err == nil && results[0].Err == nil {
				numbers = append(numbers, results[0].Sequence)
			} else if err == nil {
				err = results[0].Err
			}
			return err
		})
	}
	time.Sleep(time.Second)
	return numbers
}

func (c *trio) resumeAfter(ctx context.Context, seq stream.Sequence) {
	c.t.Helper()
	time.Sleep(time.Second) // for the quota of iterators
	from := stream.From{Kind: stream.AfterSequence, Sequence: seq.String()}
	if _, err := c.nodes[0].Broker().Iterator(ctx, "s", stream.ShardName(0), from); err != nil {
		c.t.Fatal(err)
	}
}

func (c *trio) reuseAlarms() (count int) {
	for _, n := range c.nodes {
		count += n.Broker().Cluster().Health().Counts()[health.SequenceReused]
	}
	return count
}

// startAll starts the stopped nodes at once, because none gets ready alone.
func (c *trio) startAll() {
	c.t.Helper()
	errs := make(chan error, len(c.nodes))
	for i := range c.nodes {
		l := c.listen(i)
		go func() { errs <- c.start(i, l) }()
	}
	for range c.nodes {
		if err := <-errs; err != nil {
			c.t.Fatal(err)
		}
	}
}
