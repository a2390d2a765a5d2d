package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/results"
)

const (
	goalSingle256 = 40_000
	goalSingle1   = time.Millisecond

	goalSingle256Cluster = 25_000
	goalSingle1Cluster   = 1500 * time.Microsecond
	callers              = 256
)

// runSingle256 has many callers that each put one record and wait.
func runSingle256(ctx context.Context, b *bench) error {
	err := b.with(ctx, "single256", func(n *node) error {
		put, waits, err := b.single(ctx, n, "single256", callers, b.bytes(fullBytes))
		if err != nil {
			return err
		}
		b.report.AtLeast("single256", fmt.Sprintf("records/s, single puts of 1 KiB, 256 callers, %s", size(put)), b.goal(goalSingle256, goalSingle256Cluster), put.rate(), perSecond)
		b.report.Note("single256", "put latency, p50 / p99", took(waits.At(0.5))+" / "+took(waits.At(0.99)))
		if err := b.amplification(ctx, n, "single256", put); err != nil {
			return err
		}
		b.memory(n, "single256")
		return nil
	})
	return errors.Join(err, b.remove("single256"))
}

// runSingle1 has one caller, which puts one record after the other.
func runSingle1(ctx context.Context, b *bench) error {
	err := b.with(ctx, "single1", func(n *node) error {
		put, waits, err := b.single(ctx, n, "single1", 1, 0)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("put latency, one caller, 1 KiB, median of %s puts", grouped(float64(put.records)))
		b.report.Below("single1", what, b.goal(goalSingle1.Seconds(), goalSingle1Cluster.Seconds()), waits.At(0.5).Seconds(), seconds)
		b.report.Note("single1", "put latency, p99", took(waits.At(0.99)))
		return nil
	})
	return errors.Join(err, b.remove("single1"))
}

func (b *bench) single(ctx context.Context, n *node, name string, callers int, bytes int64) (written, *results.Delays, error) {
	c, err := n.connect(connections)
	if err != nil {
		return written{}, nil, err
	}
	defer func() { _ = c.Close() }()
	if _, err := create(ctx, c, streamName, loadShards); err != nil {
		return written{}, nil, err
	}
	put, waits, err := b.load(ctx, n, name, &puts{
		client: c, more: n.also(), stream: streamName, workers: callers, records: 1,
		duration: b.seconds(fullSeconds), bytes: bytes,
	})
	if err != nil {
		return written{}, nil, err
	}
	b.sayf("  reading back")
	_, err = b.readBack(ctx, n, name+"-read", c, put)
	return put, waits, err
}

const (
	largeBytes   = 64 << 10
	largeWorkers = 64
	goalLarge    = 110e6
)

// runLarge puts single records of 64 KiB.
func runLarge(ctx context.Context, b *bench) error {
	err := b.with(ctx, "large", func(n *node) error {
		c, err := n.connect(connections)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		if _, err := create(ctx, c, streamName, loadShards); err != nil {
			return err
		}
		put, waits, err := b.load(ctx, n, "large", &puts{
			client: c, more: n.also(), stream: streamName, workers: largeWorkers, records: 1, size: largeBytes,
			duration: b.seconds(fullSeconds), bytes: b.bytes(fullBytes),
		})
		if err != nil {
			return err
		}
		rate := float64(put.bytes) / put.took.Seconds()
		b.report.AtLeast("large", fmt.Sprintf("64 KiB records, %d callers, %s", largeWorkers, size(put)), goalLarge, rate, megabytesPerSecond)
		b.report.Note("large", "put latency, p50 / p99", took(waits.At(0.5))+" / "+took(waits.At(0.99)))
		return nil
	})
	return errors.Join(err, b.remove("large"))
}
