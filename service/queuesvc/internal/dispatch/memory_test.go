package dispatch

import (
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// BenchmarkBacklogMemory compares the heap of a queue with a backlog of ten million records to that
// of one with a thousand, both with ten records in flight. Run it with -benchtime 1x.
func BenchmarkBacklogMemory(b *testing.B) {
	small, large := newFixture(b, 1), newFixture(b, 1)
	small.put(1000)
	for range 1000 {
		large.put(10_000)
	}
	var smalls, larges []float64
	for b.Loop() {
		for range 3 {
			smalls, larges = append(smalls, small.heapPerQueue()), append(larges, large.heapPerQueue())
		}
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	b.ReportMetric(median(smalls), "B/queue-of-1e3")
	b.ReportMetric(median(larges), "B/queue-of-1e7")
	b.ReportMetric(median(larges)/median(smalls), "ratio")
}

// heapPerQueue averages over many new queues, so that the store's own allocations matter little.
func (f *fixture) heapPerQueue() float64 {
	const queues = 100
	f.m.budget.Limit = 1 << 40 // the node's budget must not hide any growth
	before := liveHeap()
	for range queues {
		f.define(Queue{ID: f.q.ID + 1})
		if n := len(f.receive(ReceiveRequest{Limit: 10, Wait: MaxWait, Visibility: new(time.Hour)})); n != 10 {
			f.t.Fatalf("received %d records", n)
		}
	}
	return (liveHeap() - before) / queues
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

func TestStateFollowsUnfinishedRecords(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		f.put(10_000)
		f.receive(ReceiveRequest{Limit: 1})
		if synctest.Wait(); f.m.budget.Used() > 200<<10 {
			t.Errorf("one receive read %d bytes ahead", f.m.budget.Used())
		}
		f.ack(false, f.drain(false))
		if rows, spans := f.rows(), f.m.spans.Load(); rows != 3 || spans != 1 {
			t.Errorf("one stuck record keeps %d rows and %d spans", rows, spans)
		}
	})
}
