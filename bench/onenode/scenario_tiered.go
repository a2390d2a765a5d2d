package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/client"
)

const goalTiered = 0.5

// runTiered compares a replay of records that exist only in S3 with a download of their objects.
func runTiered(ctx context.Context, b *bench) error {
	weed, err := exec.LookPath("weed")
	if err != nil || b.nodes > 1 {
		b.report.Note("tiered", "not run", "needs -nodes 1 and SeaweedFS's weed in PATH")
		return nil
	}
	server, err := host.StartS3(ctx, weed, b.dataDir("s3"))
	if err != nil {
		return err
	}
	for _, shards := range []int{8, 1000} {
		if err == nil {
			err = (&tieredRun{bench: b, server: server, stream: &replayed{shards: shards}}).run(ctx)
		}
	}
	server.Stop()
	return errors.Join(err, b.remove("s3"))
}

// tieredRun measures one stream.
type tieredRun struct {
	*bench
	server *host.S3Server
	stream *replayed
	node   *node
}

// transfers holds the rounds of a download or a replay.
type transfers struct {
	bytes int64
	rates []float64    // bytes per second
	cpu   [3][]float64 // seconds per GB of S3, the node and the client
}

func (t *transfers) String() string {
	return fmt.Sprintf("%s; CPU s/GB: S3 %.2f, node %.2f, client %.2f", megabytesPerSecond(middle(t.rates)), middle(t.cpu[0]), middle(t.cpu[1]), middle(t.cpu[2]))
}

// run fills the stream before tiering is on, because the short local age would close segments early.
func (t *tieredRun) run(ctx context.Context) error {
	name := t.stream.name()
	err := t.withClient(ctx, t.stream, false, func(_ *node, c *client.Client) error { return t.fillReplay(ctx, c, t.stream) })
	if err != nil {
		return err
	}
	t.node, err = startProcess(ctx, t.runnel, "dev", "--data-dir", t.dataDir(name), "--tier-to", t.server.Location(name), "--tier-local-age", "1s")
	if err != nil {
		return err
	}
	if err = t.awaitEviction(ctx); err == nil {
		err = t.compare(ctx)
	}
	return errors.Join(err, t.node.stop(), t.remove(name))
}

func (t *tieredRun) awaitEviction(ctx context.Context) error {
	for begun := time.Now(); time.Since(begun) < 10*time.Minute; {
		m, err := t.tierMetrics(ctx)
		if err != nil {
			return err
		}
		if m["local_bytes"] == 0 && m["evicted_bytes"] >= float64(t.stream.put.bytes) {
			t.sayf("  uploaded %.0f objects; peak resident memory %s", m["objects"], mebibytes(float64(t.node.memory.Highest())))
			return nil
		}
		if err := host.Pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("the records did not leave the local disk\n%s", t.node.log)
}

func (t *tieredRun) compare(ctx context.Context) error {
	c, err := t.node.connect(1)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	before, err := t.tierMetrics(ctx)
	if err != nil {
		return err
	}
	var downloads, replays transfers
	for range t.rounds {
		if err := t.measure(&downloads, func() (int64, error) { return t.download(ctx) }); err != nil {
			return err
		}
		stop := t.profile(ctx, t.node, fmt.Sprint("tiered", t.stream.shards))
		err := t.measure(&replays, func() (int64, error) {
			read, err := t.replayOnce(ctx, c, t.stream)
			return read.bytes, err
		})
		if stop(); err != nil {
			return err
		}
	}
	after, err := t.tierMetrics(ctx)
	fetched, requests := after["read_bytes_total"]-before["read_bytes_total"], after["requests_total"]-before["requests_total"]
	of := fmt.Sprintf("%d shards: ", t.stream.shards)
	t.report.Note("tiered", of+"plain download", downloads.String())
	t.report.Note("tiered", of+"replay", replays.String())
	t.report.Note("tiered", of+"fetched from S3", fmt.Sprintf("%.2f bytes/byte, %.0f KiB/request", fetched/float64(replays.bytes), fetched/requests/1024))
	t.report.AtLeast("tiered", of+"replay ÷ plain download", goalTiered, middle(replays.rates)/middle(downloads.rates), ratio)
	t.report.Below("tiered", of+"peak resident memory", goalMemory, float64(t.node.memory.Highest()), mebibytes)
	return err
}

// measure adds a round, in which it repeats transfer.
func (t *tieredRun) measure(into *transfers, transfer func() (bytes int64, err error)) error {
	least := replayLeast
	if t.profiles != "" {
		least = (profileSeconds + 1) * time.Second
	}
	before, err := t.cpuTimes()
	var bytes, n int64
	begun := time.Now()
	for ; err == nil && time.Since(begun) < least; bytes += n {
		n, err = transfer()
	}
	if err != nil {
		return err
	}
	into.bytes, into.rates = into.bytes+bytes, append(into.rates, float64(bytes)/time.Since(begun).Seconds())
	after, err := t.cpuTimes()
	for i := range after {
		into.cpu[i] = append(into.cpu[i], (after[i]-before[i]).Seconds()/float64(bytes)*1e9)
	}
	return err
}

func (t *tieredRun) cpuTimes() (times [3]time.Duration, err error) {
	for i, pid := range []int{t.server.PID(), t.node.pid(), os.Getpid()} {
		if times[i], err = host.TimeOf(pid); err != nil {
			break
		}
	}
	return times, err
}

// download reads each of the stream's objects with one request, several at a time, and discards them.
func (t *tieredRun) download(ctx context.Context) (bytes int64, err error) {
	list, err := t.server.Client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: new(host.S3Bucket), Prefix: new(t.stream.name() + "/")})
	if err != nil {
		return 0, err
	}
	var all errgroup.Group
	all.SetLimit(8)
	for _, o := range list.Contents {
		bytes += *o.Size
		all.Go(func() error {
			out, err := t.server.Client.GetObject(ctx, &s3.GetObjectInput{Bucket: new(host.S3Bucket), Key: o.Key})
			if err != nil {
				return err
			}
			// On its own, io.Discard would read only 8 KiB at a time.
			_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, out.Body, make([]byte, 256<<10))
			return errors.Join(err, out.Body.Close())
		})
	}
	return bytes, all.Wait()
}

// tierMetrics returns the node's runnel_tier_ metrics by the rest of their names, summed over all labels.
func (t *tieredRun) tierMetrics(ctx context.Context) (map[string]float64, error) {
	file, sums := t.dataDir("tiered.metrics"), map[string]float64{}
	if err := t.node.fetch(ctx, "/metrics", file); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(file)
	for line := range strings.SplitSeq(string(text), "\n") {
		if sample, ok := strings.CutPrefix(line, "runnel_tier_"); ok {
			value, err := strconv.ParseFloat(sample[strings.LastIndexByte(sample, ' ')+1:], 64)
			if err != nil {
				return nil, err
			}
			sums[sample[:strings.IndexAny(sample, "{ ")]] += value
		}
	}
	return sums, err
}
