package gluejobs

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/stream"
)

// RecordRefusal is like Start, but adds a run that has already failed for the given reason.
func (s *Service) RecordRefusal(ctx context.Context, of stream.Realm, st Start, reason string, guard func(*kv.Txn) error) error {
	j, err := s.jobs.Get(ctx, of, st.Job)
	if err != nil {
		return err
	}
	encoded, err := json.Marshal(spec{settings: j.settings, Given: st.Arguments.Values, Trigger: st.Trigger, Predecessors: st.Predecessors})
	if err != nil {
		return err
	}
	return s.scheduler.RecordFailure(ctx, runs.Run{Group: Group(of, j.Name), ID: st.RunID, Spec: encoded}, reason, func(txn *kv.Txn) error {
		_, err := s.jobs.In(txn).Get(ctx, of, j.Name)
		return cmp.Or(err, guard(txn))
	})
}
