package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// A slow minute slows both systems of a round: the ratio must not see it.
func TestRatiosAreTakenRoundByRound(t *testing.T) {
	r := results{Samples: []sample{
		{Load: "single", System: runnelThree, Round: 1, Bytes: 3 << 20, Records: 3 << 10, Seconds: 1},
		{Load: "single", System: jetSyncing, Round: 1, Bytes: 1 << 20, Records: 1 << 10, Seconds: 1},
		{Load: "single", System: runnelThree, Round: 2, Bytes: 3 << 20, Records: 3 << 10, Seconds: 8},
		{Load: "single", System: jetSyncing, Round: 2, Bytes: 1 << 20, Records: 1 << 10, Seconds: 8},
		{Load: "single", System: jetSyncing, Round: 3, Bytes: 9 << 20, Records: 9 << 10, Seconds: 1},
		{Load: "batch", System: jetSyncing, Round: 1, Bytes: 1, Records: 1, Seconds: 1},
	}}
	got := ratiosOf(samplesOf(r.Samples, "single", runnelThree), samplesOf(r.Samples, "single", jetSyncing), sample.rate)
	if want := (harness.Spread{Median: 3, Min: 3, Max: 3}); got != want {
		t.Errorf("ratios %v, not %v", got, want)
	}
	if next := r.nextRound("single"); next != 4 {
		t.Errorf("the next round is %d, not 4", next)
	}
	out := harness.Markdown(append(r.tables(), r.targets())...)
	for _, want := range []string{
		"| JetStream, fsync | 1,024 (128 to 9,216) | 1.0 | 3.00 (3.00 to 3.00) |",
		"| single | Runnel, 3 nodes | throughput / JetStream, fsync | ≥ 1.50 | 3.00 (3.00 to 3.00) | yes |",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

// memory is a topic that keeps records, and may lose some.
type memory struct {
	mu    sync.Mutex
	kept  harness.Tally
	loses bool
}

func (m *memory) Writer(context.Context, int) (harness.Writer, error) { return m, nil }

func (m *memory) readAll(context.Context) (harness.Tally, error) { return m.kept, nil }

func (m *memory) drop(context.Context) error { return nil }

func (m *memory) Flush(context.Context) error { return nil }

func (m *memory) Put(_ context.Context, records []client.Record) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.loses {
		records = records[1:]
	}
	for _, r := range records {
		m.kept.Count(r.Data)
	}
	return nil
}

func TestUpperBounds(t *testing.T) {
	r := results{Samples: []sample{
		{Load: "batch", System: runnelThree, Round: 1, Bytes: 100, Written: 330, Seconds: 1},
		{Load: "large", System: runnelThree, Round: 1, Bytes: 100, Seconds: 1, P99: 0.2},
		{Load: "large", System: jetSyncing, Round: 1, Bytes: 100, Seconds: 1, P99: 0.1},
	}}
	want := [][]string{
		{"batch", runnelThree, "disk bytes per byte put, per replica", "≤ 1.25", "1.10 (1.10 to 1.10)", "yes"},
		{"large", runnelThree, "throughput / JetStream, fsync", "≥ 1.50", "1.00 (1.00 to 1.00)", "no"},
		{"large", runnelThree, "p99 latency / JetStream, fsync", "≤ 1.00", "2.00 (2.00 to 2.00)", "no"},
	}
	if got := r.targets().Rows; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplayFillsPartitionsEvenlyAndNoticesLoss(t *testing.T) {
	for _, loses := range []bool{false, true} {
		first := &memory{}
		both := partitioned{first, &memory{loses: loses}}
		put, err := load{callers: 4, batch: 10, size: 100}.fill(t.Context(), both, 19_000)
		if err != nil || put.Bytes != 20_000 || first.kept.Bytes != 10_000 {
			t.Fatalf("put %+v, of which the first partition has %+v: %v", put, first.kept, err)
		}
		if _, err := readBack(t.Context(), both, put); (err != nil) != loses {
			t.Errorf("lost %v: %v", loses, err)
		}
	}
}

func TestFlagsOverrideQuick(t *testing.T) {
	o, err := parseOptions([]string{"-rounds", "1", "-quick", "-only", "single"})
	if chosen := o.choose(); err != nil || o.rounds != 1 || len(chosen) != 3 {
		t.Errorf("%+v selects %d systems: %v", o, len(chosen), err)
	}
}

// channelQueue is a work queue in memory. It can deliver the wrong record.
type channelQueue struct {
	memory
	records chan []byte
	repeats bool
}

func (q *channelQueue) Writer(context.Context, int) (harness.Writer, error) { return q, nil }

func (q *channelQueue) receiver() (receiver, error) { return q, nil }

func (q *channelQueue) unacknowledged(context.Context) (uint64, error) {
	return uint64(len(q.records)), nil
}

func (q *channelQueue) Put(_ context.Context, records []client.Record) error {
	if time.Sleep(time.Millisecond); q.repeats {
		records = append([]client.Record{records[1]}, records[1:]...)
	}
	for _, r := range records {
		q.records <- r.Data
	}
	return nil
}

func (q *channelQueue) receive(_ context.Context, _ int, take func([]byte)) error {
	take(<-q.records)
	return nil
}

func (q *channelQueue) acknowledge(ctx context.Context) error {
	return retry.Wait(ctx, time.Millisecond)
}

func TestQueueLoadsNoticeAWrongRecord(t *testing.T) {
	for _, repeats := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			q := &channelQueue{records: make(chan []byte, 10_000), repeats: repeats}
			run, _ := newQueueRun(load{callers: 2, batch: 5, size: 16, receivers: 3, receiveBatch: 4}, q)
			for _, prepare := range []func(context.Context, *rounds) (func() (harness.Outcome, error), error){run.prepareBacklog, run.prepareHalfLoad} {
				measure, err := prepare(t.Context(), &rounds{warm: 50 * time.Millisecond, length: 100 * time.Millisecond, fill: 100_000})
				if err == nil {
					_, err = measure()
				}
				if (err != nil) != repeats || len(q.records) > 0 {
					t.Errorf("repeats %v: error %v, and %d records are left", repeats, err, len(q.records))
				}
			}
		})
	}
}
