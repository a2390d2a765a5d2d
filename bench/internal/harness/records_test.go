package harness

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

func joined(src *Source, batches, count int) (all []byte) {
	for range batches {
		for _, r := range src.Take(count) {
			all = append(all, r.Data...)
		}
	}
	return all
}

func TestRandomDataDoesNotCompress(t *testing.T) {
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	const batches, count, size, numberBytes = 1000, 7, 1021, 8
	if packed := encoder.EncodeAll(joined(Random(size), batches, count), nil); len(packed) < batches*count*(size-numberBytes) {
		t.Errorf("compressed to %d bytes", len(packed))
	}
}

// The published comparison depends on this ratio.
func TestEventsCompressModerately(t *testing.T) {
	for _, count := range []int{60, 500, 2000} {
		plain := joined(Events(), 1, count)
		ratio := float64(len(plain)) / float64(len(snappy.Encode(nil, plain)))
		t.Logf("%d events of %d bytes: %.2f times smaller with Snappy", count, len(plain)/count, ratio)
		if ratio < 3 || ratio > 5 {
			t.Errorf("Snappy makes %d events %.2f times smaller", count, ratio)
		}
	}
}

func TestDenseEventsCompressToAboutHalf(t *testing.T) {
	const count = 500
	plain := joined(DenseEvents(), 1, count)
	share := float64(len(snappy.Encode(nil, plain))) / float64(len(plain))
	t.Logf("events of %d bytes shrink to %.2f with Snappy", len(plain)/count, share)
	if share < 0.47 || share > 0.58 {
		t.Errorf("Snappy shrinks the events to %.2f", share)
	}
	now := time.Now().Truncate(time.Microsecond)
	for _, r := range DenseEvents().Take(count) {
		if stamp(r.Data, now); !json.Valid(r.Data) || Age(r.Data, now) != 0 {
			t.Fatalf("invalid JSON or a wrong stamp: %s", r.Data)
		}
	}
}

func TestEventsStayDistinctWhenThePoolRepeats(t *testing.T) {
	src := Events()
	first := src.Take(1)[0].Data
	src.next.Store(pooledEvents)
	again := src.Take(1)[0].Data
	var sums [2]Tally
	sums[0].Count(first)
	sums[1].Count(again)
	if !bytes.Equal(first[eventStamp:], again[eventStamp:]) || sums[0].Check(sums[1]) == nil {
		t.Errorf("want the same event with two IDs, got\n%s\n%s", first, again)
	}
}

func TestStampedEventsAreJSONAndKeepTheirNumbers(t *testing.T) {
	due := time.UnixMicro(1<<50 - 5) // The stamp wraps around before the records arrive.
	for _, r := range Events().Take(100) {
		var before, after Tally
		before.Count(r.Data)
		stamp(r.Data, due)
		after.Count(r.Data)
		var event struct{ ID string }
		if err := json.Unmarshal(r.Data, &event); err != nil || len(event.ID) != 36 || before != after {
			t.Fatalf("%s: %v", r.Data, err)
		}
		if age := Age(r.Data, due.Add(time.Minute)); age != time.Minute {
			t.Fatalf("the age is %v, want a minute", age)
		}
	}
}

func BenchmarkSources(b *testing.B) {
	for name, src := range map[string]*Source{"random": Random(1024), "events": Events()} {
		b.Run(name, func(b *testing.B) {
			const batch = 500
			for b.Loop() {
				src.Take(batch)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*batch), "ns/record")
		})
	}
}
