package control

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// removalInterval is how often Run tries to remove the queues that are DELETING.
	removalInterval = 500 * time.Millisecond
	removalTimeout  = 10 * time.Second
)

// Delete marks a queue as DELETING, whatever its status. Unless there is a lifecycle delay or a
// failure, the queue is gone when Delete returns; otherwise Run removes it.
func (m *Manager) Delete(ctx context.Context, ref Ref) error {
	q, err := m.modify(ctx, ref, func(q *Queue) error {
		if q.Transition != stream.StatusDeleting {
			m.begin(q, stream.StatusDeleting)
		}
		return nil
	})
	if err == nil {
		m.removeIfDue(ctx, q)
	}
	return err
}

// removeIfDue removes the delivery state before the definition, so that a crash leaves no orphans.
func (m *Manager) removeIfDue(ctx context.Context, q *Queue) {
	if m.nowMs() < q.DueMs {
		return
	}
	attempt, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	err := m.Records.Delete(attempt, q.Dispatch())
	if err == nil {
		err = m.replace(attempt, q, nil)
	}
	// CodeFenced means that another caller has removed the queue.
	if code := stream.CodeOf(err); err != nil && code != stream.CodeFenced && !code.Retryable() && ctx.Err() == nil {
		m.cfg.Logger.Warn("cannot remove a deleted queue; will retry", "queue", q.ARN(), "error", err)
	}
}

// completeDeletions removes DELETING queues on the metadata leader. It sleeps while there are none.
func (m *Manager) completeDeletions(ctx context.Context) {
	for ctx.Err() == nil {
		if deleting, changed := m.deleting(); len(deleting) == 0 {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if !retry.Sleep(ctx, removalInterval) { // Delete usually finishes in the meantime
			return
		}
		if deleting, _ := m.deleting(); m.Records.Owner.OwnsMetadata() {
			for _, q := range deleting {
				m.removeIfDue(ctx, q)
			}
		}
	}
}

func (m *Manager) deleting() (queues []*Queue, changed <-chan struct{}) {
	all, changed := m.All()
	for _, q := range all {
		if q.Transition == stream.StatusDeleting {
			queues = append(queues, q)
		}
	}
	return queues, changed
}
