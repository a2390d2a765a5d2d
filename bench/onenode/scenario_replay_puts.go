package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/bench/onenode/internal/results"
	"github.com/runnel-io/runnel/client"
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
		err := b.withClient(ctx, r, b.replay.cold, func(n *node, c *client.Client) error {
			name := fmt.Sprint("live", round)
			if _, err := create(ctx, c, name, liveShards); err != nil {
				return err
			}
			if !b.replay.cold {
				if _, err := b.replayOnce(ctx, c, r); err != nil {
					return err
				}
			}
			if err := alone.measure(ctx, n, name); err != nil {
				return err
			}
			rate, err := b.whileReplaying(ctx, n, func() error { return during.measure(ctx, n, name) })
			if rates = append(rates, rate); err == nil {
				b.sayf("  put p99: %s alone, %s during a replay at %s", seconds(alone.puts[round]), seconds(during.puts[round]), megabytesPerSecond(rate))
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	b.report.AtMost("replay", fmt.Sprintf("put p99 during a replay of %d shards ÷ without", r.shards), goalLiveP99, middle(during.puts)/middle(alone.puts), ratio)
	b.report.Note("replay", "put p99 during the replay; without", seconds(middle(during.puts))+"; "+seconds(middle(alone.puts)))
	b.report.Note("replay", "tail read p99 during the replay; without", seconds(middle(during.polls))+"; "+seconds(middle(alone.polls)))
	b.report.Note("replay", "replay beside the puts", megabytesPerSecond(middle(rates)))
	return nil
}

// whileReplaying runs do beside `runnel bench consume`, and returns the replay's bytes per second. The
// replay has a process of its own, or its garbage collection would delay the puts before they are sent.
func (b *bench) whileReplaying(ctx context.Context, n *node, do func() error) (float64, error) {
	file, output := filepath.Join(b.dir, "consume.json"), &host.TailLog{}
	cmd := exec.CommandContext(ctx, b.runnel, "bench", "consume", "--endpoint", n.grpc, "--stream", streamName,
		"--duration", liveDuration.String(), "--json", file, fmt.Sprint("--push=", b.replay.push))
	cmd.Stderr = output
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	if err := errors.Join(do(), cmd.Wait()); err != nil {
		return 0, fmt.Errorf("%w\n%s", err, output)
	}
	text, err := os.ReadFile(file)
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
func (d *liveDelays) measure(ctx context.Context, n *node, name string) error {
	c, err := n.connect(1)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	shards, err := shardNames(ctx, c, name)
	if err != nil {
		return err
	}
	polling, stop := context.WithCancel(ctx)
	var poller errgroup.Group
	var polls results.Delays
	poller.Go(func() error { return pollTail(polling, c, name, shards[0], &polls) })
	live := &puts{client: c, stream: name, workers: liveCallers, records: liveBatch, rate: liveRate, duration: liveDuration}
	_, waits, err := live.run(ctx)
	stop()
	err = errors.Join(err, poller.Wait())
	d.puts, d.polls = append(d.puts, waits.At(0.99).Seconds()), append(d.polls, polls.At(0.99).Seconds())
	return err
}

// pollTail times reads at the end of a shard until ctx ends.
func pollTail(ctx context.Context, c *client.Client, name, shard string, polls *results.Delays) error {
	token, err := c.Iterator(ctx, name, shard, client.Latest())
	for err == nil && host.Pause(ctx, livePoll) == nil {
		begun := time.Now()
		_, token, err = c.Read(ctx, token, 0)
		polls.Add(time.Since(begun))
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}
