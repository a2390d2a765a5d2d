//go:build faults

package sql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// slidingSum has state, and writes a row for every row that it reads.
const slidingSum = `CREATE STREAM o (id BIGINT, total BIGINT); CREATE PUMP p AS INSERT INTO o
  SELECT STREAM id, SUM(v) OVER (PARTITION BY k RANGE INTERVAL '1' SECOND PRECEDING) FROM s_001`

const tumblingSum = `CREATE STREAM o (k BIGINT, total BIGINT); CREATE PUMP p AS INSERT INTO o
  SELECT STREAM k, SUM(v) FROM s_001 s GROUP BY k, STEP(s.ROWTIME BY INTERVAL '1' SECOND)`

type world struct {
	*client.Client
	t     testing.TB
	ctx   context.Context
	nodes processes.Cluster
}

func start(t testing.TB, size int) *world {
	nodes := processes.StartCluster(t, processes.Runnel(t), size, "--delivery-to", t.TempDir())
	return &world{Client: workload.Connect(t, nodes.Endpoint()), t: t, ctx: t.Context(), nodes: nodes}
}

func (w *world) createStream(name string, shards int) {
	workload.CreateStream(w.t, w.Client, name, client.StreamSpec{Shards: shards})
}

// run starts an application that writes to the stream "out".
func (w *world) run(name, from, code string, rowtime runnelv1.SqlRowtime) {
	workload.RunApplication(w.t, w.Client, name, workload.DefineApplication(from, code, rowtime, workload.StreamResource("out")))
}

// BenchmarkLatency measures the time from a put until a subscriber has its result, at half of the
// rate that the same path sustains. It reports the median of three rounds.
func BenchmarkLatency(b *testing.B) {
	for _, nodes := range []int{1, 3} {
		for i, name := range []string{"processing", "arrival"} {
			b.Run(fmt.Sprintf("nodes=%d/%s", nodes, name), func(b *testing.B) {
				w := start(b, nodes)
				w.createStream("in", 4)
				w.createStream("out", 4)
				w.run("a", "in", slidingSum, runnelv1.SqlRowtime_SQL_ROWTIME_PROCESSING+runnelv1.SqlRowtime(i))
				results, err := w.Follow(w.ctx, "out", client.Horizon())
				if err != nil {
					b.Fatal(err)
				}
				defer results.Close()
				const warmUp = 100_000
				rate, _ := w.load(results, warmUp, 0)
				var full, p50, p99 []float64
				for range 3 {
					rate, _ = w.load(results, int(2*rate), 0)
					_, ms := w.load(results, int(2*rate), rate/2)
					slices.Sort(ms)
					full, p50, p99 = append(full, rate), append(p50, ms[len(ms)/2]), append(p99, ms[len(ms)*99/100])
				}
				b.Logf("rounds: %.0f rows/s, p99 %.0f ms", full, p99)
				for unit, rounds := range map[string][]float64{"full-rows/s": full, "p50-ms": p50, "p99-ms": p99} {
					slices.Sort(rounds)
					b.ReportMetric(rounds[1], unit)
				}
			})
		}
	}
}

// load puts rows at a rate, or as fast as their results return if that is 0. A latency counts from
// when its put was due, so a stall cannot hide itself by delaying later puts.
func (w *world) load(results *client.Follower, rows int, rate float64) (achieved float64, latenciesMs []float64) {
	const perPut, maxOutstanding = 250, 200
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	var puts sync.WaitGroup
	defer puts.Wait()
	defer cancel()
	rows -= rows % perPut
	outstanding, began := make(chan struct{}, maxOutstanding), time.Now()
	puts.Go(func() {
		for first := 0; first < rows; first += perPut {
			var due time.Duration
			if rate > 0 {
				due = time.Duration(float64(first) / rate * float64(time.Second))
				time.Sleep(due - time.Since(began))
			}
			select {
			case outstanding <- struct{}{}:
			case <-ctx.Done():
				return
			}
			puts.Go(func() {
				records := make([]client.Record, perPut)
				for i := range records {
					records[i] = workload.Row(int64(due), int64((first+i)%1000), 1)
				}
				if _, err := w.PutBatch(w.ctx, "in", records); err != nil {
					w.t.Error(err)
				}
			})
		}
	})
	for len(latenciesMs) < rows {
		batch, err := results.Next(ctx)
		if err != nil {
			w.t.Fatalf("after %d of %d results: %v", len(latenciesMs), rows, err)
		}
		now := time.Since(began)
		for r := range batch.Records() {
			due, err := strconv.ParseInt(string(r.Data[:bytes.IndexByte(r.Data, ',')]), 10, 64)
			if err != nil {
				w.t.Fatal(err)
			}
			if latenciesMs = append(latenciesMs, (now-time.Duration(due)).Seconds()*1000); len(latenciesMs)%perPut == 0 {
				<-outstanding
			}
		}
	}
	return float64(rows) / time.Since(began).Seconds(), latenciesMs
}

// BenchmarkIdle measures what 500 applications add to one node. Each has a source of its own, from
// which it has processed a record.
func BenchmarkIdle(b *testing.B) {
	const applications, period = 500, 10 * time.Second
	w := start(b, 1)
	metric := func(name string) float64 {
		sum, _ := w.nodes[0].Metric(name) // A node without applications has no series for them.
		return sum
	}
	w.createStream("out", 1)
	for i := range applications {
		w.createStream(fmt.Sprint("in-", i), 1)
		testenv.EventuallyNoError(b, "a put succeeds", func() error { _, err := w.Put(w.ctx, fmt.Sprint("in-", i), workload.Row(1, 1, 1)); return err })
	}
	measure := func() (mib, cpuPercent, commits float64) {
		time.Sleep(period + period/2)
		commits, cpu := metric("runnel_sql_checkpoints_total"), metric("process_cpu_seconds_total")
		time.Sleep(period)
		cpu = metric("process_cpu_seconds_total") - cpu
		return metric("process_resident_memory_bytes") / (1 << 20), 100 * cpu / period.Seconds(), metric("runnel_sql_checkpoints_total") - commits
	}
	baseMiB, baseCPU, _ := measure()
	for i := range applications {
		w.run(fmt.Sprint("a-", i), fmt.Sprint("in-", i), tumblingSum, runnelv1.SqlRowtime_SQL_ROWTIME_PROCESSING)
	}
	testenv.Within(b, timeout, "every application has a result", func() error {
		results, err := workload.Records(w.ctx, w.Client, "out")
		return errors.Join(err, workload.Equal("out", results, slices.Repeat([]string{"1,1\n"}, applications)))
	})
	mib, cpu, commits := measure()
	b.ReportMetric(baseMiB, "base-MiB")
	b.ReportMetric(mib-baseMiB, "added-MiB")
	b.ReportMetric(cpu-baseCPU, "added-%core")
	b.ReportMetric(commits, "commits")
}
