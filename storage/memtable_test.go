package storage

import (
	"errors"
	"fmt"
	"testing"
	"time"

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
	// A compaction that ends between two reads replaces the cached table, so only reads without one are judged.
	var hits int64
	testenv.Within(t, time.Minute, "the compactions end", func() error {
		before := dbOf(s).Metrics()
		for range 2 {
			if _, ok := read(t, s, "row0"); !ok {
				t.Fatal("a row is lost")
			}
		}
		after := dbOf(s).Metrics()
		if hits = after.BlockCache.Hits - before.BlockCache.Hits; after.Compact.NumInProgress > 0 || after.Compact.Count != before.Compact.Count {
			return errors.New("a compaction has overlapped the reads")
		}
		return nil
	})
	if hits == 0 {
		t.Error("what was just read is not in the cache")
	}
}
