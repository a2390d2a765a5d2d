package client_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// untilCanceled is a handler that sends its context and waits for it to end.
func untilCanceled(started chan<- context.Context) queue.Handler {
	return func(ctx context.Context, _ queue.Record) error {
		started <- ctx
		<-ctx.Done()
		return ctx.Err()
	}
}

func counting(calls *atomic.Int64) queue.Handler {
	return func(context.Context, queue.Record) error {
		calls.Add(1)
		return nil
	}
}

func TestHandlerEndsBeforeAnotherWorkerGetsItsRecord(t *testing.T) {
	for name, stopping := range map[string]bool{"running": false, "within a long grace period": true} {
		t.Run(name, func(t *testing.T) {
			queueSimulate(t, func(t *testing.T, f *fixture) {
				c, link := f.linkedClient()
				f.put(2)
				started := make(chan context.Context, 3)
				w := f.work(c, untilCanceled(started),
					queue.WithConcurrency(1), queue.WithPrefetch(1), queue.WithVisibility(3*time.Second), queue.WithGrace(time.Minute))
				handling := <-started
				if stopping {
					w.cancel()
				}
				if time.Sleep(10 * time.Second); handling.Err() != nil {
					t.Fatalf("the handler was canceled with %v although the cluster was reachable", context.Cause(handling))
				}
				heal := link.cut()
				if f.receive(f.q, 2); context.Cause(handling) != queue.ErrLost {
					t.Errorf("another worker has the record, and the first handler's context has the cause %v", context.Cause(handling))
				}
				heal()
				if s := f.stats(); len(started) > 0 || s.InFlight != 2 {
					t.Errorf("the worker started %d records that it had lost; the queue has %+v", len(started), s)
				}
				if errs := w.recordErrors(); len(errs) == 0 || !errors.Is(errs[0], queue.ErrLost) {
					t.Errorf("the worker reported %v", errs)
				}
			})
		})
	}
}

func TestRecordThatArrivesAfterItsTimeoutIsNotHandled(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		c, link := f.linkedClient()
		var calls atomic.Int64
		f.work(c, counting(&calls), queue.WithConcurrency(1), queue.WithVisibility(3*time.Second))
		time.Sleep(time.Second)
		heal := link.cut()
		f.put(1)
		if r := f.receive(f.q, 1)[0]; r.Receives != 2 {
			t.Fatalf("the first delivery did not go to the partitioned worker: %+v", r)
		}
		heal()
		if f.stats(); calls.Load() != 0 {
			t.Error("the worker handled a record that another one holds")
		}
		f.put(1)
		if s := f.stats(); calls.Load() != 1 || s.Acknowledged != 1 {
			t.Errorf("after the partition, %d calls and %+v", calls.Load(), s)
		}
	})
}

func TestDelayedRecordHasOnlyTheRestOfItsTimeout(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		c, link := f.linkedClient()
		started := make(chan context.Context, 1)
		f.work(c, untilCanceled(started), queue.WithConcurrency(1), queue.WithVisibility(12*time.Second))
		time.Sleep(100 * time.Millisecond)
		heal := link.cut()
		f.put(1)
		time.Sleep(3 * time.Second)
		heal()
		handling := <-started
		defer link.cut()()
		if f.receive(f.q, 1); handling.Err() == nil {
			t.Error("another worker has the record, and the first handler still runs")
		}
	})
}

func TestIdleWorkerStartsARecordAtOnce(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		started := make(chan context.Context, 1)
		f.work(f.c, untilCanceled(started), queue.WithVisibility(time.Second), queue.WithGrace(0))
		time.Sleep(5*time.Second + time.Millisecond)
		began := time.Now()
		f.put(1)
		handling := <-started
		if took := time.Since(began); took > 150*time.Millisecond {
			t.Errorf("the handler started after %v of simulated time", took)
		}
		if time.Sleep(5 * time.Second); handling.Err() != nil {
			t.Errorf("the handler was canceled with %v", context.Cause(handling))
		}
	})
}

func TestResultAfterALapseIsStillAcknowledged(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		c, link := f.linkedClient()
		f.put(1)
		started, finish := make(chan struct{}, 2), make(chan struct{})
		f.work(c, func(context.Context, queue.Record) error {
			started <- struct{}{}
			<-finish
			return nil
		}, queue.WithConcurrency(1), queue.WithVisibility(time.Second))
		<-started
		heal := link.cut()
		time.Sleep(3 * time.Second)
		heal()
		time.Sleep(time.Second)
		close(finish)
		if s := f.stats(); s.Acknowledged != 1 || s.Received != 1 {
			t.Errorf("got %+v", s)
		}
	})
}

