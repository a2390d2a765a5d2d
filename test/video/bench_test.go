//go:build faults && linux

package video

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/videoclient"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// The benchmarks run at full size with RUNNEL_FULL=1, which `make bench-video` sets.
const rounds = 3

// figures holds one value per round for each unit.
type figures map[string][]float64

func (f figures) add(unit string, value float64) { f[unit] = append(f[unit], value) }

func (f figures) addLatency(name string, ms []float64) {
	f.add(name+"-p50-ms", percentile(ms, 50))
	f.add(name+"-p99-ms", percentile(ms, 99))
}

// report reports the medians, and prints the rounds.
func (f figures) report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for _, unit := range slices.Sorted(maps.Keys(f)) {
		b.ReportMetric(percentile(f[unit], 50), unit)
		b.Logf("%s: %.2f", unit, f[unit])
	}
}

func percentile(values []float64, p int) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*p/100]
}

func msSince(t time.Time) float64 { return time.Since(t).Seconds() * 1000 }

// onClusters runs a benchmark on one node and on three, with default settings and the stream "puts".
func onClusters(b *testing.B, run func(*testing.B, processes.Cluster, *client.Client)) {
	runnel := processes.Runnel(b)
	for _, size := range []int{1, 3} {
		b.Run(fmt.Sprint("nodes=", size), func(b *testing.B) {
			nodes := processes.StartCluster(b, runnel, size)
			c := workload.Connect(b, nodes.Endpoint())
			workload.CreateStream(b, c, "puts", client.StreamSpec{Shards: writers})
			run(b, nodes, c)
		})
	}
}

const (
	writers         = 16
	putBytes        = 64 << 10
	putsPerFragment = 8
)

// BenchmarkIngest compares uploads with 64 KiB puts over gRPC. Each writer waits for its acknowledgement.
// A fragment is as large as eight puts, so there are two baselines: as many callers as uploads, and as
// many bytes in flight. "of-puts" is the ratio to the faster one, and should reach 0.6.
func BenchmarkIngest(b *testing.B) {
	noise := testenv.Noise("puts", 32<<20)
	onClusters(b, func(b *testing.B, nodes processes.Cluster, c *client.Client) {
		put := func(int) error {
			at := rand.IntN(len(noise) - putBytes)
			_, err := c.Put(b.Context(), "puts", client.Record{PartitionKey: strconv.Itoa(at), Data: noise[at : at+putBytes]})
			return err
		}
		var uploads []func() error
		for i := range writers {
			up, err := create(b, nodes[i%len(nodes)], fmt.Sprint("camera-", i)).Upload(b.Context())
			must(b, err)
			next := footage(64, putsPerFragment*putBytes/64)
			uploads = append(uploads, func() error { return up.Put(next()) })
		}
		f := figures{}
		for round := -1; round < rounds; round++ {
			few, many := throughput(b, writers, putBytes, put), throughput(b, writers*putsPerFragment, putBytes, put)
			video := throughput(b, writers, putsPerFragment*putBytes, func(i int) error { return uploads[i]() })
			if round >= 0 { // The first one warms up.
				f.add("puts-equal-callers-MB/s", few)
				f.add("puts-equal-bytes-MB/s", many)
				f.add("video-MB/s", video)
				f.add("of-puts", video/max(few, many))
			}
		}
		f.report(b)
	})
}

// throughput returns the megabytes per second of callers that repeat a write of the given size.
func throughput(b *testing.B, callers, size int, write func(caller int) error) float64 {
	var writes atomic.Int64
	began, length := time.Now(), testenv.Size(300*time.Millisecond, 2*time.Second)
	must(b, together(callers, func(i int) (err error) {
		for ; err == nil && time.Since(began) < length; writes.Add(1) {
			err = write(i)
		}
		return err
	}))
	return float64(writes.Load()) * float64(size) / 1e6 / time.Since(began).Seconds()
}

// A camera sends 2 Mbit/s in fragments of two seconds.
const (
	cameraFrames     = 50
	cameraFrameBytes = 10_000
	fragmentDuration = cameraFrames * frameInterval
)

