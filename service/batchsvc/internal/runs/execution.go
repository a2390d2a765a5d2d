package runs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

var errTimeout = errors.New("the run exceeded its timeout")

// execution is an attempt on this node. It implements jobs.Execution.
type execution struct {
	s         *Scheduler
	ticket    ticket
	run       *Run
	confirmed bool // the claim is known to be stored, and to be recent
	release   func()
	commit    func(context.Context, *kv.Txn) error
}

func (e *execution) claim(ctx context.Context) (maybeApplied bool, err error) {
	seen, env, began := e.ticket, e.s.env, time.Now()
	e.ticket.Node, e.ticket.Claim = env.NodeID, e.s.process+rand.Text()
	e.run, err = e.s.update(ctx, seen.Group, seen.ID, func(t *ticket, r *Run, _ *kv.Txn) error {
		if *t != seen {
			return resource.ErrUnchanged
		}
		*t = e.ticket
		last := r.Last()
		last.State, last.Node, last.StartedMs = Running, env.NodeID, env.Now().UnixMilli()
		return nil
	})
	e.confirmed = err == nil && time.Since(began) < leaseCheckInterval
	return e.run != nil && (err == nil || kv.OutcomeUnknown(err)), err
}

func (e *execution) Begin(ctx context.Context) bool {
	if e.confirmed || persist(ctx, e.Renew) == nil {
		return true
	}
	e.release()
	return false
}

func (e *execution) Execute(ctx context.Context) (err error) {
	if e.run.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, e.run.Timeout, errTimeout)
		defer cancel()
	}
	if e.commit, err = e.s.executors[e.run.Kind].Execute(ctx, e.run); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

func (e *execution) Check(ctx context.Context) error {
	t, err := e.stored(ctx, nil)
	if err == nil && t.Stop {
		return jobs.ErrStopped
	}
	return err
}

// stored returns the ticket if it still has this claim. txn, unless nil, gains the condition that it is unchanged.
func (e *execution) stored(ctx context.Context, txn *kv.Txn) (*ticket, error) {
	t, err := e.s.tickets.In(txn).Get(ctx, e.run.Realm, e.run.path(e.run.ID))
	if err == nil && t.Claim != e.ticket.Claim || stream.CodeOf(err) == stream.CodeNotFound {
		return nil, jobs.ErrLeaseLost
	}
	return t, err
}

func (e *execution) Renew(ctx context.Context) error {
	return e.s.rows.Update(ctx, func(txn *kv.Txn) error {
		txn.Put = append(txn.Put, kv.Put{Key: e.ticket.leaseKey()})
		_, err := e.stored(ctx, txn)
		return err
	})
}

func (e *execution) Finish(ctx context.Context, cause error) {
	e.release()
	e.s.claimable.Notify()
	err := persist(ctx, func(ctx context.Context) error {
		_, err := e.s.update(ctx, e.run.Group, e.run.ID, func(t *ticket, r *Run, txn *kv.Txn) error {
			if t.Claim != e.ticket.Claim {
				return resource.ErrUnchanged
			}
			failure := cause
			if failure == nil && e.commit != nil {
				if failure = e.commit(ctx, txn); failure != nil && stream.CodeOf(failure) != stream.CodeFenced {
					return failure
				}
			}
			r.Last().State, r.Last().Error = e.outcome(failure)
			return nil
		})
		return err
	})
	if err != nil {
		e.s.env.Logger.Warn("cannot record the end of a run; it will count as failed", "name", e.run.Name, "run", e.run.ID, "error", err)
	}
}

// outcome leaves it to endAttempt to recognize a run that was stopped.
func (e *execution) outcome(cause error) (_ State, message string) {
	switch cause {
	case nil:
		return Succeeded, ""
	case errTimeout:
		return TimedOut, fmt.Sprintf("The run exceeded its timeout of %v.", e.run.Timeout)
	case jobs.ErrLeaseLost, jobs.ErrShutdown, jobs.ErrPanicked:
		return Failed, interruption(e.ticket.Node, cause.Error())
	}
	return Failed, cause.Error()
}

// persist repeats a write through an election, until the lease has certainly expired.
func persist(ctx context.Context, write func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*lease)
	defer cancel()
	for {
		if err := write(ctx); err == nil || errors.Is(err, jobs.ErrLeaseLost) || !retry.Sleep(ctx, retryPause/4) {
			return err
		}
	}
}