func TestRaisingTheQueuesTimeoutKeepsARecordHidden(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.must(errorOf(f.q.Update(f.ctx, queue.Settings{Visibility: new(2 * time.Second)})))
		started := make(chan context.Context, 10)
		f.work(f.c, untilCanceled(started), queue.WithGrace(0))
		time.Sleep(time.Second)
		f.must(errorOf(f.q.Update(f.ctx, queue.Settings{Visibility: new(time.Hour)})))
		f.put(1)
		if time.Sleep(10 * time.Second); len(started) != 1 {
			t.Errorf("%d handlers work on one record", len(started))
		}
	})
}

func TestPrefetchedRecordIsReleasedAfterTheTimeout(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(2)
		var calls atomic.Int64
		f.work(f.c, func(context.Context, queue.Record) error {
			calls.Add(1)
			time.Sleep(10 * time.Second)
			return nil
		}, queue.WithConcurrency(1), queue.WithPrefetch(1), queue.WithTimeout(3*time.Second))
		time.Sleep(time.Second)
		began := time.Now()
		if r := f.receive(f.q, 1)[0]; r.Receives != 1 || time.Since(began) > 3*time.Second {
			t.Errorf("the prefetched record returned after %v with %d receives", time.Since(began), r.Receives)
		}
		if time.Sleep(10 * time.Second); calls.Load() != 1 {
			t.Error("the worker handled a record that another one holds")
		}
	})
}

func TestHandlerOfAnExpiredRecordIsCanceled(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		node := clienttest.Start(t)
		f := &fixture{t: t, ctx: t.Context(), c: node.Client()}
		f.create()
		f.put(1)
		started := make(chan context.Context, 2)
		w := f.work(f.c, untilCanceled(started), queue.WithConcurrency(1))
		handling := <-started
		node.Advance(25 * time.Hour)
		time.Sleep(40 * time.Second)
		errs := w.recordErrors()
		if context.Cause(handling) != queue.ErrLost || len(errs) != 1 || stream.CodeOf(errs[0]) != stream.CodeNotFound {
			t.Errorf("the handler's context has the cause %v, and the worker reported %v", context.Cause(handling), errs)
		}
		if s := f.stats(); s.Expired != 1 || s.InFlight != 0 {
			t.Errorf("got %+v", s)
		}
	})
}

// The client would wait 10 s for the lost call, which is longer than the record stays hidden.
func TestLostExtensionIsRepeatedInTime(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		var calls atomic.Int32
		c := f.node.Client(t, client.WithDialOptions(grpc.WithChainUnaryInterceptor(
			func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if strings.HasSuffix(method, "/SettleQueueRecords") {
					switch calls.Add(1) {
					case 1: // a slow acknowledgment must not make the worker more patient
						time.Sleep(2 * time.Second)
					case 2:
						<-ctx.Done()
					}
				}
				return call(ctx, method, req, resp, cc, opts...)
			})))
		f.put(1)
		ctx, stop := context.WithCancel(f.ctx)
		defer stop()
		f.must(queue.New(c, "q").Work(ctx, func(ctx context.Context, _ queue.Record) error {
			if calls.Load() == 0 {
				time.AfterFunc(time.Second, func() { f.put(1) })
				return nil
			}
			defer stop()
			if time.Sleep(20 * time.Second); ctx.Err() != nil || calls.Load() < 3 {
				t.Errorf("the handler's context ended with %v", context.Cause(ctx))
			}
			return nil
		}, queue.WithVisibility(6*time.Second), queue.WithErrors(func(error) {})))
	})
}

// Most calls take longer than the worker waits for a silent node. The first one therefore costs a delivery,
// but the worker must then stop canceling them.
func TestWorkerAdaptsToSlowExtensions(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		var calls atomic.Int32
		c := f.node.Client(t, client.WithDialOptions(grpc.WithChainUnaryInterceptor(
			func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if strings.HasSuffix(method, "/SettleQueueRecords") && calls.Add(1)%5 != 0 {
					select {
					case <-time.After(1100 * time.Millisecond):
					case <-ctx.Done():
					}
				}
				return call(ctx, method, req, resp, cc, opts...)
			})))
		f.put(1)
		ctx, stop := context.WithCancel(f.ctx)
		defer stop()
		f.must(queue.New(c, "q").Work(ctx, func(ctx context.Context, r queue.Record) error {
			select {
			case <-time.After(20 * time.Second):
			case <-ctx.Done():
				if r.Receives == 1 {
					return ctx.Err()
				}
				t.Errorf("delivery %d ended with %v", r.Receives, context.Cause(ctx))
			}
			stop()
			return nil
		}, queue.WithVisibility(3*time.Second), queue.WithErrors(func(error) {})))
	})
}
