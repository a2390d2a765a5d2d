package storage

import (
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

type countingLists struct {
	FS
	lists atomic.Int64
}

func (c *countingLists) List(dir string) ([]string, error) {
	c.lists.Add(1)
	return c.FS.List(dir)
}

// A store of 100 GB has 25,000 tables, and seals after every flush and compaction.
func TestSealFollowsTheListWithoutReadingTheDirectory(t *testing.T) {
	fs := &countingLists{FS: NewCrashableMem()}
	for range 3 { // each opening begins a new list
		s := open(t, Config{Dir: "store", FS: fs})
		before := fs.lists.Load()
		set(t, s, true, "k", "v")
		if err := s.Flush(); err != nil {
			t.Fatal(err)
		}
		if n := fs.lists.Load() - before; n != 0 {
			t.Errorf("a flush has read the directory %d times", n)
		}
		mustClose(t, s)

		desc, err := pebble.Peek("store", fs)
		if err != nil {
			t.Fatal(err)
		}
		value, _, err := readMark(fs, "store/"+sealName)
		if err != nil {
			t.Fatal(err)
		}
		if name, size, _ := decodeSeal(value); name != fs.PathBase(desc.ManifestFilename) || size == 0 {
			t.Fatalf("%d bytes of %s are sealed; in force is %s", size, name, desc.ManifestFilename)
		}
	}
}
