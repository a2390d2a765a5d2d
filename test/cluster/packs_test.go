//go:build faults

package cluster

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/checker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestManyShards puts batches all over a stream of many shards,
// while nodes are killed, one and all. Each node then serves everything.
func TestManyShards(t *testing.T) {
	const many = 300
	c := foundWith(t, nil, nil)
	c.create(many)
	cl := c.connect(anyNode)
	all, err := cl.ListShards(c.bounded(), streamName, client.ShardFilter{})
	if err != nil || len(all) != many {
		t.Fatalf("%d shards: %v", len(all), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{Ledger: workload.NewLedger(streamName, c.random), c: c, shards: all, cancel: cancel}
	t.Cleanup(l.end)
	l.all.Go(func() { l.spread(ctx, cl) })
	l.all.Go(func() { l.follow(ctx, cl) })
	stored := func() {
		before := l.Checker.Counts().Acked
		eventually(t, time.Minute, "batches are stored", func() bool { return l.Checker.Counts().Acked > before+15*stream.MaxPutRecords })
	}
	for _, victims := range [][]int{{c.leads()}, {1, 2, 3}, {1 + c.random.IntN(founders)}} {
		stored()
		for _, n := range victims {
			c.nodes[n].Kill()
		}
		c.start(victims...)
	}
	stored()
	l.verify(1, 2, 3)
	c.stop()
	out := c.nodes[1].MustRun(t, "inspect", "--output", "json", c.dirs[1])
	if !regexp.MustCompile(`"class": ?7\b`).MatchString(out) {
		t.Error("no segment has the indexed layout")
	}
}

// spread puts whole batches, each record with a key of its own.
func (l *load) spread(ctx context.Context, cl *client.Client) {
	for batch := 0; ctx.Err() == nil; batch++ {
		puts, records := make([]checker.Put, stream.MaxPutRecords), make([]client.Record, stream.MaxPutRecords)
		for i := range puts {
			key := fmt.Sprint(batch, "-", i)
			puts[i] = l.Checker.Begin(streamName, key, 100+l.Random.IntN(100))
			records[i] = client.Record{PartitionKey: key, Data: puts[i].Data}
		}
		results, _ := cl.PutBatch(ctx, streamName, records) // the outcome of all that is not acknowledged stays unknown
		for i, r := range results {
			if r.Err == nil {
				puts[i].Acked(r.Sequence)
			}
		}
		select {
		case <-time.After(upTo(l.Random, 5*pace)):
		case <-ctx.Done():
		}
	}
}