// BenchmarkCameras connects 100 cameras to one node, and watches ten of them through the last node.
// "persisted" and "readable" run from when a fragment's last byte is due, so they grow if the node falls
// behind. "readable" ends when GetMedia has delivered the whole fragment, and should stay below 200 ms.
// The default heap limit aims at 400 MiB resident.
func BenchmarkCameras(b *testing.B) {
	fragments := testenv.Size(1, 10)
	onClusters(b, func(b *testing.B, nodes processes.Cluster, c *client.Client) {
		cameras := make([]camera, 100)
		for i := range cameras {
			cameras[i] = camera{stream: create(b, nodes[0], fmt.Sprint("camera-", i)), next: footage(cameraFrames, cameraFrameBytes)}
			if i%10 == 0 {
				var err error
				cameras[i].viewer, err = videoclient.Stream{URL: nodes[len(nodes)-1].URL(), Name: cameras[i].stream.Name}.Follow(b.Context(), "")
				must(b, err)
			}
		}
		f := figures{}
		for range rounds {
			must(b, timePuts(b.Context(), c, testenv.Size(time.Second, 3*time.Second), f, "idle-put"))
			began := time.Now().Add(time.Second) // after all have connected
			must(b, together(len(cameras)+1, func(i int) error {
				if i < len(cameras) {
					return cameras[i].record(b.Context(), began.Add(fragmentDuration*time.Duration(i)/time.Duration(len(cameras))), fragments)
				}
				time.Sleep(time.Until(began.Add(fragmentDuration))) // until the last camera has started
				return timePuts(b.Context(), c, max(time.Second, time.Duration(fragments-1)*fragmentDuration), f, "busy-put")
			}))
			var persisted, readable []float64
			for _, c := range cameras {
				persisted, readable = append(persisted, c.persisted...), append(readable, c.readable...)
			}
			f.addLatency("persisted", persisted)
			f.addLatency("readable", readable)
		}
		f.add("peak-resident-MiB", peakMiB(b, nodes))
		f.report(b)
	})
}

type camera struct {
	stream              videoclient.Stream
	next                func() []byte
	viewer              *videoclient.Media // or nil
	persisted, readable []float64          // delays in the latest recording, in milliseconds
}

// record uploads fragments frame by frame, in real time.
func (c *camera) record(ctx context.Context, start time.Time, fragments int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	up, err := c.stream.Upload(ctx)
	if err != nil {
		return err
	}
	c.persisted, c.readable = nil, nil
	// The sender never waits for acknowledgements.
	return together(2, func(role int) error {
		if role == 0 {
			return c.send(ctx, up, start, fragments)
		}
		for i := range fragments {
			due := start.Add(time.Duration(i+1) * fragmentDuration)
			ack, err := up.Persisted()
			if err != nil {
				return err
			}
			if c.persisted = append(c.persisted, msSince(due)); c.viewer == nil {
				continue
			}
			if f, err := c.viewer.Next(); err != nil || f.Number != ack.FragmentNumber {
				return fmt.Errorf("the viewer got fragment %q, want %q (%v)", f.Number, ack.FragmentNumber, err)
			}
			c.readable = append(c.readable, msSince(due))
		}
		return nil
	})
}

func (c *camera) send(ctx context.Context, up *videoclient.Upload, due time.Time, fragments int) error {
	for range fragments {
		cluster := c.next()
		for frame := range slices.Chunk(cluster, len(cluster)/cameraFrames+1) {
			due = due.Add(frameInterval)
			retry.Sleep(ctx, time.Until(due))
			if _, err := up.Write(frame); err != nil {
				return err
			}
		}
	}
	return up.Close()
}

// timePuts adds the latency of one writer's 1 KiB puts to f.
func timePuts(ctx context.Context, c *client.Client, length time.Duration, f figures, name string) error {
	var ms []float64
	data := testenv.Noise("put", 1024)
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		began := time.Now()
		if _, err := c.Put(ctx, "puts", client.Record{PartitionKey: strconv.Itoa(len(ms)), Data: data}); err != nil {
			return err
		}
		ms = append(ms, msSince(began))
	}
	f.addLatency(name, ms)
	return nil
}
