package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/client"
)

const (
	replayBytes = 700 << 20 // of each stream
	// The streams are filled as `runnel bench consume` fills its stream.
	replayFillers, replayFillBatch = 8, 100
	// A round repeats the replay until it has lasted this long, unless the cache must be cold.
	replayLeast = 2 * time.Second

	loneShards = 1000
	goalLone   = 2 << 20 // bytes per second: the read quota of a shard
)

// replayGoals lists the streams by shard count, each with its target as a share of the first one's rate.
var replayGoals = []struct {
	shards int
	share  float64
}{{8, 1}, {1000, 0.5}, {10_000, 0.25}}

// replayOptions are the flags of the replay scenario.
type replayOptions struct {
	cold bool // restart the node and drop its files from the page cache before each replay
	push bool // subscribe instead of polling
}

// replayed is a filled stream with the results of its rounds.
type replayed struct {
	shards int
	put    written

	rates   []float64 // bytes per second
	cpu     []float64 // seconds per GB
	fetched []float64 // bytes read from the disk per byte replayed
	memory  int64
}

func (r *replayed) name() string { return fmt.Sprintf("replay%d", r.shards) }

// runReplay compares replays of the same amount of data from different numbers of shards.
func runReplay(ctx context.Context, b *bench) error {
	var all []*replayed
	for _, goal := range replayGoals {
		r := &replayed{shards: goal.shards}
		all = append(all, r)
		if err := b.withClient(ctx, r, false, func(_ *node, c *client.Client) error { return b.fillReplay(ctx, c, r) }); err != nil {
			return err
		}
	}
	for range b.rounds {
		for _, r := range all {
			if err := b.withClient(ctx, r, b.replay.cold, func(n *node, c *client.Client) error { return b.replayRound(ctx, n, c, r) }); err != nil {
				return err
			}
		}
	}
	b.reportReplays(all)
	for _, r := range all {
		if r.shards == loneShards {
			if err := errors.Join(b.readLoneShards(ctx, r), b.putDuringReplay(ctx, r)); err != nil {
				return err
			}
		}
		if err := b.remove(r.name()); err != nil {
			return err
		}
	}
	return nil
}

// withClient starts the node that holds r and connects to it.
func (b *bench) withClient(ctx context.Context, r *replayed, cold bool, do func(*node, *client.Client) error) error {
	if cold {
		if err := host.Evict(b.dataDir(r.name())); err != nil {
			return err
		}
	}
	return b.with(ctx, r.name(), func(n *node) error {
		c, err := n.connect(1)
		if err != nil {
			return err
		}
		return errors.Join(do(n, c), c.Close())
	})
}

func (b *bench) fillReplay(ctx context.Context, c *client.Client, r *replayed) (err error) {
	if _, err := create(ctx, c, streamName, r.shards); err != nil {
		return err
	}
	fill := &puts{client: c, stream: streamName, workers: replayFillers, records: replayFillBatch, bytes: b.bytes(replayBytes)}
	r.put, _, err = fill.run(ctx)
	b.sayf("  filled %d shards: %s", r.shards, size(r.put))
	return err
}

func (b *bench) replayRound(ctx context.Context, n *node, c *client.Client, r *replayed) error {
	least := replayLeast
	if b.profiles != "" {
		least = (profileSeconds + 1) * time.Second
	}
	if b.replay.cold {
		least = 0
	} else if _, err := b.replayOnce(ctx, c, r); err != nil { // fills the page cache
		return err
	}
	defer b.profile(ctx, n, r.name())()
	cpuBefore, diskBefore, err := n.readUsage()
	if err != nil {
		return err
	}
	var bytes float64
	var elapsed time.Duration
	for elapsed <= least {
		read, err := b.replayOnce(ctx, c, r)
		if err != nil {
			return err
		}
		bytes, elapsed = bytes+float64(read.bytes), elapsed+read.took
	}
	cpu, disk, err := n.readUsage()
	r.rates = append(r.rates, bytes/elapsed.Seconds())
	r.cpu = append(r.cpu, (cpu-cpuBefore).Seconds()/bytes*1e9)
	r.fetched = append(r.fetched, float64(disk-diskBefore)/bytes)
	r.memory = max(r.memory, n.memory.Highest())
	b.sayf("  %d shards: %s", r.shards, megabytesPerSecond(bytes/elapsed.Seconds()))
	return err
}

