package store

import (
	"cmp"
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
)

// handoverTimeout is how long an upload waits for the previous one to end. AWS's producers renew their
// connection while its last fragment is still being stored, and drop that fragment if it is rejected.
const handoverTimeout = 2 * time.Second

// fenceHeld is the value of the fence until its upload ends.
var fenceHeld = []byte{1}

// takeOver makes u the stream's upload. It fences one that is still running at the deadline.
func (u *Upload) takeOver(ctx context.Context, deadline time.Time) error {
	s := u.store
	if err := s.prepare(ctx, u.stream); err != nil {
		return err
	}
	fence, err := s.env.KV.Get(ctx, indexOf(u.stream.ID), fenceKey)
	for err == nil && len(fence.Value) > 0 && time.Now().Before(deadline) && retry.Sleep(ctx, 20*time.Millisecond) {
		fence, err = s.env.KV.Get(ctx, indexOf(u.stream.ID), fenceKey)
	}
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if u.fence, err = u.setFence(ctx, fence.Revision, fenceHeld); err != nil {
		return err
	}
	// A deletion that comes after this check removes the fence, which ends the upload.
	if _, err = s.current(ctx, u.stream); err == nil {
		u.index, err = s.index(ctx, u.stream)
	} else if err == ErrDeleted {
		_ = s.remove(ctx, s.hidden(u.stream).Name) // sweep tries again
	}
	if err != nil {
		return err
	}
	return u.syncClock(ctx)
}

func (u *Upload) setFence(ctx context.Context, revision uint64, value []byte) (uint64, error) {
	return u.store.env.KV.Commit(ctx, indexOf(u.stream.ID), kv.Txn{
		If: []kv.Condition{{Key: fenceKey, Revision: revision}}, Put: []kv.Put{{Key: fenceKey, Value: value}},
	})
}

// handOver lets the next upload start at once. If it fails, that one only waits longer.
func (u *Upload) handOver() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), handoverTimeout/4)
	defer cancel()
	_, _ = u.setFence(ctx, u.fence, nil)
}
