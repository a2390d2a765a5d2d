package nodetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/localread"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func TestASweepReadsEveryBlockFromItsWindow(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		const shards, rounds = 40, 60
		n := testcluster.Start(t, broker.Config{TailCacheBytes: 1})
		c := n.Client(t)
		testcluster.Create(t, c, "s", shards)
		for round := range rounds {
			var records []client.Record
			for shard, hashes := range stream.EvenRanges(shards) {
				records = append(records, client.Record{PartitionKey: fmt.Sprint(shard, round), ExplicitHashKey: &hashes.Start, Data: testenv.Noise(fmt.Sprint(shard, round), 2000)})
			}
			if _, err := c.PutMany(t.Context(), "s", records); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		subs, places := make([]*broker.Subscription, shards), make([]stream.Position, shards)
		for shard := range subs {
			sub, err := n.Broker().Subscribe(t.Context(), "s", stream.ShardName(uint32(shard)), broker.From{Kind: broker.AtPosition, Position: 1})
			if err != nil {
				t.Fatal(err)
			}
			defer sub.Close()
			sub.OnChange(func() {})
			if _, outcome := sub.TryNext(1 << 20); outcome != localread.Stored {
				t.Fatalf("shard %d has the outcome %d", shard, outcome)
			}
			subs[shard], places[shard] = sub, 1
		}

		// A shard that has moved would find other shards' blocks at its positions.
		w := localread.Window{Group: subs[0].Group() + 1}
		w.Begin(1<<20, places, true)
		if event, outcome := subs[0].Sweep(t.Context(), &w, nil, 1<<20); outcome != localread.MustWait {
			t.Fatalf("the window of another group gives the outcome %d and %d blocks", outcome, len(event.Blocks))
		}

		w.Group--
		w.Begin(1<<20, places, true)
		blocks := 0
		for shard, sub := range subs {
			event, _ := sub.Sweep(t.Context(), &w, nil, 1<<20)
			for round, b := range event.Blocks {
				for _, r := range b.Block.All() {
					if r.PartitionKey != fmt.Sprint(shard, round) {
						t.Fatalf("shard %d has %q in round %d", shard, r.PartitionKey, round)
					}
				}
			}
			blocks += len(event.Blocks)
			if _, outcome := sub.Sweep(t.Context(), &w, nil, 1<<20); outcome != localread.Stored || w.Refused < w.Limit {
				t.Fatalf("at the end of the window, shard %d has the outcome %d", shard, outcome)
			}
		}
		if blocks < 5*shards || blocks >= rounds*shards || w.Saved != blocks {
			t.Errorf("the pass has read %d blocks, %d of them from its window", blocks, w.Saved)
		}
	})
}
