package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/bench/internal/harness"
)

const goalTiered = 0.5

// runTiered compares a replay of records that exist only in S3 with a download of their objects.
func runTiered(ctx context.Context, b *bench) error {
	weed, err := exec.LookPath("weed")
	if err != nil || b.nodes > 1 {
		b.report.note("tiered", "not run", "needs -nodes 1 and SeaweedFS's weed in PATH")
		return nil
	}
	server, err := startS3(ctx, weed, filepath.Join(b.dir, "s3"))
	if err != nil {
		return err
	}
	defer server.Kill()
	if b.storeDelay > 0 {
		network := &delay.Network{Delay: b.storeDelay / 2}
		defer network.Close()
		if err := server.reachThrough(ctx, network); err != nil {
			return err
		}
	}
	for _, shards := range []int{8, 1000} {
		// The stream is filled before tiering is on, because the short local age would close segments early.
		r, err := b.fill(ctx, shards)
		if err != nil {
			return err
		}
		r.Flags = []string{"--tier-to", server.location(r.name), "--tier-local-age", "1s"}
		t := &tieredRun{bench: b, server: server, node: r}
		if err := r.restart(ctx, false, func() error { return t.compare(ctx) }); err != nil {
			return err
		}
	}
	return nil
}

// tieredRun measures one stream.
type tieredRun struct {
	*bench
	server *s3Server
	node   *replayed
}

// transfers holds the rounds of a download or a replay.
type transfers struct {
	bytes float64
	rates []float64    // bytes per second
	cpu   [3][]float64 // seconds per GB of S3, the node and the client
}

func (t *transfers) String() string {
	return fmt.Sprintf("%s; CPU s/GB: S3 %.2f, node %.2f, client %.2f", megabytesPerSecond(median(t.rates)), median(t.cpu[0]), median(t.cpu[1]), median(t.cpu[2]))
}

// awaitEviction waits until the records exist only in S3, and returns the node's metrics at that time.
func (t *tieredRun) awaitEviction(ctx context.Context) (metrics map[string]float64, err error) {
	err = t.node.Await(ctx, 10*time.Minute, func(ctx context.Context) (err error) {
		metrics, err = t.node.Metrics(ctx)
		if err == nil && (metrics["runnel_tier_local_bytes"] > 0 || metrics["runnel_tier_evicted_bytes"] < float64(t.node.put.Size())) {
			err = errors.New("the records have not left the local disk")
		}
		return err
	})
	return metrics, err
}

func (t *tieredRun) compare(ctx context.Context) error {
	before, err := t.awaitEviction(ctx)
	if err != nil {
		return err
	}
	harness.Logf("  uploaded %.0f objects", before["runnel_tier_objects"])
	var downloads, replays transfers
	for range t.rounds {
		if err := t.measure(ctx, &downloads, func(ctx context.Context) (int64, error) { return t.server.download(ctx, t.node.name) }); err != nil {
			return err
		}
		stop := t.profile(ctx, t.node.cluster, fmt.Sprint("tiered", t.node.shards))
		err := t.measure(ctx, &replays, t.node.replay)
		if stop(); err != nil {
			return err
		}
	}
	after, errMetrics := t.node.Metrics(ctx)
	used, errUsage := t.node.Usage()
	if err := errors.Join(errMetrics, errUsage); err != nil {
		return err
	}
	increase := func(name string) float64 { return after[name] - before[name] }
	fetched, requests := increase("runnel_tier_read_bytes_total"), increase("runnel_tier_requests_total")
	of := fmt.Sprint(t.node.shards, " shards")
	t.report.note("tiered", of+": plain download", downloads.String())
	t.report.note("tiered", of+": replay", replays.String())
	t.report.note("tiered", of+": fetched from S3", fmt.Sprintf("%.2f bytes/byte, %.0f KiB/request", fetched/replays.bytes, fetched/requests/1024))
	t.report.atLeast("tiered", of+": replay ÷ plain download", goalTiered, median(replays.rates)/median(downloads.rates), ratio)
	t.report.peakMemory("tiered", of, used.PeakMemory)
	return nil
}

// measure adds a round, in which it repeats transfer.
func (t *tieredRun) measure(ctx context.Context, into *transfers, transfer func(context.Context) (int64, error)) error {
	before, errBefore := t.cpuTimes()
	bytes, rate, err := repeat(ctx, t.roundLength(), transfer)
	after, errAfter := t.cpuTimes()
	into.bytes, into.rates = into.bytes+bytes, append(into.rates, rate)
	for i := range after {
		into.cpu[i] = append(into.cpu[i], (after[i]-before[i]).Seconds()/bytes*1e9)
	}
	return errors.Join(err, errBefore, errAfter)
}

func (t *tieredRun) cpuTimes() ([3]time.Duration, error) {
	server, errServer := t.server.Usage()
	node, errNode := t.node.Usage()
	own, errOwn := harness.OwnUsage()
	return [3]time.Duration{server.CPU, node.CPU, own.CPU}, errors.Join(errServer, errNode, errOwn)
}
