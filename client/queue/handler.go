package queue

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

var errGoexit = errors.New("the handler called runtime.Goexit")

// startHandler starts a goroutine that processes waiting jobs. If a handler ends that goroutine with
// runtime.Goexit, another one replaces it.
func (w *worker) startHandler(stopping <-chan struct{}) {
	w.handlers.Go(func() {
		drained := false
		defer func() {
			if !drained {
				w.startHandler(stopping)
			}
		}()
		for j := range w.waiting {
			if w.leases.start(j, stopping) {
				w.process(j)
			} else {
				w.finish(j, release)
			}
		}
		drained = true
	})
}

// process runs the handler and finishes the job, however the handler ends.
func (w *worker) process(j *job) {
	ctx := j.ctx
	if w.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.timeout)
		defer cancel()
	}
	returned := false
	defer func() {
		if returned {
			return
		}
		err := errGoexit
		if p := recover(); p != nil {
			err = fmt.Errorf("the handler panicked: %v\n%s", p, debug.Stack())
		}
		w.retry(j, err)
	}()
	err := w.call(ctx, j.record)
	returned = true
	switch cause := context.Cause(ctx); {
	case err == nil: // a late acknowledgement counts unless the record has been delivered again
		w.finish(j, acknowledge)
	case cause == errStopped: // not the record's fault
		w.finish(j, release)
	case cause == ErrLost: // the receive counts, because the handler may be what starved the extensions
		if w.leases.end(j, nil) { // otherwise the server rejected an extension, and send has reported that
			w.report(&RecordError{j.record, fmt.Errorf("%w: its visibility timeout could not be extended in time", ErrLost)})
		}
		w.freeCredit()
	default:
		w.retry(j, err)
	}
}

// retry reports a handler's failure, and hides its record for the backoff.
func (w *worker) retry(j *job, err error) {
	w.report(&RecordError{j.record, err})
	if planted.On(planted.WorkerAcksFailure) {
		w.finish(j, acknowledge)
		return
	}
	w.finish(j, hide(backoff(w.base, w.most, j.record.Receives)))
}

// call passes the parts of a record to the handler.
func (w *worker) call(ctx context.Context, r Record) error {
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
