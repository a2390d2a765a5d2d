package queue

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// A Handler processes one record. If it returns nil, the record is acknowledged. If it returns an
// error, panics or calls runtime.Goexit, the record is delivered again after a backoff, or becomes a
// dead letter.
//
// ctx ends before the record's visibility timeout does, also if the worker cannot reach the cluster.
// A handler that obeys ctx therefore never runs beside another worker's handler of the same record.
type Handler func(ctx context.Context, r Record) error

// ErrLost means that a worker no longer holds a record: it could not extend the visibility timeout in
// time, or the record was delivered again or has expired. It is the cause with which the handler's
// context is canceled.
var ErrLost = errors.New("the worker no longer holds the record")

var errStopped = errors.New("the worker is stopping")

// RecordError reports that a record's handler failed, or that the worker lost the record.
type RecordError struct {
	Record Record // as it is stored
	Err    error
}

func (e *RecordError) Error() string {
	return fmt.Sprintf("record %v, receive %d: %v", e.Record.Sequence, e.Record.Receives, e.Err)
}

func (e *RecordError) Unwrap() error { return e.Err }

// stopTimeout limits each of a stopping worker's two waits for the cluster: for the end of its
// stream, and for its last acknowledgements.
const stopTimeout = 30 * time.Second

// Work calls handle concurrently for the queue's records until ctx ends. It extends the visibility
// timeout of the records that it holds, acknowledges in batches, and reconnects after failures.
//
// The parts of an aggregated record are handled one after another, and are all delivered again if
// one fails.
//
// When ctx ends, Work releases the records that no handler has started, waits for the running handlers
// (see WithGrace), and returns nil once their results are durable. It returns an error if it cannot
// store them within 30 s, or on a permanent failure such as a deleted queue or a missing permission.
// It never continues with a queue that was created later under the same name.
//
// The caller needs kinesis:ReceiveQueueRecords, kinesis:AcknowledgeQueueRecords and
// kinesis:UpdateQueueRecordsVisibility.
func (q *Queue) Work(ctx context.Context, handle Handler, opts ...Option) error {
	cfg, err := newConfig(q.name, opts)
	if err != nil {
		return err
	}
	if handle == nil {
		return invalid("Work needs a handler")
	}
	w := &worker{
		config: cfg, queue: q, handle: handle, leases: newLeases(cfg.timeout),
		waiting: make(chan *job, cfg.concurrency+cfg.prefetch), results: make(chan settlement, MaxBatch), freed: make(chan struct{}, 1),
	}
	return w.run(ctx)
}

// worker is one call of Work. A record passes through three stages, which stop in the same order:
//
//	receive --waiting--> handlers --results--> settle
type worker struct {
	config
	queue  *Queue
	handle Handler
	stop   context.CancelFunc

	leases   *leases
	waiting  chan *job // has room for all credit, so that the stream is always read
	handlers sync.WaitGroup
	results  chan settlement

	queueID  string        // as the first stream reported it; used by receive only
	received int64         // records; used by receive only
	finished atomic.Int64  // records that have left the handlers' stage
	freed    chan struct{} // signals that finished has grown

	mu  sync.Mutex
	err error // the first permanent failure

	reporting sync.Mutex
}

func (w *worker) run(ctx context.Context) error {
	ctx, w.stop = context.WithCancel(ctx)
	defer w.stop()
	handling, cancelHandlers := outlive(ctx, w.grace)
	defer cancelHandlers()
	settling, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()

	var settler sync.WaitGroup
	settler.Go(func() { w.settle(settling, ctx.Done()) })
	for range w.concurrency {
		w.startHandler(ctx.Done())
	}
	w.receive(ctx, handling)
	close(w.waiting)
	for j := range w.waiting { // releases prefetched records without waiting for a free handler
		w.finish(j, release)
	}
	w.handlers.Wait()
	close(w.results)
	defer time.AfterFunc(stopTimeout, giveUp).Stop()
	settler.Wait()
	return w.err
}

// outlive returns a context with the values of ctx that ends d after ctx does, with errStopped.
func outlive(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		retry.Sleep(later, d)
		cancel(errStopped)
	})
	return later, func() {
		stop()
		cancel(nil)
	}
}

// finish queues a job's result unless it has one already, and then frees its credit. It blocks while too
// many results wait.
func (w *worker) finish(j *job, a action) {
	if w.leases.end(j, nil) {
		w.results <- settlement{job: j, action: a}
	}
	w.freeCredit()
}

func (w *worker) freeCredit() {
	w.finished.Add(1)
	signal(w.freed)
}

// signal wakes the receiver of a channel with a capacity of one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (w *worker) report(err error) {
	w.reporting.Lock()
	defer w.reporting.Unlock()
	w.onError(err)
}

// fail stops the worker, and makes Work return err unless it has failed before.
func (w *worker) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = err
	}
	w.stop()
}

func transient(err error) bool {
	return stream.CodeOf(err).Retryable() && !errors.Is(err, client.ErrClosed)
}
