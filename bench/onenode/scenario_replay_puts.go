package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// The live load that runs beside a replay: an open loop of batches into a stream of its own, and a
// reader that polls the tail of one shard.
const (
	liveShards, liveCallers, liveBatch = 8, 32, 10
	liveRate                           = 5000 // records per second
	liveDuration                       = 4 * time.Second
	livePoll                           = 10 * time.Millisecond
	goalLiveP99                        = 2
)

// liveDelays holds the 99th percentile of each round, in seconds.
type liveDelays struct{ puts, polls []float64 }

// putDuringReplay compares the latency of the live load with and without a replay of r.
func (b *bench) putDuringReplay(ctx context.Context, r *replayed) error {
	var alone, during liveDelays
	var rates []float64
	for round := range b.rounds {
		err := r.restart(ctx, b.cold, func() error {
			name := fmt.Sprint("live", round)
			if err := (harness.Stream{Client: r.stream.Client, Name: name}).Create(ctx, liveShards); err != nil {
				return err
			}
			if !b.cold {
				if _, err := r.replay(ctx); err != nil {
					return err
				}
			}
			if err := alone.measure(ctx, r.cluster, name); err != nil {
				return err
			}
			rate, err := b.whileReplaying(ctx, r.cluster, func() error { return during.measure(ctx, r.cluster, name) })
			if rates = append(rates, rate); err == nil {
				harness.Logf("  put p99: %s alone, %s during a replay at %s", seconds(alone.puts[round]), seconds(during.puts[round]), megabytesPerSecond(rate))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	b.report.atMost("replay", fmt.Sprintf("put p99 during a replay of %d shards ÷ without", r.shards), goalLiveP99, median(during.puts)/median(alone.puts), ratio)
	b.report.note("replay", "put p99 during the replay; without", seconds(median(during.puts))+"; "+seconds(median(alone.puts)))
	b.report.note("replay", "tail read p99 during the replay; without", seconds(median(during.polls))+"; "+seconds(median(alone.polls)))
	b.report.note("replay", "replay beside the puts", megabytesPerSecond(median(rates)))
	return nil
}

// whileReplaying runs do beside `runnel bench consume`, and returns the replay's bytes per second. The
// replay has a process of its own, or its garbage collection would delay the puts before they are sent.
func (b *bench) whileReplaying(ctx context.Context, c *cluster, do func() error) (float64, error) {
	const file = "consume.json"
	consume := harness.Command{Program: b.runnel, Dir: b.dir, Args: []string{
		"bench", "consume", "--endpoint", c.GRPC[0], "--stream", streamName, "--duration", liveDuration.String(), "--json", file, fmt.Sprint("--push=", b.push),
	}}
	var replay errgroup.Group
	replay.Go(func() error {
		_, err := consume.Run(ctx)
		return err
	})
	if err := errors.Join(do(), replay.Wait()); err != nil {
		return 0, err
	}
	text, err := os.ReadFile(filepath.Join(b.dir, file))
	if err != nil {
		return 0, err
	}
	var report figures.Report
	if err := json.Unmarshal(text, &report); err != nil {
		return 0, err
	}
	if report.Read == nil || report.Read.Bytes == 0 {
		return 0, errors.New("the replay beside the puts read nothing")
	}
	return float64(report.Read.Bytes) / report.Seconds, nil
}

// measure runs the live load over a connection of its own, as a separate application would.
func (d *liveDelays) measure(ctx context.Context, nodes *cluster, name string) error {
	c, err := nodes.Connect(1)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	shards, err := c.ListShards(ctx, name, client.ShardFilter{})
	if err != nil {
		return err
	}
	polling, stop := context.WithCancel(ctx)
	var poller errgroup.Group
	var polls harness.Latencies
	poller.Go(func() error { return pollTail(polling, c, name, shards[0].ID, &polls) })
	live := harness.Puts{Callers: liveCallers, Batch: liveBatch, Rate: liveRate, Duration: liveDuration}
	put, err := live.Run(ctx, harness.Stream{Client: c, Name: name}, harness.Random(recordBytes))
	stop()
	err = errors.Join(err, poller.Wait())
	d.puts, d.polls = append(d.puts, put.Latencies.At(0.99).Seconds()), append(d.polls, polls.At(0.99).Seconds())
	return err
}

// pollTail times reads at the end of a shard until ctx ends.
func pollTail(ctx context.Context, c *client.Client, name, shard string, polls *harness.Latencies) error {
	token, err := c.Iterator(ctx, name, shard, client.Latest())
	for err == nil && retry.Sleep(ctx, livePoll) {
		begun := time.Now()
		_, token, err = c.Read(ctx, token, 0)
		*polls = append(*polls, time.Since(begun))
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}
