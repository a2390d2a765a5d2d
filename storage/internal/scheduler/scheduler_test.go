package scheduler

import (
	"testing"
	"testing/synctest"
	"time"
)

// The holder may wait for a flush, and that for a compaction.
func TestCompactionsAreNotHeldForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New()
		done := r.Hold()
		time.Sleep(maxHold)
		synctest.Wait()
		if r.holders.Load() != 0 || len(r.woken) == 0 {
			t.Error("they are still held, or nobody is told")
		}
		if done(); r.holders.Load() != 0 {
			t.Errorf("they are held by %d", r.holders.Load())
		}
	})
}
