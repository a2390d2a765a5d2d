package queue

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/stream"
)

// A Handler processes one record. If it returns nil, the record is acknowledged. If it returns an
// error or panics, the record is delivered again after a backoff, or becomes a dead letter.
type Handler func(ctx context.Context, r Record) error

// ErrLost means that a worker no longer holds a record, usually because it could not extend the
// visibility timeout in time and the record was delivered again. It is the cause with which the
// handler's context is canceled.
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
		config: cfg, queue: q, handle: handle, held: map[*job]time.Time{},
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

	waiting chan *job // has room for all credit, so that the stream is always read
	results chan settlement

	received int64         // records; used by receive only
	finished atomic.Int64  // records that have left the handlers' stage
	freed    chan struct{} // signals that finished has grown

	mu   sync.Mutex
	held map[*job]time.Time // the jobs to extend, and since when each has waited or run
	err  error              // the first permanent failure

	reporting sync.Mutex
}

// job is a record that the worker has received.
type job struct {
	record     Record
	ctx        context.Context
	cancel     context.CancelCauseFunc
	visibility time.Duration
	extended   time.Time // about when its visibility timeout last began
}

func (w *worker) run(ctx context.Context) error {
	ctx, w.stop = context.WithCancel(ctx)
	defer w.stop()
	handling, cancelHandlers := outlive(ctx, w.grace)
	defer cancelHandlers()
	settling, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()

	var handlers, settler sync.WaitGroup
	settler.Go(func() { w.settle(settling, ctx.Done()) })
	serve := func() {
		for j := range w.waiting {
			if ctx.Err() != nil || j.ctx.Err() != nil {
				w.finish(j, release)
			} else {
				w.finish(j, w.process(j))
			}
		}
	}
	for range w.concurrency {
		handlers.Go(serve)
	}
	w.receive(ctx, handling)
	close(w.waiting)
	serve() // releases prefetched records without waiting for a free handler
	handlers.Wait()
	close(w.results)
	defer time.AfterFunc(stopTimeout, giveUp).Stop()
	settler.Wait()
	return w.err
}

// outlive returns a context with the values of ctx that ends d after ctx does, with errStopped.
func outlive(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		sleep(later, d)
		cancel(errStopped)
	})
	return later, func() {
		stop()
		cancel(nil)
	}
}

// process runs the handler and returns what should happen to the record.
func (w *worker) process(j *job) action {
	ctx := j.ctx
	if w.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.timeout)
		defer cancel()
		w.hold(j, time.Now())
	}
	err := w.call(ctx, j.record)
	switch cause := context.Cause(ctx); {
	case err == nil:
		return acknowledge
	case cause == errStopped || cause == ErrLost: // not the record's fault
		return release
	}
	w.report(&RecordError{j.record, err})
	return hide(backoff(w.base, w.most, j.record.Receives))
}

// call passes the parts of a record to the handler, and turns a panic into an error.
func (w *worker) call(ctx context.Context, r Record) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the handler panicked: %v\n%s", p, debug.Stack())
		}
	}()
	if w.packed {
		return w.handle(ctx, r)
	}
	parts, aggregated := packing.Split(r.Data)
	if !aggregated {
		parts = []stream.Record{{PartitionKey: r.PartitionKey, Data: r.Data}}
	}
	for i, part := range parts {
		if err := ctx.Err(); err != nil {
			return err
		}
		r.Place, r.PartitionKey, r.Data = i, part.PartitionKey, part.Data
		if plain, err := packing.Decompress(part.Data); err == nil { // other data is passed on unchanged
			r.Data = plain
		}
		if err := w.handle(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// finish queues a job's result, and then frees its credit. It blocks while too many results wait.
func (w *worker) finish(j *job, a action) {
	w.stopExtending(j)
	j.cancel(nil)
	if context.Cause(j.ctx) != ErrLost {
		w.results <- settlement{job: j, action: a}
	}
	w.finished.Add(1)
	select {
	case w.freed <- struct{}{}:
	default:
	}
}

// hold keeps a job hidden for up to w.timeout from now.
func (w *worker) hold(j *job, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[j] = now
}

func (w *worker) stopExtending(j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.held, j)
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
