package control

import (
	"context"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

// Reading returns the queues that should be delivering records. It does not need Run.
func (m *Manager) Reading() []*Queue {
	all, _ := m.All()
	return slices.DeleteFunc(slices.Clone(all), func(q *Queue) bool {
		s, exists := m.meta.StreamByID(q.StreamID)
		return !exists || q.Transition == stream.StatusDeleting || q.Mirrored && s.Settings().Mirror.State == mirror.Copying
	})
}

// Readers returns the position after the last received record in each shard of each queue, except for the
// queues that cause the error. It does not need Run.
func (m *Manager) Readers(ctx context.Context) (readers []caps.Reader, err error) {
	const skewMs = 1000 // between the clocks that stamp a queue and a record
	for _, q := range m.Reading() {
		next, readErr := m.cursors(ctx, ledger.Keys(q.ID))
		if err = errors.Join(err, readErr); readErr != nil {
			continue
		}
		r := caps.Reader{Name: "queue " + m.home.Full(q.Realm, q.Name), Stream: q.StreamID, SinceMs: q.EffectiveStartMs, Next: next, CreatedMs: q.CreatedMs}
		if q.Start == Latest {
			r.SinceMs += skewMs
		}
		readers = append(readers, r)
	}
	return readers, err
}

// cursors reads the stored rows, because asking the dispatcher would load an idle queue into memory.
func (m *Manager) cursors(ctx context.Context, keys ledger.Keys) (map[uint32]stream.Position, error) {
	l := ledger.New(keys)
	for query := (&kv.Query{Range: keys.Shards()}); query != nil && m.cfg.KV.InUse(); {
		page, err := m.cfg.KV.Scan(ctx, keys.Partition(), *query)
		if err != nil {
			return nil, err
		}
		for _, row := range page.Items {
			if err := l.Load(row); err != nil {
				return nil, err
			}
		}
		query = page.Next
	}
	return l.Cursors(), nil
}
