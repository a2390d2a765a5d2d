package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

const (
	recordBytes                = 1 << 10
	batchCallers, batchRecords = 16, 500
	putShards                  = 8
	putConnections             = 2 // to each node

	fullDuration = time.Minute
	fullBytes    = 5_000_000_000
)

// putLoad is a load in which each caller waits for its answer before it puts again. It lasts
// fullDuration, and until it has put so many bytes.
type putLoad struct {
	callers, batch, size int
	bytes                int64
}

func putScenario(name string, l putLoad) scenario {
	return scenario{name, func(ctx context.Context, b *bench) error {
		c := b.newCluster(name, b.nodes)
		return c.once(ctx, putConnections, func() error { return b.measurePuts(ctx, c, name, l) })
	}}
}

func (b *bench) measurePuts(ctx context.Context, c *cluster, name string, l putLoad) error {
	if err := c.stream.Create(ctx, putShards); err != nil {
		return err
	}
	puts := harness.Puts{Callers: l.callers, Batch: l.batch, Duration: b.duration(fullDuration), Bytes: b.bytes(l.bytes)}
	stopProfile := b.profile(ctx, c, name)
	before, errBefore := c.Usage()
	put, err := puts.Run(ctx, c, harness.Random(l.size))
	after, errAfter := c.Usage()
	stopProfile()
	if err := errors.Join(err, errBefore, errAfter); err != nil {
		return err
	}
	read, err := c.stream.ReadAll(ctx, harness.Subscribe)
	if err != nil {
		return err
	}
	if err := put.Check(read); err != nil {
		return err
	}
	b.report.note(name, fmt.Sprintf("records of %d KiB, %s in %s", l.size>>10, gigabytes(put.Size()), figures.Took(put.Took)),
		perSecond(put.Rate())+", "+megabytesPerSecond(float64(put.Size())/put.Took.Seconds()))
	b.report.note(name, "put latency, p50 / p99", figures.Took(put.Latencies.At(0.5))+" / "+figures.Took(put.Latencies.At(0.99)))
	b.report.note(name, "CPU seconds per million records", ratio(perMillion(after.Since(before).CPU, put.Records)))
	b.report.peakMemory(name, "largest node", after.PeakMemory)
	return nil
}
