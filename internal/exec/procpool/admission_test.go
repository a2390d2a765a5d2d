package procpool

import (
	"context"
	"testing"
	"testing/synctest"
)

func TestAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &admission{limit: load{8, 1024 << 20}, queues: make(map[string]*queue)}
		ctx, cancel := context.WithCancel(t.Context())
		call := func(f *Function, times int) {
			for range times {
				go func() { _ = a.enter(ctx, f, 0) }()
				synctest.Wait()
			}
		}
		expect := func(why string, f *Function, want int) {
			t.Helper()
			synctest.Wait()
			if got := a.queues[f.ID].running.processes; got != want {
				t.Fatalf("%s: %s runs %d times, want %d", why, f.ID, got, want)
			}
		}
		first, second, third := &Function{ID: "first"}, &Function{ID: "second"}, &Function{ID: "third"}
		call(first, 10)
		expect("one function gets half", first, 4)
		call(second, 10)
		expect("a quarter is kept", second, 2)
		call(third, 1)
		expect("the quarter is for new functions", third, 1)
		a.leave(third)
		a.leave(first)
		expect("the function with fewer goes first", second, 3)

		large := &Function{ID: "large", MemoryMB: 512}
		call(large, 1)
		expect("memory is limited", large, 0)
		a.leave(first)
		a.leave(second)
		expect("small functions do not starve a large one", large, 1)

		cancel()
		synctest.Wait()
		for _, f := range []*Function{first, first, second, second, large} {
			a.leave(f)
		}
		if len(a.queues) != 0 || a.running != (load{}) {
			t.Fatalf("left over: %v, %+v", a.queues, a.running)
		}
		ctx = t.Context()
		reserved := &Function{ID: "reserved", Concurrency: 2}
		call(reserved, 3)
		expect("its own limit applies", reserved, 2)
	})
}