// readUsage returns the CPU time of all nodes and the bytes that they have read from the disk.
func (n *node) readUsage() (cpu time.Duration, diskBytes int64, err error) {
	for _, one := range append([]*node{n}, n.others...) {
		bytes, err := host.ProcNumber(host.ProcFile(one.pid(), "io"), "read_bytes")
		if err != nil {
			return 0, 0, err
		}
		diskBytes += bytes
	}
	cpu, err = n.processorTime()
	return cpu, diskBytes, err
}

// replayOnce reads all shards concurrently, and checks that they hold what was put.
func (b *bench) replayOnce(ctx context.Context, c *client.Client, r *replayed) (all written, err error) {
	shards, err := shardNames(ctx, c, streamName)
	if err != nil {
		return all, err
	}
	parts := make([]written, len(shards))
	begun := time.Now()
	group, ctx := errgroup.WithContext(ctx)
	for i, shard := range shards {
		group.Go(func() error { return b.replayShard(ctx, c, shard, &parts[i]) })
	}
	if err := group.Wait(); err != nil {
		return all, fmt.Errorf("replay %d shards: %w", r.shards, err)
	}
	for _, p := range parts {
		all.add(p)
	}
	all.took = time.Since(begun)
	return all, same(r.put, all)
}

func (b *bench) replayShard(ctx context.Context, c *client.Client, shard string, into *written) error {
	if b.replay.push {
		return readShard(ctx, c, streamName, shard, into)
	}
	for r, err := range c.ReadShard(ctx, streamName, shard, client.Horizon()) {
		if err != nil {
			return err
		}
		into.add(written{records: 1, bytes: int64(len(r.Data) + len(r.PartitionKey)), sum: number(r.Data)})
	}
	return nil
}

func (b *bench) reportReplays(all []*replayed) {
	cache := "warm"
	if b.replay.cold {
		cache = "cold"
	}
	for i, r := range all {
		b.report.Note("replay", fmt.Sprintf("%d shards, %s, %s cache", r.shards, gigabytes(r.put.bytes), cache),
			fmt.Sprintf("%s, %.2f CPU s/GB, %.2f disk bytes/byte", megabytesPerSecond(middle(r.rates)), middle(r.cpu), middle(r.fetched)))
		if i > 0 {
			b.report.AtLeast("replay", fmt.Sprintf("%d shards ÷ %d shards", r.shards, all[0].shards), replayGoals[i].share, middle(r.rates)/middle(all[0].rates), ratio)
		}
		b.report.Below("replay", fmt.Sprintf("peak resident memory, %d shards", r.shards), goalMemory, float64(r.memory), mebibytes)
	}
}

// readLoneShards reads one shard per round, each with a cold cache.
func (b *bench) readLoneShards(ctx context.Context, r *replayed) error {
	var rates []float64
	for round := range b.rounds {
		err := b.withClient(ctx, r, true, func(_ *node, c *client.Client) error {
			shards, err := shardNames(ctx, c, streamName)
			if err != nil {
				return err
			}
			var read written
			begun := time.Now()
			err = b.replayShard(ctx, c, shards[round*len(shards)/b.rounds], &read)
			rates = append(rates, float64(read.bytes)/time.Since(begun).Seconds())
			return err
		})
		if err != nil {
			return err
		}
	}
	b.report.AtLeast("replay", fmt.Sprintf("one cold shard of %d, read alone", r.shards), goalLone, middle(rates),
		func(v float64) string { return fmt.Sprintf("%.1f MiB/s", v/(1<<20)) })
	return nil
}

// middle returns the median.
func middle(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
