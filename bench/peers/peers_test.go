package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestSpread(t *testing.T) {
	for _, c := range []struct {
		values []float64
		want   spread
	}{
		{nil, spread{}},
		{[]float64{7}, spread{7, 7, 7}},
		{[]float64{5, 1, 3}, spread{3, 1, 5}},
		{[]float64{4, 1, 2, 9}, spread{3, 1, 9}},
	} {
		before := slices.Clone(c.values)
		if got := spreadOf(c.values); got != c.want || !slices.Equal(before, c.values) {
			t.Errorf("spread of %v is %v, not %v", before, got, c.want)
		}
	}
}

// A slow minute slows both systems of a round: the ratio must not see it.
func TestRatiosAreTakenRoundByRound(t *testing.T) {
	r := results{Samples: []sample{
		{Load: "single", System: runnelThree, Round: 1, Bytes: 3 << 20, Records: 3 << 10, Seconds: 1},
		{Load: "single", System: jetStreams, Round: 1, Bytes: 1 << 20, Records: 1 << 10, Seconds: 1},
		{Load: "single", System: runnelThree, Round: 2, Bytes: 3 << 20, Records: 3 << 10, Seconds: 8},
		{Load: "single", System: jetStreams, Round: 2, Bytes: 1 << 20, Records: 1 << 10, Seconds: 8},
		{Load: "single", System: jetStreams, Round: 3, Bytes: 9 << 20, Records: 9 << 10, Seconds: 1},
		{Load: "batch", System: jetStreams, Round: 1, Bytes: 1, Records: 1, Seconds: 1},
	}}
	got := ratiosOf(samplesOf(r.Samples, "single", runnelThree), samplesOf(r.Samples, "single", jetStreams), sample.rate)
	if want := (spread{3, 3, 3}); got != want {
		t.Errorf("ratios %v, not %v", got, want)
	}
	if next := r.nextRound("single"); next != 4 {
		t.Errorf("the next round is %d, not 4", next)
	}
	var out strings.Builder
	for _, table := range append(r.tables(), r.targets()) {
		if err := table.markdown(&out); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"| JetStream, 3 nodes | 1,024 (128 to 9,216) | 1.0 | 3.00 (3.00 to 3.00) |",
		"| single | throughput / JetStream, 3 nodes | ≥ 1.50 | 3.00 (3.00 to 3.00) | yes |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
}

// memory is a topic that keeps records, and may lose some.
type memory struct {
	mu    sync.Mutex
	kept  tally
	loses bool
}

func (m *memory) writer(context.Context, int) (writer, error) { return m, nil }

func (m *memory) readAll(context.Context) (tally, error) { return m.kept, nil }

func (m *memory) drop(context.Context) error { return nil }

func (m *memory) flush(context.Context) error { return nil }

func (m *memory) put(_ context.Context, records []record) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.loses {
		records = records[1:]
	}
	for _, r := range records {
		m.kept.count(r.data)
	}
	return nil
}

func TestWhatIsAcknowledgedIsCounted(t *testing.T) {
	for _, loses := range []bool{false, true} {
		l := load{callers: 4, batch: 10, size: 100}
		m := &memory{loses: loses}
		o, err := l.run(t.Context(), m, newSource(l.size), time.Millisecond)
		if err != nil || o.put.records == 0 || o.put.bytes != 100*o.put.records {
			t.Fatalf("%+v, %v", o, err)
		}
		read, _ := m.readAll(t.Context())
		if err := o.put.same(read); (err != nil) != loses {
			t.Errorf("lost %v: %v", loses, err)
		}
	}
}

// Asynchronous clients keep what they were given.
func TestRecordsAreNotOverwritten(t *testing.T) {
	src := newSource(16)
	first := src.take(3)
	data := string(first[2].data)
	again := src.take(3)
	if string(first[2].data) != data || first[2].number() != 2 || again[0].number() != 3 || again[0].key != "key-3" {
		t.Errorf("%v, %v", first, again)
	}
}

func TestUpperBounds(t *testing.T) {
	r := results{Samples: []sample{
		{Load: "batch", System: runnelThree, Round: 1, Bytes: 100, Written: 330, Seconds: 1},
		{Load: "large", System: runnelThree, Round: 1, Bytes: 100, Seconds: 1, P99: 0.2},
		{Load: "large", System: jetStreams, Round: 1, Bytes: 100, Seconds: 1, P99: 0.1},
	}}
	want := [][]string{
		{"batch", "disk bytes per byte put, per replica", "≤ 1.25", "1.10 (1.10 to 1.10)", "yes"},
		{"large", "throughput / JetStream, 3 nodes", "≥ 1.50", "1.00 (1.00 to 1.00)", "no"},
		{"large", "p99 latency / JetStream, 3 nodes", "≤ 1.00", "2.00 (2.00 to 2.00)", "no"},
	}
	if got := r.targets().rows; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplayFillsPartitionsEvenlyAndNoticesLoss(t *testing.T) {
	for _, loses := range []bool{false, true} {
		first := &memory{}
		both := partitioned{first, &memory{loses: loses}}
		put, err := load{callers: 4, batch: 10, size: 100}.fill(t.Context(), both, 19_000)
		if err != nil || put.bytes != 20_000 || first.kept.bytes != 10_000 {
			t.Fatalf("put %+v, of which the first partition has %+v: %v", put, first.kept, err)
		}
		if _, err := readBack(t.Context(), both, put); (err != nil) != loses {
			t.Errorf("lost %v: %v", loses, err)
		}
	}
}

func TestFlagsOverrideQuick(t *testing.T) {
	o, err := parseOptions([]string{"-rounds", "1", "-quick"})
	if chosen := choose(contenders("", "", atomically), o.loads, o.systems); err != nil || o.rounds != 1 || len(chosen) != 3 {
		t.Errorf("%+v selects %d systems: %v", o, len(chosen), err)
	}
}

// channelQueue is a work queue in memory. It can deliver the wrong record.
type channelQueue struct {
	memory
	records chan []byte
	repeats bool
}

func (q *channelQueue) writer(context.Context, int) (writer, error) { return q, nil }

func (q *channelQueue) receiver() (receiver, error) { return q, nil }

func (q *channelQueue) unacknowledged(context.Context) (uint64, error) {
	return uint64(len(q.records)), nil
}

func (q *channelQueue) put(_ context.Context, records []record) error {
	if time.Sleep(time.Millisecond); q.repeats {
		records = append([]record{records[1]}, records[1:]...)
	}
	for _, r := range records {
		q.records <- r.data
	}
	return nil
}

func (q *channelQueue) receive(_ context.Context, _ int, take func([]byte)) error {
	take(<-q.records)
	return nil
}

func (q *channelQueue) acknowledge(ctx context.Context) error { return pause(ctx, time.Millisecond) }

func TestQueueLoadsNoticeAWrongRecord(t *testing.T) {
	for _, repeats := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			q := &channelQueue{records: make(chan []byte, 10_000), repeats: repeats}
			run, _ := newQueueRun(load{callers: 2, batch: 5, size: 16, receivers: 3, receiveBatch: 4}, q)
			for _, prepare := range []func(context.Context, *rounds) (func() (outcome, error), error){run.prepareBacklog, run.prepareHalfLoad} {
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
