package faultfs

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestLockWhileTheDiskIsCloned(t *testing.T) {
	var mu sync.Mutex
	var done atomic.Bool
	var cloner sync.WaitGroup
	defer cloner.Wait()
	defer done.Store(true)
	mem := vfs.NewCrashableMem()
	cloner.Go(func() {
		for !done.Load() {
			mu.Lock()
			mem.CrashClone(vfs.CrashCloneCfg{})
			mu.Unlock()
		}
	})
	for range 50_000 {
		lock, err := LinkUnder(mem, &mu).Lock("LOCK")
		if err != nil || lock.Close() != nil {
			t.Fatal(err)
		}
	}
}
