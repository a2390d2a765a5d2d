package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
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
	got := ratiosOf(samplesOf(r.Samples, "single", runnelThree), samplesOf(r.Samples, "single", jetStreams))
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
		"| single | JetStream, 3 nodes | ≥ 1.50 | 1.50 | 3.00 (3.00 to 3.00) | yes |",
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
