package fetch

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// leadershipPollInterval is how often a waiting reader checks that this node still leads, because
// losing leadership does not wake it.
const leadershipPollInterval = 500 * time.Millisecond

// waitScope is the context of a reader's waits. It ends with its parent, when the node stops, and when the
// reader must check its leader or claim. Creating one costs as much as a read, so a busy subscription
// uses it for many waits.
type waitScope struct {
	ctx     context.Context
	parent  <-chan struct{}
	release func()
}

// newWaitScope returns a scope that lasts at most for timeout, unless that is 0.
func (svc *Service) newWaitScope(parent context.Context, timeout time.Duration) *waitScope {
	if !svc.cluster.Standalone() && (timeout == 0 || timeout > leadershipPollInterval) {
		timeout = leadershipPollInterval
	}
	var ctx context.Context
	var cancel context.CancelFunc
	if timeout > 0 {
		ctx, cancel = context.WithTimeout(parent, timeout)
	} else {
		ctx, cancel = context.WithCancel(parent)
	}
	stop := context.AfterFunc(svc.cluster.Context(), cancel)
	return &waitScope{ctx, parent.Done(), func() { stop(); cancel() }}
}

// serves reports whether the scope, which may be nil, can be used for another wait under parent.
func (w *waitScope) serves(parent context.Context) bool {
	return w != nil && w.parent == parent.Done() && w.ctx.Err() == nil
}

func (w *waitScope) close() {
	if w != nil {
		w.release()
	}
}

// waitFor returns when a read from next may have a different result.
func (svc *Service) waitFor(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, next stream.Position) error {
	scope := svc.newWaitScope(ctx, 0)
	defer scope.close()
	err := svc.waitForChange(scope.ctx, r, g, next)
	switch {
	case err != nil && svc.cluster.Context().Err() != nil:
		return cluster.ErrStopping
	case scope.ctx.Err() != nil && ctx.Err() == nil:
		return nil
	}
	return svc.readError(r, err)
}

// waitForChange waits for a record at or after next or, at the end of a closed shard, for its children.
func (svc *Service) waitForChange(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, next stream.Position) error {
	st, err := svc.state(r, g)
	if err != nil {
		return err
	}
	if st.Phase == shardlog.Closed && next > st.LastPosition {
		return svc.waitForChildren(ctx, r)
	}
	return g.Machine.Wait(ctx, r.Shard.ID, next)
}

// waitForChildren waits until the shard map lists the shard as closed.
func (svc *Service) waitForChildren(ctx context.Context, r shardgroup.ShardRef) error {
	for {
		now, ok := svc.meta.StreamByID(r.Stream.ID)
		if !ok {
			return svc.account.ShardGone(r.Shard.ID.Index, r.Stream.Name)
		}
		if sh, ok := now.Shard(r.Shard.ID.Index); !ok || sh.Phase == metadata.Closed {
			return nil
		}
		select {
		case <-now.Superseded():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
