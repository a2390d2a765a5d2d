package client_test

import (
	"bytes"
	"context"
	"errors"
	"math"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// More tests of the worker are in service/queuesvc/internal/rpc.

func TestGoexitIsAFailure(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(3)
		w := f.work(f.c, func(_ context.Context, r queue.Record) error {
			if r.Receives == 1 {
				runtime.Goexit()
			}
			return nil
		}, queue.WithConcurrency(1), queue.WithBackoff(0, 0))
		if s, errs := f.stats(), w.recordErrors(); s.Acknowledged != 3 || len(errs) != 3 || !strings.Contains(errs[0].Error(), "Goexit") {
			t.Errorf("got %+v and the errors %v", s, errs)
		}
		f.must(w.stop())
	})
}

func TestPanicWhileStoppingIsReported(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(1)
		w := f.work(f.c, func(ctx context.Context, _ queue.Record) error {
			<-ctx.Done()
			panic("bug")
		})
		time.Sleep(time.Second)
		f.must(w.stop())
		if errs := w.recordErrors(); len(errs) != 1 || !strings.Contains(errs[0].Error(), "panicked: bug") {
			t.Errorf("got %v", errs)
		}
	})
}

func TestWorkerEndsIfItsQueueIsRecreated(t *testing.T) {
	// The first two workers do not see the name vanish, and the third one has no call in progress then.
	for name, tc := range map[string]struct{ busy, disconnected bool }{
		"idle and disconnected": {false, true}, "busy and disconnected": {true, true}, "busy": {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			queueSimulate(t, func(t *testing.T, f *fixture) {
				c, link := f.linkedClient()
				var handledNew atomic.Bool
				w := f.work(c, func(_ context.Context, r queue.Record) error {
					if string(r.Data) == "new" {
						handledNew.Store(true)
					}
					time.Sleep(5 * time.Second)
					return nil
				}, queue.WithConcurrency(1))
				if tc.busy {
					f.put(1)
				}
				time.Sleep(time.Second)
				heal := func() {}
				if tc.disconnected {
					heal = link.cut()
					f.node.Stop()
					f.node.Restart()
				}
				f.recreate()
				f.putData([]byte("new"))
				heal()
				select {
				case <-w.done:
					f.wantCode(w.err, stream.CodeNotFound)
				case <-time.After(30 * time.Second):
					t.Error("the worker still runs")
				}
				if s := f.stats(); handledNew.Load() || s.Received != 0 || s.Acknowledged != 0 {
					t.Errorf("the worker used the new queue: %+v", s)
				}
			})
		})
	}
}

func TestIdleWorkerOutlivesItsOnlyAddress(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		f := newFixture(t, nodes[1])
		var calls atomic.Int64
		w := f.work(nodes[0].Client(t), counting(&calls))
		time.Sleep(2 * time.Second)
		nodes[0].Stop()
		time.Sleep(5 * time.Second)
		f.put(3)
		time.Sleep(5 * time.Second)
		if s := f.stats(); calls.Load() != 3 || s.Acknowledged != 3 {
			t.Errorf("%d calls for 3 records; the queue has %+v", calls.Load(), s)
		}
		f.must(w.stop())
	})
}

func TestWorkerEndsWhenItsClientIsClosed(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		c := f.node.Client(t)
		w := f.work(c, counting(new(atomic.Int64)))
		time.Sleep(time.Second)
		f.must(c.Close())
		if <-w.done; !errors.Is(w.err, client.ErrClosed) {
			t.Errorf("got %v", w.err)
		}
	})
}

// settleCounter counts a client's calls of SettleQueueRecords, and makes each take a second.
type settleCounter struct{ atomic.Int64 }

func (s *settleCounter) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	if c.Method == "SettleQueueRecords" {
		s.Add(1)
		time.Sleep(time.Second)
	}
	return ctx, nil
}

func TestWorkerAcknowledgesInBatchesBeforeItReturns(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(50)
		var settles settleCounter
		var calls atomic.Int64
		w := f.work(f.node.Client(t, client.WithHooks(&settles)), counting(&calls))
		time.Sleep(500 * time.Millisecond)
		f.must(w.stop())
		if s, err := f.q.Stats(f.ctx); err != nil || s.Acknowledged != 50 || settles.Load() > 2 {
			t.Errorf("got %+v and %v after %d calls", s, err, settles.Load())
		}
	})
}

func TestWorkerTakesOnlyWhatItsHandlersCanStart(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(20)
		started := make(chan context.Context, 20)
		w := f.work(f.c, untilCanceled(started))
		if s := f.stats(); len(started) != 16 || s.InFlight != 16 {
			t.Fatalf("%d handlers run; the queue has %+v", len(started), s)
		}
		if deadline, _ := (<-started).Deadline(); time.Until(deadline).Round(time.Minute) != 15*time.Minute {
			t.Errorf("a handler has %v left", time.Until(deadline))
		}
		began := time.Now()
		if f.must(w.stop()); time.Since(began).Round(time.Second) != 10*time.Second {
			t.Errorf("the grace period was %v", time.Since(began))
		}
	})
}

func TestErrorsAreReportedOneAtATime(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		f.put(16)
		var reporting, reports atomic.Int64
		f.work(f.c, func(context.Context, queue.Record) error { return errors.New("failed") },
			queue.WithBackoff(time.Hour, time.Hour), queue.WithErrors(func(error) {
				if reports.Add(1); reporting.Add(1) > 1 {
					t.Error("two errors are reported at once")
				}
				runtime.Gosched()
				reporting.Add(-1)
			}))
		if f.stats(); reports.Load() != 16 {
			t.Errorf("%d reports for 16 failures", reports.Load())
		}
	})
}

func TestPackedRecordsComeAsStored(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		stored := packing.Join([]client.Record{{PartitionKey: "a"}, {PartitionKey: "b"}})
		f.putData(stored)
		r := f.receive(f.q, 1)[0]
		if f.must(f.q.Release(f.ctx, r.Handle)); !bytes.Equal(r.Data, stored) {
			t.Errorf("Receive returned %q", r.Data)
		}
		got := make(chan []byte, 2)
		f.work(f.c, func(_ context.Context, r queue.Record) error {
			got <- r.Data
			return nil
		}, queue.WithPacked())
		if f.stats(); len(got) != 1 || !bytes.Equal(<-got, stored) {
			t.Error("the handler did not get the stored record")
		}
	})
}

func TestExtremeOptionsWork(t *testing.T) {
	queueSimulate(t, func(t *testing.T, f *fixture) {
		for i, opts := range [][]queue.Option{
			{queue.WithConcurrency(1), queue.WithPrefetch(0), queue.WithVisibility(time.Second), queue.WithTimeout(0), queue.WithGrace(0), queue.WithBackoff(0, 0)},
			{queue.WithConcurrency(10_000), queue.WithPrefetch(10_000), queue.WithVisibility(12 * time.Hour), queue.WithBackoff(12*time.Hour, 12*time.Hour)},
			{queue.WithTimeout(math.MaxInt64), queue.WithGrace(math.MaxInt64), queue.WithVisibility(1001 * time.Millisecond)},
			{queue.WithTimeout(time.Millisecond), queue.WithVisibility(time.Second)},
		} {
			w := f.work(f.c, counting(new(atomic.Int64)), opts...)
			time.Sleep(time.Second)
			f.put(1)
			if s := f.stats(); s.Acknowledged != uint64(i+1) {
				t.Errorf("with the options %d, the queue has %+v", i, s)
			}
			f.must(w.stop())
		}
	})
}
