package cluster

import (
	"sync/atomic"
	"testing"
)

// A call that began a task just as the last one ended had Close panic.
func TestTaskMayBeginWhileAllAreWaitedFor(t *testing.T) {
	for range 1000 {
		var all taskSet
		var ended atomic.Bool
		last := make(chan struct{})
		all.Go(func() {
			ended.Store(true)
			close(last)
		})
		go func() {
			<-last
			for range 10 {
				all.Go(func() {})
			}
		}()
		if all.Wait(); !ended.Load() {
			t.Fatal("a task was not waited for")
		}
	}
}
