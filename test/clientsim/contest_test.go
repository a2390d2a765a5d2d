package clientsim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/producer"
)

const (
	contestedStream = "contested"
	shardQuota      = 1000 // records per second
	contestTime     = 8 * time.Second
	// leastShare is the percentage of a shard's quota that each of three writers must get.
	leastShare = 5
)

// contest checks that two producers with a backlog each get a share of a shard that another writer
// keeps at its quota with small batches.
func (w *world) contest() error {
	w.note("the contest for a shard begins")
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var stored [3]atomic.Int64
	running.Go(func() { w.saturate(ctx, &stored[0]) })
	time.Sleep(2 * time.Second) // the shard's burst allowance is used up
	stored[0].Store(0)
	for i, cfg := range []producer.Config{{}, {Lanes: 1 + w.rng.IntN(4), AtLeastOnce: w.rng.IntN(2) == 0}} {
		cfg.BufferRecords = 2 * shardQuota
		p, err := producer.New(w.writers[i].client, contestedStream, cfg)
		if err != nil {
			return err
		}
		running.Go(func() { keepFull(ctx, p, &stored[i+1]) })
	}
	time.Sleep(contestTime)
	shares := make([]int64, len(stored))
	for i := range stored {
		shares[i] = 100 * stored[i].Load() / (shardQuota * int64(contestTime/time.Second))
	}
	w.note("the shares are %v", shares)
	if slices.Min(shares) < leastShare {
		return fmt.Errorf("a writer of small batches and two producers got %v percent of a throttled shard", shares)
	}
	return nil
}

// saturate offers a fifth more than the quota, whether or not earlier calls have returned.
func (w *world) saturate(ctx context.Context, stored *atomic.Int64) {
	const callsPerSecond = 20
	batch := slices.Repeat([]client.Record{{PartitionKey: "k"}}, shardQuota*6/5/callsPerSecond)
	var calls sync.WaitGroup
	defer calls.Wait()
	for sleep(ctx, time.Second/callsPerSecond) {
		calls.Go(func() {
			results, _ := w.admin.PutBatch(ctx, contestedStream, batch) // rejections are expected
			for _, result := range results {
				if result.Err == nil {
					stored.Add(1)
				}
			}
		})
	}
}

// keepFull keeps a producer's buffer full until ctx ends, and then closes the producer.
func keepFull(ctx context.Context, p *producer.Producer, stored *atomic.Int64) {
	done := func(result producer.Result) {
		if result.Err == nil {
			stored.Add(1)
		}
	}
	for n := 0; ctx.Err() == nil; n++ {
		if p.Put(ctx, client.Record{PartitionKey: fmt.Sprint(n % 100)}, done) != nil {
			break
		}
	}
	_ = p.Close(ctx) // it abandons the backlog
}
