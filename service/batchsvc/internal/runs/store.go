package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

// These limits together keep a run within one row.
const (
	maxSpecBytes   = 256 << 10
	maxRetries     = 50
	maxErrorLength = 2000 // in characters
)

// ErrConcurrency rejects a run because of its MaxConcurrent.
var ErrConcurrency = errors.New("the limit of concurrent runs has been reached")

// Submit queues a run, unless its group has one with the same ID. guard, if not nil, may reject the run or
// add conditions, such as that its parent still exists.
func (s *Scheduler) Submit(ctx context.Context, r *Run, guard func(*kv.Txn) error) error {
	if len(r.Spec) > maxSpecBytes || r.Retries > maxRetries {
		return stream.Errorf(stream.CodeInvalidArgument, "A run's definition may have at most %d KiB and %d retries.", maxSpecBytes>>10, maxRetries)
	}
	err := s.insert(ctx, r, guard)
	// A client that got this error would repeat its request, and so start the work again under another ID.
	if kv.OutcomeUnknown(err) && s.insert(ctx, r, guard) == nil {
		return nil
	}
	return err
}

func (s *Scheduler) insert(ctx context.Context, r *Run, guard func(*kv.Txn) error) error {
	_, err := s.tickets.Change(ctx, r.Realm, r.path(r.ID), func(_ *ticket, txn *kv.Txn) (*ticket, error) {
		// The history is read first, so that a concurrent submission of this run is not taken for another run.
		h, err := s.history(ctx, txn, r.Group)
		if err != nil {
			return nil, err
		}
		if stored, err := kvdoc.Get[Run](ctx, s.rows, r.runKey(r.ID), txn); err != nil || stored != nil {
			return nil, cmp.Or(err, resource.ErrUnchanged)
		}
		if guard != nil {
			if err := guard(txn); err != nil {
				return nil, err
			}
		}
		e := entry{ID: r.ID}
		if r.MaxConcurrent > 0 && len(h.Unfinished) >= r.MaxConcurrent {
			if !r.Queue {
				return nil, ErrConcurrency
			}
			e.Limit = r.MaxConcurrent
		}
		h.Submitted, h.Unfinished = h.Submitted+1, append(h.Unfinished, e)
		nowMs, run := s.env.Now().UnixMilli(), *r
		run.Number, run.Attempts = h.Submitted, []Attempt{{State: Waiting, QueuedMs: nowMs}}
		kvdoc.Put(txn, r.historyKey(), h)
		kvdoc.Put(txn, r.runKey(r.ID), &run)
		return &ticket{Group: r.Group, ID: r.ID, Needs: r.Needs, Cluster: restorehold.Cluster(s.env), DueMs: nowMs, Blocked: e.Limit > 0}, nil
	})
	return err
}

// Get returns a run, or an error with stream.CodeNotFound.
func (s *Scheduler) Get(ctx context.Context, g Group, id string) (*Run, error) {
	r, err := kvdoc.Get[Run](ctx, s.rows, g.runKey(id), nil)
	if r == nil && err == nil {
		err = stream.Errorf(stream.CodeNotFound, "Run %s of %s does not exist.", id, g.Name)
	}
	return r, err
}

// List returns the runs of a group, the newest first.
func (s *Scheduler) List(ctx context.Context, g Group) (all []*Run, _ error) {
	for page := (kvdoc.Page{}); ; {
		items, next, err := s.rows.List(ctx, g.runKey(""), page)
		if err != nil {
			return nil, err
		}
		for _, item := range items {
			r, err := kvdoc.Decode[Run](item)
			if err != nil {
				return nil, err
			}
			all = append(all, r)
		}
		if page.After = next; next == "" {
			sorting.Sort(all, func(a, b *Run) int { return cmp.Compare(b.Number, a.Number) })
			return all, nil
		}
	}
}

// Stop ends a waiting run, or asks the node of a running one to end it. It does nothing to any other run.
func (s *Scheduler) Stop(ctx context.Context, g Group, id string) error {
	_, err := s.update(ctx, g, id, func(t *ticket, r *Run, _ *kv.Txn) error {
		switch {
		case t.Stop:
			return resource.ErrUnchanged
		case t.Claim == "":
			r.Last().State = Stopped
		default:
			t.Stop, r.Last().State = true, Stopping
		}
		return nil
	})
	return err
}

// update lets edit change an unfinished run. If that ends the attempt, the run is retried or archived in the
// same transaction. It returns nil if there is no such run, or if edit returns resource.ErrUnchanged.
func (s *Scheduler) update(ctx context.Context, g Group, id string, edit func(*ticket, *Run, *kv.Txn) error) (updated *Run, err error) {
	var attempt int
	_, err = s.tickets.Change(ctx, g.Realm, g.path(id), func(t *ticket, txn *kv.Txn) (*ticket, error) {
		updated = nil
		r, err := kvdoc.Get[Run](ctx, s.rows, g.runKey(id), txn)
		if err != nil || t == nil || r == nil {
			return nil, cmp.Or(err, resource.ErrUnchanged)
		}
		if err := edit(t, r, txn); err != nil {
			return nil, err
		}
		updated, attempt = r, len(r.Attempts)-1
		if r.Last().State.Ended() {
			t, err = s.endAttempt(ctx, txn, t, r)
		}
		kvdoc.Put(txn, g.runKey(id), r)
		return t, err
	})
	if err == nil && updated != nil && updated.Attempts[attempt].State.Ended() {
		s.report(ctx, updated, updated.Attempts[attempt])
	}
	return updated, err
}

// endAttempt returns the ticket of the retry, or nil.
func (s *Scheduler) endAttempt(ctx context.Context, txn *kv.Txn, t *ticket, r *Run) (*ticket, error) {
	txn.Delete = append(txn.Delete, t.leaseKey())
	last, nowMs := r.Last(), s.env.Now().UnixMilli()
	if t.Stop && last.State != Succeeded {
		last.State, last.Error = Stopped, ""
	}
	last.EndedMs, last.Error = max(nowMs, last.StartedMs), fmt.Sprintf("%.*s", maxErrorLength, last.Error)
	if !r.shouldRetry() {
		return nil, s.archive(ctx, txn, r)
	}
	r.Attempts = append(r.Attempts, Attempt{State: Waiting, QueuedMs: nowMs})
	t.Node, t.Claim, t.DueMs = "", "", nowMs+r.RetryDelay.Milliseconds()
	return t, nil
}
