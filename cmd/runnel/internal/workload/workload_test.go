package workload

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/internal/recordgen"
	"github.com/runnel-io/runnel/stream"
)

func parse(t testing.TB, text string, kind recordgen.Kind) *recordgen.Template {
	t.Helper()
	template, err := recordgen.Parse(text, kind, 1000)
	if err != nil {
		t.Fatal(err)
	}
	return template
}

func uniformKeys(t testing.TB) load.Keys {
	t.Helper()
	keys, err := load.ParseKeys("uniform")
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

// Counters, UUIDs and times must differ in all records: across batches, callers and sources.
func TestValuesNeverRepeat(t *testing.T) {
	const sources, callers, batches, size = 2, 4, 10, 50
	w := &Workload{Template: parse(t, "{{counter}} {{uuid}} {{time}} {{key}}", recordgen.Text), KeyTemplate: parse(t, "k{{counter}}", recordgen.Key)}
	var mu sync.Mutex
	seen := map[string]bool{}
	var all sync.WaitGroup
	for s := range sources {
		source := w.Source(callers, size)
		for caller := range callers {
			all.Go(func() {
				for n := range batches {
					b := source.Next(caller, time.Unix(int64((s*callers+caller)*batches+n), 0))
					if b.Encoded != nil || b.Bytes != load.NewBatch(b.Records).Bytes {
						t.Errorf("a batch of %d bytes has the encoding %v", b.Bytes, b.Encoded)
					}
					b.Encoded = "of these records"
					mu.Lock()
					for _, r := range b.Records {
						values := strings.Fields(string(r.Data))
						for _, v := range values {
							seen[v] = true
						}
						if r.PartitionKey != "k"+values[0] || r.PartitionKey != values[3] {
							t.Errorf("key %s has the payload %s", r.PartitionKey, r.Data)
						}
					}
					mu.Unlock()
				}
			})
		}
	}
	all.Wait()
	if records := sources * callers * batches * size; len(seen) != 4*records || !seen["1"] || !seen[fmt.Sprint(records)] {
		t.Errorf("%d records have %d different values", records, len(seen))
	}
}

func TestSamplesAreUsedInTurn(t *testing.T) {
	w := &Workload{Samples: []stream.Record{{PartitionKey: "a", Data: []byte("1")}, {PartitionKey: "b", Data: []byte("2")}, {PartitionKey: "c", Data: []byte("3333")}}}
	source, got := w.Source(2, 2), ""
	for _, caller := range []int{0, 1, 0} {
		for _, r := range source.Next(caller, time.Now()).Records {
			got += r.PartitionKey + string(r.Data)
		}
	}
	if sizes := w.PayloadSizes(); got != "a1b2c3333a1b2c3333" || sizes.Mean() != 2 || sizes.Max() != 4 {
		t.Errorf("got %s, with a mean size of %v and at most %d", got, sizes.Mean(), sizes.Max())
	}
}

func TestConstant(t *testing.T) {
	a, b, keys := stream.Record{Data: []byte("a")}, stream.Record{Data: []byte("b")}, uniformKeys(t)
	for i, c := range []struct {
		w    *Workload
		want bool
	}{
		{&Workload{Samples: []stream.Record{a, a}}, true},
		{&Workload{Samples: []stream.Record{a, a, b}}, false},
		{&Workload{Keys: keys, Template: parse(t, "{{int 1 1}}", recordgen.Text)}, true},
		{&Workload{Keys: keys, Template: parse(t, "{{counter}}", recordgen.Text)}, false},
		{&Workload{Keys: keys, Sizes: load.Fixed(13)}, false},
	} {
		if got := c.w.Constant(); got != c.want || c.w.generated.Load() != 0 {
			t.Errorf("workload %d: %v, and the counter is at %d", i, got, c.w.generated.Load())
		}
	}
}

func BenchmarkSource(b *testing.B) {
	const size = 500
	source, now := (&Workload{Template: recordgen.Events(), Keys: uniformKeys(b)}).Source(1, size), time.Now()
	for b.Loop() {
		source.Next(0, now)
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*size), "ns/record")
}
