//go:build faults && linux

package faults

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	mib           = 1 << 20
	blockBytes    = 64 << 10
	scrubbedBytes = "runnel_scrub_bytes_total"
	// largeNodePace is a little more than the default pace of a node with 4 TiB, in MiB/s.
	largeNodePace = 9.3
)

// BenchmarkRepair prints the cost of the scrubber, the speed of a verification and the traffic of repairs,
// each as a ratio. It takes about two minutes:
//
//	go test -tags grpcnotrace,faults -run '^$' -bench Repair -benchtime 1x ./test/faults
func BenchmarkRepair(b *testing.B) {
	runnel := processes.Runnel(b)
	filled := processes.StartDev(b, runnel, "--scrub-period", "off")
	// With a period of one minute, this size gives a pace of 11 MiB/s.
	workload.Marked{Stream: "old", Records: 512 * mib / blockBytes, RecordBytes: blockBytes}.Fill(b, workload.Connect(b, filled.GRPC), 4)
	filled.Stop()
	b.Run("scrubber", func(b *testing.B) { benchmarkScrubber(b, filled) })
	b.Run("verify", func(b *testing.B) { benchmarkVerify(b, filled) })
	b.Run("traffic", func(b *testing.B) {
		small, large := fetchedPerPlace(b, runnel, 16*mib), fetchedPerPlace(b, runnel, 128*mib)
		b.ReportMetric(small, "B/place-16MiB")
		b.ReportMetric(large, "B/place-128MiB")
		b.ReportMetric(large/small, "large/small")
	})
}

// startCopy lets every measurement begin with the same files.
func startCopy(b *testing.B, of *node, scrubPeriod string) *node {
	n := processes.NewDev(b, of.Program, "--scrub-period", scrubPeriod)
	check(b, os.CopyFS(n.Dir, os.DirFS(of.Dir)))
	check(b, os.Remove(n.Dir+"/keyring.json")) // the copy is readable by others, and nothing is encrypted
	syscall.Sync()
	n.Start()
	return n
}

func benchmarkScrubber(b *testing.B, filled *node) {
	rates, paces := map[string][]float64{}, map[string][]float64{}
	for _, period := range []string{"off", "1m", "1m", "off", "off", "1m"} {
		n := startCopy(b, filled, period)
		c, scrubbed := workload.Connect(b, n.GRPC), func() float64 { return total(b, processes.Cluster{n}, scrubbedBytes) }
		workload.CreateStream(b, c, streamName, client.StreamSpec{Shards: 4})
		testenv.Eventually(b, "the scrubber reads", func() bool { return period == "off" || scrubbed() > 0 })
		putRate(b, c, time.Second) // warms up
		before, began := scrubbed(), time.Now()
		rates[period] = append(rates[period], putRate(b, c, 6*time.Second))
		paces[period] = append(paces[period], (scrubbed()-before)/mib/time.Since(began).Seconds())
		n.Kill()
		check(b, os.RemoveAll(n.Dir))
	}
	b.Logf("records/s: %.0f without the scrubber, %.0f with it at %.1f MiB/s", rates["off"], rates["1m"], paces["1m"])
	if slices.Min(paces["1m"]) < largeNodePace || slices.Max(paces["off"]) > 0 {
		b.Error("the scrubber did not read at the intended pace")
	}
	b.ReportMetric(median(paces["1m"]), "scrub-MiB/s")
	b.ReportMetric(median(rates["1m"])/median(rates["off"]), "puts-on/off")
}

// putRate returns the records per second that writers reach without pauses.
func putRate(b *testing.B, c *client.Client, duration time.Duration) float64 {
	var writers errgroup.Group
	var stored atomic.Int64
	began := time.Now()
	for w := range 16 {
		batch := make([]client.Record, 20)
		for i := range batch {
			batch[i] = client.Record{PartitionKey: string(rune('a' + w)), Data: testenv.Noise(fmt.Sprint(w, i), 1000)}
		}
		writers.Go(func() error {
			for time.Since(began) < duration {
				results, err := c.PutBatch(b.Context(), streamName, batch)
				for _, r := range results {
					err = errors.Join(err, r.Err)
				}
				if err != nil {
					return err
				}
				stored.Add(int64(len(batch)))
			}
			return nil
		})
	}
	check(b, writers.Wait())
	return float64(stored.Load()) / time.Since(began).Seconds()
}

// benchmarkVerify times the whole command, including its start.
func benchmarkVerify(b *testing.B, filled *node) {
	nodes := processes.Cluster{startCopy(b, filled, "off")}
	var disk, pass []float64
	for range 5 {
		disk = append(disk, directReadRate(b, workload.DataFiles(nodes[0].Dir)))
		before, began := total(b, nodes, scrubbedBytes), time.Now()
		nodes.CLI().MustRun(b, "cluster", "verify")
		took := time.Since(began)
		pass = append(pass, (total(b, nodes, scrubbedBytes)-before)/mib/took.Seconds())
	}
	b.ReportMetric(median(disk), "disk-MiB/s")
	b.ReportMetric(median(pass), "pass-MiB/s")
	b.ReportMetric(median(pass)/median(disk), "pass/disk")
}

// directReadRate reads files one after the other, past the page cache, and returns MiB per second.
func directReadRate(b *testing.B, paths []string) float64 {
	// Like the scrubber, it reads into one huge page, which a virtual disk fills much faster.
	const page = 2 * mib
	mapped, err := syscall.Mmap(-1, 0, 2*page, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	check(b, err)
	defer func() { check(b, syscall.Munmap(mapped)) }()
	aligned := mapped[-uintptr(unsafe.Pointer(&mapped[0]))%page:][:page]
	_ = syscall.Madvise(aligned, syscall.MADV_HUGEPAGE) // not every kernel has them
	read, began := 0, time.Now()
	for _, path := range paths {
		f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECT, 0)
		if errors.Is(err, os.ErrNotExist) { // after a compaction
			continue
		}
		check(b, err)
		for n := len(aligned); n == len(aligned); read += n {
			if n, err = f.Read(aligned); !errors.Is(err, io.EOF) {
				check(b, err)
			}
		}
		check(b, f.Close())
	}
	return float64(read) / mib / time.Since(began).Seconds()
}

// fetchedPerPlace damages one replica of a group, and returns the bytes fetched for each damaged block.
func fetchedPerPlace(b *testing.B, runnel processes.Program, groupBytes int) float64 {
	const places = 20
	nodes := processes.StartCluster(b, runnel, 3)
	defer nodes.Kill()
	m := workload.Marked{Stream: "old", Records: groupBytes / blockBytes, RecordBytes: blockBytes}
	m.Fill(b, workload.Connect(b, nodes.Endpoint()), 1)
	restart(nodes[:1])
	m.Damage(b, nodes[0].Dir, testenv.Rand(b).Perm(m.Records)[:places]...)
	nodes.CLI().MustRun(b, "cluster", "verify")
	if repairs := total(b, nodes, "runnel_repairs_total"); repairs != places { // the copy of a whole replica would count as one
		b.Errorf("got %v repairs, want %d", repairs, places)
	}
	return total(b, nodes, "runnel_repair_fetched_bytes_total") / places
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
