package raftlog

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
)

// This file keeps new proposals out of a Raft group during a transfer of leadership. The Raft
// library steps down once the successor has every entry, committed or not, which leaves their
// outcomes unknown.

// handoverWaitLimit bounds the wait for open proposals. Leadership is also transferred away from a node whose
// disk hangs, and its proposals never end.
const handoverWaitLimit = 500 * time.Millisecond

// handoverGate admits the proposals of one group. The zero value is open.
type handoverGate struct {
	transfers atomic.Int32
	entering  atomic.Int32
}

// Enter reports whether a proposal is admitted. If so, the caller must call Leave once the busy
// function of Close counts the proposal.
func (g *handoverGate) Enter() bool {
	g.entering.Add(1) // before the check, so that Close cannot miss an admitted proposal
	if g.transfers.Load() > 0 {
		g.Leave()
		return false
	}
	return true
}

// Leave ends a successful Enter.
func (g *handoverGate) Leave() { g.entering.Add(-1) }

// Close rejects new proposals until reopen is called. It waits, for a limited time, until busy
// reports that every admitted proposal has ended.
func (g *handoverGate) Close(ctx context.Context, busy func() bool) (reopen func()) {
	g.transfers.Add(1)
	ctx, cancel := context.WithTimeout(ctx, handoverWaitLimit)
	defer cancel()
	for g.entering.Load() > 0 || busy() {
		if !retry.Sleep(ctx, time.Millisecond) {
			break
		}
	}
	return func() { g.transfers.Add(-1) }
}
