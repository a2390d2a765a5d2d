package flow

import (
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/host/memory"
)

func TestWaitingBatchesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waiting := memory.NewShare(10)
		m, admitted := NewPutMemory(memory.NewShare(8), waiting, 4), make(chan bool, 3)
		for range 3 {
			go func() { admitted <- m.Acquire(t.Context(), 6, 6) }()
			synctest.Wait()
		}
		if len(admitted) != 2 || !<-admitted || <-admitted || waiting.Used() != 6 {
			t.Fatal("the first batch must pass, the second wait and the third be refused")
		}
		if m.Release(6); !<-admitted || waiting.Used() != 0 {
			t.Errorf("%d bytes still wait", waiting.Used())
		}
	})
}

func TestSlowAnnouncedBatchDelaysNoOtherWhileThePoolIsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plan := memory.NewPlan(memory.Plenty, 0)
		plan.Share(memory.SQL).Add(plan.Pool())
		m := NewPutMemory(plan.Share(memory.Puts), plan.Share(memory.WaitingPuts), 11<<20)
		done, ok := m.Expect(t.Context(), 11<<20, 1<<20)
		if !ok || !m.Acquire(t.Context(), 1<<20, 0) {
			t.Fatal("a batch was refused")
		}
		if done(); plan.Share(memory.WaitingPuts).Used() != 0 {
			t.Error("the announced batch still counts")
		}
	})
}
