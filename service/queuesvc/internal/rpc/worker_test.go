package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/stream"
)

// The Go client's worker is tested here, where it can run against the real service in simulated time.

// sleeper is a handler that takes d, whatever its context says.
func sleeper(d time.Duration, calls *atomic.Int64) queue.Handler {
	return func(context.Context, queue.Record) error {
		calls.Add(1)
		time.Sleep(d)
		return nil
	}
}

func TestWorkerKeepsSlowAndPrefetchedRecordsHidden(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(6)
		var calls atomic.Int64
		f.work(sleeper(5*time.Second, &calls), queue.WithConcurrency(2), queue.WithPrefetch(1), queue.WithVisibility(time.Second))
		time.Sleep(3 * time.Second)
		if f.expect(3, 0, 0); calls.Load() != 2 {
			t.Errorf("%d handlers run, want 2", calls.Load())
		}
		time.Sleep(12 * time.Second)
		if f.expect(0, 0, 6); calls.Load() != 6 {
			t.Errorf("%d calls for 6 records", calls.Load())
		}
	})
}

func TestWorkerBacksOffUntilARecordIsDead(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.Must(errorOf(f.q.Update(f.ctx, queue.Settings{MaxReceives: new(3)})))
		f.put(1)
		var times []time.Time
		var errs []error
		failed := errors.New("failed")
		stop := f.work(func(_ context.Context, r queue.Record) error {
			if times = append(times, time.Now()); r.Receives == 2 {
				panic("bug")
			}
			return failed
		}, queue.WithConcurrency(1), queue.WithBackoff(4*time.Second, 8*time.Second), queue.WithErrors(func(err error) { errs = append(errs, err) }))
		time.Sleep(25 * time.Second)
		f.Must(stop())
		f.expect(0, 1, 0)
		if len(errs) != 3 || !errors.Is(errs[0], failed) || !strings.Contains(errs[1].Error(), "panicked: bug") {
			t.Fatalf("got %v", errs)
		}
		if times[1].Sub(times[0]) < 2*time.Second || times[2].Sub(times[1]) < 4*time.Second {
			t.Errorf("attempts at %v", times)
		}
	})
}

func TestWorkerStopsGracefully(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(5)
		var calls atomic.Int64
		stop := f.work(func(ctx context.Context, _ queue.Record) error {
			if calls.Add(1) == 1 {
				time.Sleep(5 * time.Second) // within the grace period
			} else {
				<-ctx.Done()
			}
			return ctx.Err()
		}, queue.WithConcurrency(2), queue.WithPrefetch(10))
		f.expect(5, 0, 0)
		go func() { _ = stop() }()
		f.expect(2, 0, 0)
		time.Sleep(10 * time.Second)
		f.Must(stop())
		f.expect(0, 0, 1)
		for _, r := range f.receive(4) {
			if r.Receives != 1 {
				t.Errorf("a released record has %d receives", r.Receives)
			}
		}
	})
}

func TestStuckHandlerGivesUpItsRecords(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(2)
		stop := f.work(func(ctx context.Context, _ queue.Record) error {
			if time.Sleep(10 * time.Second); !errors.Is(ctx.Err(), context.DeadlineExceeded) {
				t.Errorf("the handler's context has %v", ctx.Err())
			}
			return nil
		}, queue.WithConcurrency(1), queue.WithPrefetch(1), queue.WithVisibility(time.Second), queue.WithTimeout(3*time.Second))
		f.expect(2, 0, 0)
		time.Sleep(4 * time.Second)
		f.expect(0, 0, 0)
		f.Must(stop())
	})
}

func TestWorkerCancelsTheHandlerOfALostRecord(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(1)
		handle, cause := make(chan string, 1), make(chan error, 1)
		f.work(func(ctx context.Context, r queue.Record) error {
			handle <- r.Handle
			<-ctx.Done()
			cause <- context.Cause(ctx)
			return ctx.Err()
		}, queue.WithConcurrency(1))
		f.Must(f.q.SetVisibility(f.ctx, 0, <-handle))
		f.receive(1)
		if err := <-cause; err != queue.ErrLost {
			t.Errorf("got %v", err)
		}
		f.expect(1, 0, 0)
	})
}

func TestWorkerKeepsItsResultsThroughAnOutage(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.put(30)
		var calls atomic.Int64
		f.work(sleeper(2*time.Second, &calls), queue.WithVisibility(time.Hour))
		f.expect(16, 0, 0)
		f.server.Stop()
		time.Sleep(8 * time.Second)
		f.serve()
		time.Sleep(20 * time.Second)
		if f.expect(0, 0, 30); calls.Load() != 30 {
			t.Errorf("%d calls for 30 records", calls.Load())
		}
	})
}

func TestWorkerReportsResultsThatItCannotStore(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		const n = 3100 // more results than a running worker buffers
		f.put(n)
		gate := make(chan struct{})
		stop := f.work(func(context.Context, queue.Record) error {
			select {
			case <-gate:
			case <-f.ctx.Done():
			}
			return nil
		}, queue.WithPrefetch(n))
		f.expect(n, 0, 0)
		f.server.Stop()
		close(gate)
		time.Sleep(5 * time.Second)
		if err := stop(); err == nil || !strings.Contains(err.Error(), "results of 3100 records") {
			t.Errorf("got %v", err)
		}
	})
}

func TestWorkerUnpacksRecords(t *testing.T) {
	// The shared zstd coders create channels on first use, which must not belong to a synctest bubble.
	compressed := packing.Compress(make([]byte, 5000))
	if _, err := packing.Decompress(compressed); err != nil {
		t.Fatal(err)
	}
	simulate(t, func(t *testing.T, f *fixture) {
		data := packing.Join([]client.Record{{PartitionKey: "a", Data: []byte("x")}, {PartitionKey: "b", Data: compressed}})
		f.Must(errorOf(f.Broker.Put(f.ctx, "s", []broker.PutRecord{{PartitionKey: "a", Data: data}})))
		var got []string
		stop := f.work(func(_ context.Context, r queue.Record) error {
			if got = append(got, fmt.Sprint(r.Place, r.PartitionKey, len(r.Data))); len(got) == 2 {
				return errors.New("failed")
			}
			return nil
		}, queue.WithConcurrency(1), queue.WithBackoff(0, 0))
		f.expect(0, 0, 1)
		if f.Must(stop()); !slices.Equal(got, []string{"0a1", "1b5000", "0a1", "1b5000"}) {
			t.Errorf("got %q", got)
		}
	})
}

func TestWorkerEndsOnPermanentErrors(t *testing.T) {
	simulate(t, func(_ *testing.T, f *fixture) {
		handler := sleeper(0, new(atomic.Int64))
		for _, bad := range []queue.Option{
			queue.WithConcurrency(0), queue.WithPrefetch(-1), queue.WithVisibility(0), queue.WithBackoff(2, 1), queue.WithGrace(-1), queue.WithErrors(nil),
		} {
			f.wantCode(f.q.Work(f.ctx, handler, bad), stream.CodeValidation)
		}
		stop := f.work(handler)
		time.Sleep(time.Second)
		f.Must(f.q.Delete(f.ctx))
		time.Sleep(queue.MaxWait)
		f.wantCode(stop(), stream.CodeNotFound)
	})
}
