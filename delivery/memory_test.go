package delivery

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/host/memory"
)

func startPlanned(t *testing.T, c Source, to *shelf, plan *memory.Plan, s Stream) {
	go plan.Run(t.Context().Done())
	_, stop := run(Config{
		Streams: &fixed{streams: []Stream{s}}, Source: c, Plan: plan, Open: openerOf(func(string) destination.Store { return to }),
	})
	t.Cleanup(stop)
}

func TestWaitingBatchesGiveWayToOtherShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to, plan := newMemoryCluster(t, 8), newShelf(t), memory.NewPlan(memory.Plenty, DefaultMemory)
		startPlanned(t, c, to, plan, orders(900))
		for shard := range 8 {
			c.put(shard, strings.Repeat("x", 500<<10))
		}
		if time.Sleep(time.Minute); to.count() != 0 {
			t.Fatal("batches were sent early although memory is free")
		}
		plan.Share(memory.SQL).Add(plan.Pool())
		if time.Sleep(time.Second); to.count() != 4 {
			t.Errorf("%d batches were sent, want the 4 that exceed the share's minimum", to.count())
		}
	})
}

func TestBatchThatWaitedForMemoryHasManyRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to, plan := newMemoryCluster(t, 1), newShelf(t), memory.NewPlan(memory.Plenty, DefaultMemory)
		share := plan.Share(memory.Delivery)
		share.Add(share.Max())
		for range 3 {
			c.put(0, strings.Repeat("x", smallBytes))
		}
		startPlanned(t, c, to, plan, orders(0))
		time.Sleep(time.Minute)
		go func() { _ = share.Acquire(t.Context(), share.Max()) }() // another shard queues behind it
		synctest.Wait()
		share.Release(share.Max())
		if time.Sleep(time.Second); !c.delivered() {
			t.Errorf("%d objects do not have all records", to.count())
		}
	})
}

func TestSmallBatchesDoNotQueueForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to, plan := newMemoryCluster(t, 1), newShelf(t), memory.NewPlan(memory.Plenty, DefaultMemory)
		plan.Share(memory.Delivery).Add(DefaultMemory)
		c.put(0, "x")
		startPlanned(t, c, to, plan, orders(0))
		time.Sleep(time.Minute)
		if held := plan.Share(memory.SmallBatches).Used(); !c.delivered() || held != 0 {
			t.Errorf("delivered %q, and %d bytes are still held", to.contents(), held)
		}
	})
}

func TestBacklogIsNotCutIntoSmallBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to, plan := newMemoryCluster(t, 1), newShelf(t), memory.NewPlan(memory.Plenty, DefaultMemory)
		share := plan.Share(memory.Delivery)
		share.Add(share.Max())
		for range 3 {
			c.put(0, strings.Repeat("x", smallBytes/3)) // a record takes twice its size
		}
		startPlanned(t, c, to, plan, orders(0))
		time.Sleep(time.Minute)
		share.Release(share.Max())
		if time.Sleep(time.Second); !c.delivered() || to.count() != 1 {
			t.Errorf("got %d objects, want one with all records", to.count())
		}
	})
}
