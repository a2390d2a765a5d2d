package storage

import (
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// What is committed without a sync before a new memtable survives with a later
// synced commit, though that is in another log.
func TestNewMemtableKeepsTheOrder(t *testing.T) { onBothLogs(t, testNewMemtableKeepsTheOrder) }

func testNewMemtableKeepsTheOrder(t *testing.T, open opener) {
	fs := NewCrashableMem()
	s := open(t, Config{Dir: "data", FS: fs})
	for i := range 20 {
		before, after := fmt.Sprint("before", i), fmt.Sprint("after", i)
		set(t, s, false, before, "1")
		if _, err := dbOf(s).AsyncFlush(); err != nil {
			t.Fatal(err)
		}
		set(t, s, true, after, "1")
		crashed := open(t, Config{Dir: "data", FS: fs.CrashClone(CrashCloneCfg{})})
		for _, k := range []string{before, after} {
			if _, ok := read(t, crashed, k); !ok {
				t.Errorf("%s is lost", k)
			}
		}
		mustClose(t, crashed)
	}
	mustClose(t, s)
}

// Memtables take nothing off the cache that is meant for tables.
func TestCacheBesideMemtables(t *testing.T) {
	testenv.SlowUnderRace(t)
	const mib = 1 << 20
	s := open(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: mib, BlockCacheBytes: mib})
	defer mustClose(t, s)
	for i := range 8 * 16 { // memtables grow to their full size only by and by
		set(t, s, true, fmt.Sprint("row", i), string(make([]byte, mib/16)))
	}
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, ok := read(t, s, "row0"); !ok {
			t.Fatal("a row is lost")
		}
	}
	if hits := s.Metrics().CacheHits; hits == 0 {
		t.Error("what was just read is not in the cache")
	}
}
