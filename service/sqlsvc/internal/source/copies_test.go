package source

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
)

// Each shard's backlog is copied before the next one's begins, so the bound must wait for the last shard.
func TestArrivalTimesHoldWhileACopyIsFilled(t *testing.T) {
	testbroker.EachSource(t, synctest.Test, func(t *testing.T, foreign bool) {
		const count = 5*3 + 3
		n := testbroker.Start(t)
		c, baseMs := testbroker.NewCopy(t, n.Broker, "in", 5, foreign), time.Now().Add(-time.Hour).UnixMilli()
		resume := func(f *Feed) *Feed {
			return newFeed(n, Config{ArrivalTime: f.cfg.ArrivalTime, Cursor: f.Cursor(), TimeMs: f.timeMs})
		}
		start := func(cfg Config, count int, reopen func(*Feed) *Feed) chan []seenRow {
			rows := make(chan []seenRow, 1)
			go func() { rows <- collect(t, newFeed(n, cfg), count, reopen) }()
			return rows
		}
		ordered := Config{ArrivalTime: true}
		live, resumed, unordered := start(ordered, count, nil), start(ordered, count, resume), start(Config{}, count, resume)
		later := start(Config{ArrivalTime: true, Cursor: Cursor{SinceMs: baseMs + 7}}, count-7, nil)
		fill := func(shard uint32, i int) {
			c.Append(shard, baseMs+int64(i), strconv.Itoa(i))
			time.Sleep(1100 * time.Millisecond)
		}
		for shard := range 5 {
			for round := range 3 {
				fill(uint32(shard), 5*round+4-shard)
			}
		}
		c.Split(0, 7)
		fill(8, 16)
		c.Split(1, 5)
		fill(6, 15)
		c.Promote()
		n.Put("in", "17")

		sorted := slices.SortedFunc(slices.Values(<-unordered), func(a, b seenRow) int { return int(a.n - b.n) })
		for name, rows := range map[string][]seenRow{"live": <-live, "resumed": <-resumed, "later": <-later, "replayed": <-start(ordered, count, nil), "unordered": sorted} {
			for i, r := range rows {
				if r.n != int64(count-len(rows)+i) {
					t.Fatalf("%s: got %v", name, rows)
				}
			}
		}
	})
}

func TestWindowOverACopyClosesWhenItIsComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		c, endMs := testbroker.NewCopy(t, n.Broker, "in", 2, false), time.Now().Add(-time.Hour).UnixMilli()
		f := newFeed(n, Config{ArrivalTime: true})
		for _, completeMs := range []int64{endMs - 1, endMs} {
			c.Complete(completeMs)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			b, err := f.Next(ctx, endMs)
			if cancel(); (err == nil) != (completeMs == endMs) || err == nil && b.Bound != endMs {
				t.Fatalf("%d ms before the window is complete: %+v, %v", endMs-completeMs, b, err)
			}
		}
	})
}

func TestExpiryInALaggingCopyIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		c, arrivedMs := testbroker.NewCopy(t, n.Broker, "in", 1, false), time.Now().Add(-10*time.Hour).UnixMilli()
		c.Append(0, arrivedMs, "1")
		f := newFeed(n, Config{})
		collect(t, f, 1, nil)
		var later Batch
		if f.checkRetention(&later, arrivedMs+(25*time.Hour).Milliseconds()); later.Expired == nil {
			t.Errorf("the cursor %+v is ahead of the copy, which ends at %d", f.Cursor(), arrivedMs)
		}
	})
}
