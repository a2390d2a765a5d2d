package ordered

import (
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestResultsKeepTheirOrder(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, cores := range []int{1, 2, 8} {
		runtime.GOMAXPROCS(cores)
		synctest.Test(t, func(t *testing.T) {
			const count = 1000
			var q Queue[int]
			for added, want := 0, 0; want < count; want++ {
				for ; added < count && !q.Full(); added++ {
					n := added
					q.Add(func() int {
						runtime.Gosched()
						return n
					})
				}
				if got := q.Next(); got != want {
					t.Fatalf("%d cores: result %d came in place of %d", cores, got, want)
				}
			}
		})
	}
}

func TestQueuesShareHalfOfTheCores(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		release := make(chan int)
		for range 3 {
			for abandoned := new(Queue[int]); !abandoned.Full(); {
				abandoned.Add(func() int {
					started.Add(1)
					return <-release
				})
			}
		}
		synctest.Wait()
		var q Queue[int]
		q.Add(func() int { return 1 })
		q.Add(func() int { return 2 })
		if sum := q.Next() + q.Next(); sum != 3 || started.Load() != 2 {
			t.Errorf("%d helpers run, and a queue without one computed %d", started.Load(), sum)
		}
		close(release)
		if synctest.Wait(); helpers.Load() != 0 {
			t.Errorf("%d helpers remain", helpers.Load())
		}
	})
}

func TestPanicOfAHelperReachesTheCaller(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	synctest.Test(t, func(t *testing.T) {
		var q Queue[int]
		q.Add(func() int { panic("planted") })
		q.Add(func() int { return 0 })
		synctest.Wait()
		defer func() {
			if p := fmt.Sprint(recover()); !strings.Contains(p, "planted") || !strings.Contains(p, "ordered.help") {
				t.Errorf("recovered %s", p)
			}
		}()
		q.Next()
	})
}
