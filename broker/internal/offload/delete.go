package offload

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/fault"
)

// expire queues for deletion the objects that have expired, that belong to deleted streams, or whose
// upload was not committed. This group's uploads run in the same goroutine, so none is in progress.
func (o *Offloader) expire(ctx context.Context, totals tierstate.Totals) (progressed bool, err error) {
	t, epoch := &o.tenure, o.cfg.Machine.RetentionEpoch()
	if totals.Uploading == 0 && (totals.Objects == 0 || epoch == t.expiredEpoch && time.Since(t.expiredAt) < o.node.cfg.ExpireEvery) {
		return false, nil
	}
	var nowMs int64
	if o.cfg.MayExpire() {
		nowMs = o.cfg.Coalescer.ExpiryMs()
	}
	horizons := tierstate.Horizons{}
	for _, s := range o.cfg.Machine.Shards() {
		if s.Phase != shardlog.Deleting {
			horizons.Add(s.ID.Stream, shardstate.Stored(s.ShardLife).HorizonMs(nowMs))
		}
	}
	unwanted, err := tierstate.Unwanted(o.node.cfg.Store, o.group, horizons)
	if err == nil && len(unwanted) > 0 {
		progressed, err = o.propose(ctx, tierstate.Command{Op: tierstate.Discard, Objects: unwanted}, fault.TierDiscarded)
	}
	if err != nil {
		return false, err
	}
	expired, err := tierstate.Expired(o.node.cfg.Store, o.group, horizons)
	switch {
	case err != nil:
		return false, err
	case len(expired) > 0:
		return o.propose(ctx, tierstate.Command{Op: tierstate.Expire, NowMs: nowMs, Objects: expired}, fault.TierExpired)
	case !progressed:
		t.expiredAt, t.expiredEpoch = time.Now(), epoch
	}
	return progressed, nil
}

// deleteGarbage deletes queued objects from the object store, and then their rows.
func (o *Offloader) deleteGarbage(ctx context.Context, totals tierstate.Totals) (progressed bool, err error) {
	if totals.Garbage == 0 {
		return false, nil
	}
	due, err := tierstate.Due(o.node.cfg.Store, o.group, o.cfg.Coalescer.NowMs())
	// The order matters: a backup that pins the group after this point cannot refer to these objects.
	if err != nil || len(due) == 0 || o.cfg.Pinned(ctx) {
		return false, err
	}
	if o.node.cfg.Client == nil {
		return false, errNoStore
	}
	var deleted []tierstate.Object
	var failure error
	for i, err := range forEach(ctx, due, func(ctx context.Context, object tierstate.Object) error {
		return o.node.cfg.Client.Remove(ctx, object.Name(o.group))
	}) {
		if err == nil {
			deleted = append(deleted, due[i])
		} else if failure == nil {
			failure = fmt.Errorf("cannot delete tiered object %s: %w", due[i].Name(o.group), err)
		}
	}
	if len(deleted) > 0 {
		o.node.cfg.Store.Pass(fault.TierDeleted, o.group)
		o.update(func(s *Stats) { s.Deletes += uint64(len(deleted)) })
		progressed, err = o.propose(ctx, tierstate.Command{Op: tierstate.Forget, Objects: deleted}, fault.TierForgotten)
	}
	return progressed, cmp.Or(failure, err)
}
