package coalesce

import (
	"context"
	"time"
)

// wakeDelay lets one pass handle several commands. It is also the time between checks of the replicas' progress.
const wakeDelay = 250 * time.Millisecond

// Run trims until ctx ends.
func (t *Trimmer) Run(ctx context.Context) {
	tick := time.NewTicker(t.cfg.Every)
	defer tick.Stop()
	for due := true; due; due = t.await(ctx, tick.C) {
		if err := t.Pass(ctx); err != nil && ctx.Err() == nil {
			t.log.Warn("retention trimming failed; will retry", "error", err)
		}
	}
}

// Wake asks for an early pass, after a command that may have made data removable has been applied. A nearly full disk
// depends on it: busy writers can use up the remaining space before the next regular pass. Wake does not block.
func (t *Trimmer) Wake() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// await returns true when a pass is due, and false when ctx ends.
//
// An early pass waits until every replica has the log up to the command that asked for it. Blocks are also log entries,
// so a replica that lacks a removed block needs a snapshot of the whole group. A regular pass does not wait.
func (t *Trimmer) await(ctx context.Context, tick <-chan time.Time) bool {
	var check <-chan time.Time
	var needed uint64
	for {
		select {
		case <-t.wake:
			if _, needed = t.followed(); check == nil {
				check = time.After(wakeDelay)
			}
		case <-check:
			if all, _ := t.followed(); all >= needed {
				return true
			}
			check = time.After(wakeDelay)
		case <-tick:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

func (t *Trimmer) followed() (all, here uint64) {
	if t.cfg.Followed == nil {
		return 0, 0
	}
	return t.cfg.Followed()
}
