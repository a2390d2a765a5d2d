package feed

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
)

func TestHungReadsDoNotStallOtherQueues(t *testing.T) {
	testHungReads(t, func(bytes int64) *Budget { return &Budget{Limit: bytes} })
}

func TestHungReadsDoNotStallOtherQueuesWhileMemoryIsShort(t *testing.T) {
	testHungReads(t, func(bytes int64) *Budget {
		b := &Budget{Limit: 8 * bytes}
		b.UseShare(memory.NewShare(bytes))
		return b
	})
}

func testHungReads(t *testing.T, newBudget func(bytes int64) *Budget) {
	for hung, delay := range map[int]time.Duration{1: 0, 3: 3 * slowRead} {
		synctest.Test(t, func(t *testing.T) {
			n, idle := open(t, 12, 100, nil)
			budget, repaired := newBudget(4*int64(idle.meta.Settings().MaxRecordBytes())), make(chan struct{})
			var feeds []*Feed
			for i := range hung + 1 {
				source := idle.source
				if i < hung {
					source.beforeRead = func(context.Context, uint32) error { <-repaired; return nil }
				}
				f, err := New(t.Context(), source, nil, budget, func() {})
				n.Must(err)
				f.ReadAhead()
				feeds = append(feeds, f)
				synctest.Wait()
			}
			time.Sleep(delay + 10*budgetRetry)
			if got := len(take(feeds[hung], 100)); got != 100 {
				t.Errorf("beside %d hung queues, another got %d records", hung, got)
			}
			close(repaired)
			time.Sleep(2 * maxBackoff)
			for i, f := range feeds {
				if got := len(take(f, 100)); i < hung && got != 100 {
					t.Errorf("after the repair, queue %d got %d records", i, got)
				}
				f.Close()
			}
			if synctest.Wait(); budget.Used() != 0 {
				t.Errorf("closed feeds hold %d bytes", budget.Used())
			}
		})
	}
}
