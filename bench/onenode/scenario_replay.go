package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
)

const (
	replayBytes = 700 << 20 // of each stream
	// The streams are filled as `runnel bench consume` fills its stream.
	replayFillers, replayFillBatch = 8, 100

	loneShards = 1000
	goalLone   = 2 << 20 // bytes per second: the read quota of a shard
)

// replayGoals lists the streams by shard count, each with its target as a share of the first one's rate.
var replayGoals = []struct {
	shards int
	share  float64
}{{8, 1}, {1000, 0.5}, {10_000, 0.25}}

// replayed is a filled stream on nodes of its own, with the results of its rounds.
type replayed struct {
	*cluster
	name   string
	shards int
	mode   harness.ReadMode
	put    harness.Tally

	rates   []float64 // bytes per second
	cpu     []float64 // seconds per GB
	fetched []float64 // bytes read from the disk per byte replayed
	memory  int64
}

// runReplay compares replays of the same amount of data from different numbers of shards.
func runReplay(ctx context.Context, b *bench) error {
	var all []*replayed
	for _, goal := range replayGoals {
		r, err := b.fill(ctx, goal.shards)
		if err != nil {
			return err
		}
		all = append(all, r)
	}
	for range b.rounds {
		for _, r := range all {
			if err := r.restart(ctx, b.cold, func() error { return b.replayRound(ctx, r) }); err != nil {
				return err
			}
		}
	}
	b.reportReplays(all)
	for _, r := range all {
		if r.shards == loneShards {
			return errors.Join(b.readLoneShards(ctx, r), b.putDuringReplay(ctx, r))
		}
	}
	return nil
}

// fill creates and fills a stream, and stops its nodes.
func (b *bench) fill(ctx context.Context, shards int) (*replayed, error) {
	name := fmt.Sprint("replay", shards)
	r := &replayed{cluster: b.newCluster(name, b.nodes), name: name, shards: shards, mode: harness.ReadMode(b.push)}
	return r, r.restart(ctx, false, func() error {
		if err := r.stream.Create(ctx, shards); err != nil {
			return err
		}
		puts := harness.Puts{Callers: replayFillers, Batch: replayFillBatch, Bytes: b.bytes(replayBytes)}
		put, err := puts.Run(ctx, r.stream, harness.Random(recordBytes))
		r.put = put.Tally
		harness.Logf("  filled %d shards: %s at %s", shards, gigabytes(put.Size()), perSecond(put.Rate()))
		return err
	})
}

// restart runs do on newly started nodes, and stops them cleanly, so that the next start recovers nothing.
func (r *replayed) restart(ctx context.Context, cold bool, do func() error) error {
	if cold {
		if err := harness.Evict(r.Dir); err != nil {
			return err
		}
	}
	return r.once(ctx, 1, func() error {
		if err := do(); err != nil {
			return err
		}
		return r.Stop()
	})
}

// replay reads all shards concurrently, checks that they hold what was put, and returns their bytes.
func (r *replayed) replay(ctx context.Context) (int64, error) {
	read, err := r.stream.ReadAll(ctx, r.mode)
	if err != nil {
		return 0, fmt.Errorf("replay %d shards: %w", r.shards, err)
	}
	return read.Size(), r.put.Check(read)
}

// roundLength is how long a round repeats its transfer, unless the cache must be cold.
func (b *bench) roundLength() time.Duration {
	if b.profiles != "" {
		return (profileSeconds + 1) * time.Second
	}
	return 2 * time.Second
}

// repeat calls transfer at least once, and until length has passed. It returns the bytes and their rate.
func repeat(ctx context.Context, length time.Duration, transfer func(context.Context) (int64, error)) (bytes, rate float64, err error) {
	for begun := time.Now(); ; {
		n, err := transfer(ctx)
		bytes += float64(n)
		if elapsed := time.Since(begun); err != nil || elapsed >= length {
			return bytes, bytes / elapsed.Seconds(), err
		}
	}
}

func (b *bench) replayRound(ctx context.Context, r *replayed) error {
	length := b.roundLength()
	if b.cold {
		length = 0
	} else if _, err := r.replay(ctx); err != nil { // fills the page cache
		return err
	}
	defer b.profile(ctx, r.cluster, r.name)()
	before, errBefore := r.Usage()
	bytes, rate, err := repeat(ctx, length, r.replay)
	after, errAfter := r.Usage()
	if err := errors.Join(err, errBefore, errAfter); err != nil {
		return err
	}
	used := after.Since(before)
	r.rates = append(r.rates, rate)
	r.cpu = append(r.cpu, used.CPU.Seconds()/bytes*1e9)
	r.fetched = append(r.fetched, float64(used.Read)/bytes)
	r.memory = max(r.memory, used.PeakMemory)
	harness.Logf("  %d shards: %s", r.shards, megabytesPerSecond(rate))
	return nil
}

func (b *bench) reportReplays(all []*replayed) {
	cache := "warm"
	if b.cold {
		cache = "cold"
	}
	for i, r := range all {
		b.report.note("replay", fmt.Sprintf("%d shards, %s, %s cache", r.shards, gigabytes(r.put.Size()), cache),
			fmt.Sprintf("%s, %.2f CPU s/GB, %.2f disk bytes/byte", megabytesPerSecond(median(r.rates)), median(r.cpu), median(r.fetched)))
		if i > 0 {
			b.report.atLeast("replay", fmt.Sprintf("%d shards ÷ %d shards", r.shards, all[0].shards), replayGoals[i].share, median(r.rates)/median(all[0].rates), ratio)
		}
		b.report.peakMemory("replay", fmt.Sprint(r.shards, " shards"), r.memory)
	}
}

// readLoneShards reads one shard per round, each with a cold cache.
func (b *bench) readLoneShards(ctx context.Context, r *replayed) error {
	var rates []float64
	for round := range b.rounds {
		err := r.restart(ctx, true, func() error {
			// Listing the shards also opens the connection, which is not to be timed.
			shards, err := r.stream.Client.ListShards(ctx, streamName, client.ShardFilter{})
			if err != nil {
				return err
			}
			begun := time.Now()
			read, err := r.stream.ReadShard(ctx, shards[round*len(shards)/b.rounds].ID, r.mode)
			rates = append(rates, float64(read.Size())/time.Since(begun).Seconds())
			return err
		})
		if err != nil {
			return err
		}
	}
	b.report.atLeast("replay", fmt.Sprintf("one cold shard of %d, read alone", r.shards), goalLone, median(rates),
		func(v float64) string { return fmt.Sprintf("%.1f MiB/s", v/(1<<20)) })
	return nil
}
