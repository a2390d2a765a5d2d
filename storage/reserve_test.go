package storage

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSharesOfTheReserve(t *testing.T) {
	s := open(t, Config{
		Dir: "data", FS: NewCrashableMem(), MemtableBytes: 1 << 20, ReserveBytes: 100 << 20,
		FreeBytes: func(string) (free, total uint64, err error) { return 60 << 20, 1 << 30, nil },
	})
	defer mustClose(t, s)
	for share, full := range map[float64]bool{0: true, 0.25: true, 0.5: false, 1: false} {
		if err := s.CheckReserve(1<<10, share); errors.Is(err, ErrDiskFull) != full {
			t.Errorf("with 40%% of the reserve in use, a caller that may use %v of it got %v", share, err)
		}
	}
}

// A full node still writes a little. The journal must not keep that until its usual checkpoint.
func TestJournalStaysShortOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const free = 768 << 10 // three memtables
		v := openValueStore(t, Config{FS: NewCrashableMem(), FreeBytes: func(string) (uint64, uint64, error) { return free, 1 << 30, nil }})
		defer v.close()
		if err := v.CheckWritable(0); !errors.Is(err, ErrDiskFull) {
			t.Fatalf("got %v, want ErrDiskFull", err)
		}
		dir := v.disk.PathJoin(v.cfg.Dir, journalDir)
		for range 100 {
			set(t, v.Store, true, "row", strings.Repeat("x", 16<<10))
			time.Sleep(2 * time.Second)
			names, err := v.disk.List(dir)
			v.must(err)
			var total int64
			for _, name := range names {
				info, err := v.disk.Stat(v.disk.PathJoin(dir, name))
				v.must(err)
				total += info.Size()
			}
			if total > v.cfg.MemtableBytes {
				t.Fatalf("the journal has grown to %d bytes, with %d free", total, free)
			}
		}
	})
}

func TestEstimateBytesFollowsDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const values, valueBytes = 100, 8 << 10 // some in closed files, and some in the journal's tail
		v := openValueStore(t, Config{FS: NewCrashableMem()})
		defer v.close()
		rows := v.fill(2, values)
		want := func(group uint32, live int64) {
			t.Helper()
			time.Sleep(5 * time.Second)
			got, err := v.EstimateBytes(t.Context(), groupSpan(group, group))
			if want := live * valueBytes; err != nil || got < want || got > want+2*valueBytes {
				t.Errorf("group %d has %d bytes, %v; want about %d", group, got, err, want)
			}
		}
		want(1, values)
		v.remove(rows, Span{valueKey(1, 1, 0, 10), valueKey(1, 1, 0, values)})
		want(1, 10)
		want(2, values)
		want(3, 0)
	})
}
