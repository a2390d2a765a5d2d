package raftlog

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// settleLimit bounds the wait for open proposals before a transfer. Leadership is also transferred
// away from a node whose disk hangs, and its proposals never end.
const settleLimit = 500 * time.Millisecond

// handover keeps new proposals out of a group during a transfer of leadership. The library steps down
// once the successor has every entry, committed or not, which leaves their outcomes unknown.
type handover struct {
	transfers atomic.Int32
	proposing atomic.Int32 // calls that may have been admitted, and that the follower does not know yet
}

// settle rejects new proposals until resume is called, and waits for the open ones to end.
func (g *Group) settle(ctx context.Context) (resume func()) {
	g.handover.transfers.Add(1)
	ctx, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	for g.handover.proposing.Load() > 0 || g.follower.busy() {
		if !retry.Sleep(ctx, time.Millisecond) {
			break
		}
	}
	return func() { g.handover.transfers.Add(-1) }
}

// busy reports whether any proposal has no outcome yet.
func (f *follower) busy() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.open) > 0
}
