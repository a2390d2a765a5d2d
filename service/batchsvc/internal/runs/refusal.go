package runs

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

// RecordFailure is like Submit for a run that cannot start. It adds the run to the history as failed, for
// when there is no caller to return an error to.
func (s *Scheduler) RecordFailure(ctx context.Context, r Run, reason string, guard func(*kv.Txn) error) error {
	nowMs, added := s.env.Now().UnixMilli(), false
	r.Attempts = []Attempt{{State: Failed, Error: fmt.Sprintf("%.*s", maxErrorLength, reason), QueuedMs: nowMs, EndedMs: nowMs}}
	err := s.rows.Update(ctx, func(txn *kv.Txn) error {
		stored, err := kvdoc.Get[Run](ctx, s.rows, r.runKey(r.ID), txn)
		if added = stored == nil; err != nil || !added {
			return err
		}
		h, err := s.history(ctx, txn, r.Group)
		if err != nil {
			return err
		}
		h.Submitted++
		r.Number = h.Submitted
		h.addEnded(txn, &r)
		kvdoc.Put(txn, r.runKey(r.ID), &r)
		return guard(txn)
	})
	if err == nil && added {
		s.report(ctx, &r, *r.Last())
	}
	return err
}
