package runs

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

// A group keeps ended runs up to both limits.
const (
	maxHistory      = 200
	maxHistoryBytes = 4 << 20
)

// history is the index of a group's runs.
type history struct {
	Submitted  int64   `json:"submitted"`  // counts the runs, also the deleted ones
	Unfinished []entry `json:"unfinished"` // in the order of submission
	Ended      []entry `json:"ended"`      // in the order of ending, so that a long run's result is not deleted at once
}

type entry struct {
	ID    string `json:"id"`
	Limit int    `json:"limit,omitempty"` // Run.MaxConcurrent, while it blocks the run
	Bytes int    `json:"bytes,omitempty"` // of an ended run's row
}

func (g Group) historyKey() []byte { return kvdoc.Key("run-group", g.Realm, g.path("")) }

func (s *Scheduler) history(ctx context.Context, txn *kv.Txn, g Group) (*history, error) {
	h, err := kvdoc.Get[history](ctx, s.rows, g.historyKey(), txn)
	return cmp.Or(h, &history{}), err
}

// archive moves an ended run into its group's history, and lets the next in the queue start.
func (s *Scheduler) archive(ctx context.Context, txn *kv.Txn, r *Run) error {
	h, err := s.history(ctx, txn, r.Group)
	if err != nil {
		return err
	}
	h.Unfinished = slices.DeleteFunc(h.Unfinished, func(e entry) bool { return e.ID == r.ID })
	for earlier, e := range h.Unfinished {
		if earlier >= e.Limit {
			continue
		}
		h.Unfinished[earlier].Limit = 0
		_, err := s.tickets.In(txn).Change(ctx, r.Realm, r.path(e.ID), func(t *ticket, _ *kv.Txn) (*ticket, error) {
			if t != nil { // or else the history has changed too, and txn will be repeated
				t.Blocked, t.DueMs = false, s.env.Now().UnixMilli()
			}
			return t, nil
		})
		if err != nil {
			return err
		}
	}
	h.addEnded(txn, r)
	return nil
}

// addEnded stores the history with one more ended run, and deletes the runs that no longer fit.
func (h *history) addEnded(txn *kv.Txn, r *Run) {
	h.Ended = append(h.Ended, entry{ID: r.ID, Bytes: len(kvdoc.Encode(r))})
	bytes := 0
	for _, e := range h.Ended {
		bytes += e.Bytes
	}
	for ; len(h.Ended) > maxHistory || bytes > maxHistoryBytes; h.Ended = h.Ended[1:] {
		txn.Delete = append(txn.Delete, r.runKey(h.Ended[0].ID))
		bytes -= h.Ended[0].Bytes
	}
	kvdoc.Put(txn, r.historyKey(), h)
}

// Forget adds the deletion of all runs of a group to txn. Their nodes then end those that are running.
func (s *Scheduler) Forget(ctx context.Context, txn *kv.Txn, g Group) error {
	h, err := s.history(ctx, txn, g)
	if err != nil {
		return err
	}
	txn.Delete = append(txn.Delete, g.historyKey())
	for _, e := range slices.Concat(h.Unfinished, h.Ended) {
		txn.Delete = append(txn.Delete, g.runKey(e.ID))
	}
	for _, e := range h.Unfinished {
		_, err := s.tickets.In(txn).Change(ctx, g.Realm, g.path(e.ID), func(t *ticket, _ *kv.Txn) (*ticket, error) {
			if t != nil {
				txn.Delete = append(txn.Delete, t.leaseKey())
			}
			return nil, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
