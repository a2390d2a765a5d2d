package dispatch

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

func TestLongPolls(t *testing.T) {
	simulate(t, 8, func(t *testing.T, f *fixture) {
		poll := func(event func(), want int, after time.Duration) []Record {
			t.Helper()
			began := time.Now()
			time.AfterFunc(time.Second/2, event)
			records := f.receive(ReceiveRequest{Limit: 10, Wait: time.Second})
			if synctest.Wait(); len(records) != want || time.Since(began).Truncate(5*time.Millisecond) != after {
				t.Fatalf("%d records after %v, want %d after %v", len(records), time.Since(began), want, after)
			}
			return records
		}
		f.drain(false)
		poll(func() {}, 0, time.Second)
		records := poll(func() { f.put(1) }, 1, time.Second/2)
		records = poll(func() {
			f.succeed(f.m.ChangeVisibility(t.Context(), f.q, false, []VisibilityChange{{Handle: records[0].Handle}}))
		}, 1, time.Second/2)
		poll(func() { close(f.stopping) }, 0, time.Second/2)
		f.ack(false, records) // still works while the node drains
	})
}

// Receives are canceled at arbitrary points, including during their commit.
func TestCanceledReceivesStrandNothing(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		data := f.put(50)
		all := f.receive(ReceiveRequest{Limit: 1})
		for range 40 {
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				f.rows()
				cancel()
			}()
			records, _ := f.m.Receive(ctx, f.q, ReceiveRequest{Limit: 1})
			all = append(all, records...)
			synctest.Wait()
		}
		for _, r := range f.wantData(append(all, f.drain(false)...), data...) {
			if r.Receives != 1 {
				t.Errorf("record %s has %d receives", r.Data, r.Receives)
			}
		}
	})
}

func TestFailingRecordsStarveNoOthers(t *testing.T) {
	simulate(t, 2, func(t *testing.T, f *fixture) {
		f.define(Queue{ID: 1})
		data, counts := f.put(10), map[string]int{}
		for range 100 {
			counts[string(f.receive(ReceiveRequest{Limit: 1, Visibility: new(time.Duration)})[0].Data)]++
			synctest.Wait()
		}
		for _, d := range data {
			if counts[d] < 3 {
				t.Fatalf("deliveries by record: %v", counts)
			}
		}
	})
}

func TestLargeRecordsWithLittleMemory(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		f.m.budget.Limit = 1
		for range 3 {
			f.Put("s", strings.Repeat("x", 300<<10))
		}
		for i := range 8 { // two queues compete for the memory, and both get to redeliver
			f.define(Queue{ID: uint64(1 + i%2)})
			if n := len(f.receive(ReceiveRequest{Limit: 10, MaxBytes: 100, Wait: MaxWait})); n != 1 {
				t.Fatalf("receive %d returned %d records", i, n)
			}
		}
	})
}

func TestInFlightLimit(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		f.define(Queue{ID: 1, MaxReceives: 1})
		f.put(ledger.Dead.MaxInFlight() + 5)
		f.drain(false)
		f.skip(2 * timeout)
		req := ReceiveRequest{Dead: true, Limit: MaxBatch}
		var all []Record
		for len(all) < ledger.Dead.MaxInFlight() {
			all = append(all, f.receive(req)...)
		}
		if _, err := f.m.Receive(t.Context(), f.q, req); stream.CodeOf(err) != stream.CodeLimitExceeded {
			t.Fatalf("a receive beyond the limit returned %v", err)
		}
		if f.ack(true, all[:1]); len(f.receive(req)) != 1 {
			t.Error("one acknowledgement did not make room for exactly one record")
		}
	})
}

func TestBadInputChangesNothing(t *testing.T) {
	simulate(t, 1, func(t *testing.T, f *fixture) {
		f.put(2)
		foreign := f.drain(false)
		f.define(Queue{ID: 2})
		for _, req := range []ReceiveRequest{
			{}, {Limit: MaxBatch + 1}, {Limit: 1, MaxBytes: -1}, {Limit: 1, Wait: MaxWait + 1}, {Limit: 1, Visibility: new(MaxVisibility + 1)},
		} {
			if _, err := f.m.Receive(t.Context(), f.q, req); stream.CodeOf(err) != stream.CodeValidation {
				t.Errorf("%+v: %v", req, err)
			}
		}
		own := handles(f.drain(false))
		bad := []string{"", foreign[0].Handle, own[0] + "A", own[0][1:], own[0][:44] + "\n\n\n\n"}
		for i := range own[0] {
			changed := []byte(own[0])
			changed[i] ^= 3
			bad = append(bad, string(changed))
		}
		for _, handle := range bad {
			f.wantAck(false, []string{handle, own[1]}, ledger.Invalid, ledger.Done)
		}
		f.wantStats(Stats{InFlight: 1, Received: 2, Acknowledged: 1})
	})
}

func TestMetricsOfAQueueWithoutConsumers(t *testing.T) {
	simulate(t, 2, func(t *testing.T, f *fixture) {
		f.put(7)
		f.skip(time.Minute)
		registry := prometheus.NewPedanticRegistry()
		f.Must(registry.Register(f.m.Collector()))
		families, err := registry.Gather()
		f.Must(err)
		got := map[string]float64{}
		for _, family := range families {
			got[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
		}
		if got["runnel_queue_backlog_records"] != 7 || got["runnel_queue_backlog_age_seconds"] < 60 {
			t.Errorf("metrics: %v", got)
		}
	})
}
