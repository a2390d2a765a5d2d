//go:build faults && integration && linux

package services

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// TestTwentyThousandSubscriptions has 20 clients follow 1,000 shards on a node with a heap of 330 MiB: first
// the new records, and after a restart all of them from disk.
func TestTwentyThousandSubscriptions(t *testing.T) {
	const heapMiB, clients, shards, rounds = 330, 20, 1000, 60
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	runnel := processes.Runnel(t, fmt.Sprintf("GOMEMLIMIT=%dMiB", heapMiB), borrow.OverwriteVariable+"=1")
	n := processes.StartDev(t, runnel, "--log-level", "warn")
	writer := workload.Connect(t, n.GRPC)
	if err := writer.CreateStream(ctx, "wide", client.StreamSpec{Shards: shards}); err != nil {
		t.Fatal(err)
	}
	if _, err := writer.WaitActive(ctx, "wide"); err != nil {
		t.Fatal(err)
	}
	followAll := func(meanwhile func() error) {
		group, ctx := errgroup.WithContext(ctx)
		for range clients {
			f, err := workload.Connect(t, n.GRPC).Follow(ctx, "wide", client.Horizon())
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			group.Go(func() error { return readRounds(ctx, f, shards*rounds) })
		}
		group.Go(meanwhile)
		if err := group.Wait(); err != nil {
			t.Fatal(err)
		}
		refused, err := n.Metric("runnel_memory_shortages_total", `share="subscriptions"`)
		peak := peakMiB(t, n)
		if t.Logf("at most %d MiB resident", peak); err != nil || refused > 0 || peak >= heapMiB*5/4 {
			t.Errorf("%v subscriptions were refused (%v), and %d MiB were resident", refused, err, peak)
		}
	}
	followAll(func() error {
		for round := range rounds {
			var records []client.Record
			for _, hashes := range stream.EvenRanges(shards) {
				key := strconv.Itoa(round)
				records = append(records, client.Record{PartitionKey: key, ExplicitHashKey: &hashes.Start, Data: testenv.Noise(key, 500)})
			}
			if _, err := writer.PutMany(ctx, "wide", records); err != nil {
				return err
			}
			time.Sleep(200 * time.Millisecond) // so that the first records are old enough to count as a replay
		}
		return nil
	})
	n.Stop()
	n.Start()
	followAll(func() error { return nil })
}

// readRounds reads so many records, and checks that each shard has the rounds in order.
func readRounds(ctx context.Context, f *client.Follower, records int) error {
	for rounds := map[string]int{}; records > 0; {
		b, err := f.Borrow(ctx)
		if err != nil {
			return fmt.Errorf("%d records are missing: %w", records, err)
		}
		for r := range b.All() {
			if r.PartitionKey != strconv.Itoa(rounds[b.Shard]) {
				return fmt.Errorf("%s has round %q in place of %d", b.Shard, r.PartitionKey, rounds[b.Shard])
			}
			rounds[b.Shard]++
			records--
		}
	}
	return nil
}
