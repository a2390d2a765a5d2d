package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// extendInterval is how often the worker looks for visibility timeouts to extend. It must be well
// below the shortest timeout of one second.
const extendInterval = 200 * time.Millisecond

// settlement is a job's result, or an extension of its visibility timeout.
type settlement struct {
	job       *job
	action    action
	extension bool
}

// settle sends results and extensions until w.results is closed and empty. It works in rounds that
// do not overlap, so batches grow with the load, and an extension cannot overtake the result of its
// record. Results that fail transiently stay for the next round, until ctx ends.
func (w *worker) settle(ctx context.Context, stopping <-chan struct{}) {
	tick := time.NewTicker(extendInterval)
	defer tick.Stop()
	var batch []settlement
	for failures := 0; ; {
		extend := failures > 0
		if len(batch) == 0 {
			select {
			case s, open := <-w.results:
				if !open {
					return
				}
				batch = append(batch, s)
			case <-tick.C:
				extend = true
			case <-w.leases.urgent:
				extend = true
			}
		}
		// A full batch blocks the handlers, which bounds memory. A stopping worker must not block.
		for n := len(w.results); n > 0 && (len(batch) < MaxBatch || closed(stopping)); n-- {
			batch = append(batch, <-w.results)
		}
		if extend {
			batch = w.leases.appendDue(batch)
		}
		var err error
		bounded, cancel := w.leases.bound(ctx, failures)
		batch, err = w.round(bounded, batch)
		if cancel(); err == nil {
			failures = 0
			continue
		}
		if ctx.Err() != nil {
			w.fail(fmt.Errorf("stopped without storing the results of %d records, which may be delivered again: %w", len(batch)+len(w.results), err))
			return
		}
		failures++
		w.report(fmt.Errorf("cannot update received records, will retry: %w", err))
		retry.Sleep(ctx, retryDelay(failures))
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// round makes one concurrent call per distinct action. It returns the results to send again, and
// one of the transient errors.
func (w *worker) round(ctx context.Context, batch []settlement) (again []settlement, err error) {
	groups := map[action][]settlement{}
	for _, s := range batch {
		groups[s.action] = append(groups[s.action], s)
	}
	var calls sync.WaitGroup
	var mu sync.Mutex
	for _, group := range groups {
		calls.Go(func() {
			if failed, callErr := w.send(ctx, group); callErr != nil {
				mu.Lock()
				defer mu.Unlock()
				again, err = append(again, failed...), callErr
			}
		})
	}
	calls.Wait()
	// A failed extension is still due in the next round, unless its job has finished by then.
	return slices.DeleteFunc(again, func(s settlement) bool { return s.extension }), err
}

// send applies settlements that share an action, and returns those that failed transiently.
func (w *worker) send(ctx context.Context, group []settlement) (failed []settlement, err error) {
	handles := make([]string, len(group))
	for i, s := range group {
		handles[i] = s.job.record.Handle
	}
	began, errs := time.Now(), make([]error, len(group))
	callErr := w.queue.settle(ctx, group[0].action, handles)
	switch partial, ok := errors.AsType[*BatchError](callErr); {
	case ok:
		for _, f := range partial.Failures {
			errs[f.Index] = f.Err
		}
	case transient(callErr):
		return group, callErr
	case callErr != nil:
		w.fail(callErr)
		return nil, nil
	}
	for i, s := range group {
		switch {
		case errs[i] == nil && s.extension:
			w.leases.renew(s.job, began)
		case errs[i] == nil:
		case transient(errs[i]):
			failed, err = append(failed, s), errs[i]
		default:
			w.leases.end(s.job, ErrLost)
			w.report(&RecordError{s.job.record, fmt.Errorf("%w: %w", ErrLost, errs[i])})
		}
	}
	return failed, err
}
