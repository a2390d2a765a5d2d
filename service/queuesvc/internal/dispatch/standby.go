package dispatch

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

// A queue that a mirror holds has no dispatcher, so its rows change only through this file.

// held returns an error while a mirror keeps a queue from delivering. Receivers retry it, so they outlast
// a promotion on either side.
func (m *Manager) held(q Queue) error {
	if reason := mirrored.Hold(m.cfg.Broker, q.Stream, q.Mirrored); reason != "" {
		return stream.Errorf(stream.CodeUnavailable, "queue %s is paused: %s", q.Name, reason)
	}
	return nil
}

// serveHeld answers what needs no dispatcher.
func (m *Manager) serveHeld(ctx context.Context, q Queue, r request, held error) (resp response, _ error) {
	if r.op == opExpired {
		return resp, nil
	}
	if r.op != opStats {
		return resp, held
	}
	keys := ledger.Keys(q.ID)
	rows, _, err := m.readRows(ctx, keys, keys.Resident())
	l, loadErr := rows.Ledger(keys)
	source, sourceErr := m.sourceOf(q)
	if err := cmp.Or(err, loadErr, sourceErr); err != nil {
		return resp, err
	}
	backlog, err := source.Backlog(ctx, l.Cursors())
	resp.stats = statsOf(l)
	resp.stats.Backlog += backlog.Records
	resp.stats.OldestAgeMs, resp.stats.Problem = backlog.AgeMs, held.Error()
	return resp, err
}

var errLargeState = mirrored.Refuse("its delivery state exceeds %d MiB; delete or restore some dead letters", ledger.MaxImageBytes>>20)

// readRows returns some rows of a queue. settled reports that those which are not parked came in one page,
// and so are of one moment.
func (m *Manager) readRows(ctx context.Context, keys ledger.Keys, r kv.Range) (rows ledger.Image, settled bool, _ error) {
	size := 0
	for query := (&kv.Query{Range: r, MaxBytes: kv.MaxPageBytes}); query != nil && m.cfg.KV.InUse(); {
		page, err := m.cfg.KV.Scan(ctx, keys.Partition(), *query)
		if err != nil {
			return nil, false, err
		}
		for _, row := range page.Items {
			size += ledger.EncodedBytes(row)
		}
		if size > ledger.MaxImageBytes {
			return nil, false, errLargeState
		}
		if rows == nil {
			settled = page.Next == nil || bytes.Compare(page.Next.Range.Start, keys.Resident().End) >= 0
		}
		rows, query = append(rows, page.Items...), page.Next
	}
	return rows, settled, nil
}

// readImage returns a queue's rows as of one transaction, without delaying its dispatcher.
func (m *Manager) readImage(ctx context.Context, keys ledger.Keys) (ledger.Image, error) {
	const attempts = 3
	for range attempts {
		rows, settled, err := m.readRows(ctx, keys, keys.All())
		if err != nil || len(rows) == 0 {
			return nil, err
		}
		revision := rows[0].Revision
		if !settled {
			head, err := m.cfg.KV.Get(ctx, keys.Partition(), keys.Head())
			if err != nil {
				return nil, err
			}
			settled = head.Revision == revision
		}
		// Parked rows never change. Newer ones are dropped here, and the counts reveal deleted ones.
		rows = slices.DeleteFunc(rows, func(row kv.Item) bool { return row.Revision > revision })
		if settled && rows.Complete() {
			return rows, nil
		}
	}
	return nil, mirrored.ErrChanging
}

// Export returns a queue's delivery state. Its starting position becomes a cursor in each shard, because
// another cluster has other Raft groups.
func (m *Manager) Export(ctx context.Context, q Queue) ([]byte, error) {
	source, err := m.sourceOf(q)
	if err != nil {
		return nil, err
	}
	starts, err := source.Starts()
	if err != nil {
		return nil, err
	}
	keys := ledger.Keys(q.ID)
	rows, err := m.readImage(ctx, keys)
	return rows.WithCursors(keys, starts).Encode(), err
}

// Import replaces the delivery state of a standby.
func (m *Manager) Import(ctx context.Context, q Queue, state ledger.Image) error {
	keys := ledger.Keys(q.ID)
	stored, err := m.readImage(ctx, keys)
	if err != nil {
		return err
	}
	var revision uint64
	if len(stored) > 0 {
		revision = stored[0].Revision
	}
	return state.Replace(keys, stored, func(txn kv.Txn) error {
		// A dispatcher that starts after this check changes the revision.
		if err := m.cluster.ReadBarrier(ctx); err != nil {
			return err
		}
		if mirrored.StateOf(m.cfg.Broker, q.Stream) != mirror.Copying {
			return stream.Errorf(stream.CodeFenced, "the queue's stream has been promoted")
		}
		txn.If = []kv.Condition{{Key: keys.Head(), Revision: revision}}
		revision, err = m.cfg.KV.Commit(ctx, keys.Partition(), txn)
		return retryable(err)
	})
}

// Fence makes the next commit of a queue's present dispatcher fail.
func (m *Manager) Fence(ctx context.Context, q Queue) error {
	keys := ledger.Keys(q.ID)
	return kvdoc.Partition{Store: m.cfg.KV, Name: keys.Partition()}.Update(ctx, func(txn *kv.Txn) error {
		head, err := m.cfg.KV.Get(ctx, keys.Partition(), keys.Head())
		if head.Revision != 0 {
			txn.If, txn.Put = []kv.Condition{{Key: keys.Head(), Revision: head.Revision}}, []kv.Put{{Key: keys.Head(), Value: head.Value}}
		}
		return err
	})
}
