package storage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/internal/fswrap"
)

func numberedBlock(writer, n int) (k, value string) {
	return string(blockKey(uint64(writer), uint32(n)).Append(nil)), strings.Repeat(fmt.Sprintf("%03d%04d", writer, n), 10+n*n*37%1500)
}

func checkNumberedBlock(s *Store, writer, n int) error {
	k, want := numberedBlock(writer, n)
	got, closer, err := s.Get([]byte(k))
	if err != nil {
		return fmt.Errorf("block %d of writer %d: %w", n, writer, err)
	}
	defer closer.Close()
	if string(got) != want {
		return fmt.Errorf("block %d of writer %d has changed", n, writer)
	}
	return nil
}

// putNumberedBlock commits a block, and reads it back before and after its sync.
func putNumberedBlock(s *Store, writer, n int) error {
	k, value := numberedBlock(writer, n)
	b := s.NewBatch()
	b.SetBorrowed([]byte(k), []byte(value))
	synced, err := b.Begin()
	if err != nil {
		return err
	}
	return errors.Join(checkNumberedBlock(s, writer, n), synced(), checkNumberedBlock(s, writer, n))
}

// TestSwitchUnderLoad switches while several writers commit. On the real disk it also checks that
// reads through the page cache see what direct writes have added to the same page.
func TestSwitchUnderLoad(t *testing.T) {
	const writers = 4
	blocks := testenv.Size(60, 5000)
	for name, cfg := range map[string]Config{"memory": {Dir: "data", FS: NewCrashableMem()}, "disk": {Dir: t.TempDir(), FS: OSFS()}} {
		t.Run(name, func(t *testing.T) {
			cfg.MemtableBytes = testenv.Size[int64](128<<10, 8<<20)
			s := open(t, cfg)
			var running sync.WaitGroup
			for writer := range writers {
				running.Go(func() {
					for n := range blocks {
						if err := errors.Join(s.RaiseFormat(uint32(min(n/(writer+1), journalVersion))), putNumberedBlock(s, writer, n)); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			running.Wait()
			if names, err := cfg.FS.List(cfg.Dir); err != nil || slices.ContainsFunc(names, fswrap.IsPebbleLog) {
				t.Errorf("Pebble's logs remain in %v: %v", names, err)
			}
			if mem, ok := cfg.FS.(*MemFS); ok {
				cfg.FS = mem.CrashClone(CrashCloneCfg{})
			}
			mustClose(t, s)
			s = open(t, cfg)
			defer mustClose(t, s)
			for i := range writers * blocks {
				if err := checkNumberedBlock(s, i%writers, i/writers); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// TestFullDiskInJournal lets the journal run out of space at each of its operations in turn: in the
// switch, in commits, in rotation and in recovery. Nothing acknowledged may be lost.
func TestFullDiskInJournal(t *testing.T) {
	for failAt := int64(1); ; failAt++ {
		var operations atomic.Int64
		disk := NewCrashableMem()
		cfg := modelConfig(faultfs.Hook(disk, func(path string) error {
			if strings.Contains(path, journalDir) && operations.Add(1) >= failAt {
				return syscall.ENOSPC
			}
			return nil
		}))
		s, acknowledged := open(t, cfg), 0
		err := s.RaiseFormat(journalVersion)
		for range 12 { // after a failed switch, these go to Pebble's log
			if failed := putNumberedBlock(s, 0, acknowledged); failed == nil {
				acknowledged++
			} else if !s.journaled() || !errors.Is(failed, ErrDiskFull) || s.Err() == nil {
				t.Fatalf("operation %d: the commit returned %v, and the store %v", failAt, failed, s.Err())
			}
		}
		if err = errors.Join(err, s.Close()); err == nil {
			if s, err = Open(cfg); err == nil {
				mustClose(t, s)
				return
			}
		}
		if !errors.Is(err, ErrDiskFull) {
			t.Fatalf("operation %d: %v", failAt, err)
		}
		s = openJournaled(t, modelConfig(keepAll(disk)))
		for n := range acknowledged {
			if err := checkNumberedBlock(s, 0, n); err != nil {
				t.Errorf("operation %d: %v", failAt, err)
			}
		}
		mustClose(t, s)
	}
}

// Blocks reach the disk once. Their references fill no memtable, yet recovery stays short.
func TestBlocksAreWrittenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocks, blockBytes = 100, 64 << 10
		s := openJournaled(t, Config{Dir: "data", FS: NewCrashableMem(), MemtableBytes: 256 << 10})
		defer mustClose(t, s)
		for n := range uint32(blocks) {
			set(t, s, true, string(blockKey(1, n).Append(nil)), string(make([]byte, blockBytes)))
			synctest.Wait()
			if files := s.journal.applied.File() - s.journalFloor() + 1; files > 3 {
				t.Fatalf("recovery would read %d files", files)
			}
		}
		m := s.Metrics()
		if ratio := float64(m.WALBytes+m.FlushedBytes+m.CompactedBytes) / (blocks * blockBytes); ratio < 1 || ratio > 1.05 {
			t.Errorf("%.3f bytes were written per byte put", ratio)
		}
	})
}

// A corrupt block among the records to replay fails its own reads only.
func TestCorruptValueDoesNotStopRecovery(t *testing.T) {
	const path = "data/journal/0000000001.log"
	disk := NewCrashableMem()
	s := openJournaled(t, Config{Dir: "data", FS: disk})
	if err := errors.Join(putNumberedBlock(s, 0, 1), putNumberedBlock(s, 0, 2)); err != nil {
		t.Fatal(err)
	}
	crashed := keepAll(disk)
	mustClose(t, s)
	if err := faultfs.Flip(crashed, path, 100, 1); err != nil {
		t.Fatal(err)
	}
	s = open(t, Config{Dir: "data", FS: crashed})
	defer mustClose(t, s)
	if err := checkNumberedBlock(s, 0, 1); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), path) {
		t.Errorf("the corrupt block: %v", err)
	}
	if err := checkNumberedBlock(s, 0, 2); err != nil {
		t.Error(err)
	}
}

// Without the marker the store looks like one that has no journal, and must not open as one.
func TestLostFormatMarker(t *testing.T) {
	disk := written(t, openJournaled, false)
	for _, name := range storeFiles(t, disk) {
		if strings.HasPrefix(name, "marker.format-version") {
			if err := disk.Remove("data/" + name); err != nil {
				t.Fatal(err)
			}
		}
	}
	if _, err := Open(Config{Dir: "data", FS: disk}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Open returned %v", err)
	}
}

// When memtables fill by themselves, the floor follows their flushes and never passes them.
func TestFloorFollowsFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var forced atomic.Int32
		disk := NewCrashableMem()
		s := openJournaled(t, Config{Dir: "data", FS: disk, MemtableBytes: 64 << 10, Fault: func(at fault.Point, _ uint32) {
			if at == fault.JournalCheckpointed {
				forced.Add(1)
			}
		}})
		defer mustClose(t, s)
		forced.Store(0)
		for n := range 100 {
			set(t, s, false, rowKey(n), string(make([]byte, 8<<10)))
			synctest.Wait()
			crashed := open(t, Config{Dir: "data", FS: disk.CrashClone(CrashCloneCfg{}), ReadOnly: true, MemtableBytes: 64 << 10})
			if needed := crashed.journalFloor(); s.journalFloor() > needed {
				t.Errorf("the floor is file %d, but recovery needs file %d", s.journalFloor(), needed)
			}
			mustClose(t, crashed)
		}
		if s.journalFloor() < 5 || forced.Load() > 0 {
			t.Errorf("the floor is file %d, after %d forced flushes", s.journalFloor(), forced.Load())
		}
	})
}
