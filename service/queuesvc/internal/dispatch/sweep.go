package dispatch

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

const sweepInterval = time.Hour

// Run removes the state of deleted queues and of expired records until ctx ends. Dispatchers do not
// depend on it: they stop with the cluster, so that acknowledgements work while the servers drain.
func (m *Manager) Run(ctx context.Context) {
	jobs.Task{
		Schedule: jobs.Every(sweepInterval), Logger: m.cfg.Logger, Warning: "cannot clean up the state of queues; will retry",
		Run: func(ctx context.Context) (err error) {
			for first := range ledger.Keys(ledger.Partitions) {
				err = errors.Join(err, m.sweep(ctx, first.Partition()))
			}
			return err
		},
	}.Repeat(ctx)
}

// Delete removes the state of a queue that Config.Lookup no longer finds. If it fails, Run does so later.
func (m *Manager) Delete(ctx context.Context, q Queue) error {
	keys := ledger.Keys(q.ID)
	head, err := m.cfg.KV.Get(ctx, keys.Partition(), keys.Head())
	if err != nil || head.Revision == 0 {
		return err
	}
	_, err = m.cfg.KV.Commit(ctx, keys.Partition(), kv.Txn{DeleteRanges: []kv.Range{keys.All()}})
	return err
}

// sweep visits the queues that have rows in a partition, if this node owns it.
func (m *Manager) sweep(ctx context.Context, p kv.Partition) error {
	if !m.Owner.Owns(p) {
		return nil
	}
	ids, err := m.storedQueues(ctx, p)
	if err != nil || len(ids) == 0 {
		return err
	}
	// A queue is defined before it gets rows, so one that is missing after the barrier was deleted.
	if err := m.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	queues := m.cfg.List()
	unreadable := slices.ContainsFunc(queues, func(q Queue) bool { return q.Name == "" })
	var errs []error
	for _, id := range ids {
		var err error
		if i := slices.IndexFunc(queues, func(q Queue) bool { return q.ID == id }); i >= 0 {
			_, err = m.Stats(ctx, queues[i]) // starts the dispatcher, which checks retention
		} else if !unreadable {
			err = m.Delete(ctx, Queue{ID: id})
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (m *Manager) storedQueues(ctx context.Context, p kv.Partition) (ids []uint64, _ error) {
	for query := (kv.Query{MaxItems: 1}); ; {
		page, err := m.cfg.KV.Scan(ctx, p, query)
		if err != nil || len(page.Items) == 0 {
			return ids, err
		}
		keys, ok := ledger.KeysOf(page.Items[0].Key)
		if !ok {
			return nil, stream.Errorf(stream.CodeCorrupt, "row %x of partition %s belongs to no queue", page.Items[0].Key, p)
		}
		ids, query.Range.Start = append(ids, uint64(keys)), keys.All().End
	}
}
