package faultfs

import (
	"io"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestReuseForWriteWhileTheDiskIsCloned(t *testing.T) {
	mem := vfs.NewCrashableMem()
	fs := Hook(mem, func(string) error { return nil })
	write := func(f vfs.File, err error) {
		t.Helper()
		if err == nil {
			_, err = f.Write([]byte("log"))
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
	}
	write(fs.Create("a", vfs.WriteCategoryUnspecified))

	var done atomic.Bool
	var cloner sync.WaitGroup
	defer cloner.Wait()
	defer done.Store(true)
	cloner.Go(func() {
		for !done.Load() {
			mem.CrashClone(vfs.CrashCloneCfg{})
		}
	})
	for range 5000 {
		write(fs.ReuseForWrite("a", "b", vfs.WriteCategoryUnspecified))
		write(fs.ReuseForWrite("b", "a", vfs.WriteCategoryUnspecified))
	}

	f, err := fs.Open("a")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got, err := io.ReadAll(f); string(got) != "log" {
		t.Errorf("a reused file must be overwritten from its start: got %q, %v", got, err)
	}
}
