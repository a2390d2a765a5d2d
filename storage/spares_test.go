package storage

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/internal/journal"
)

// recycleCounter counts the spares that become journal files.
type recycleCounter struct {
	FS
	count *atomic.Int64
}

func (c recycleCounter) Unwrap() FS { return c.FS }

func (c recycleCounter) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if journal.IsFile(to) {
		c.count.Add(1)
	}
	return c.FS.ReuseForWrite(from, to, category)
}

// recycling is a store whose first journal file is closed, and full of rows of groups 1 and 2.
type recycling struct {
	*valueStore
	rows blockRows
	last []byte // the last value in that file, of group 1
}

func openRecycling(t *testing.T, cfg Config, version uint32) *recycling {
	if cfg.FreeBytes == nil {
		cfg.FreeBytes = func(string) (uint64, uint64, error) { return 1 << 40, 1 << 40, nil }
	}
	r := &recycling{valueStore: openValueStore(t, cfg), rows: blockRows{}}
	r.must(r.RaiseFormat(version))
	r.put(2, 0)
	for i := range 50 {
		r.last = r.put(1, i)
	}
	r.must(r.retireJournalFile())
	return r
}

func (r *recycling) put(group uint32, i int) []byte {
	k, value := string(valueKey(group, 1, 0, i)), randomValue(uint64(group)<<32|uint64(i), 8<<10)
	set(r.t, r.Store, true, k, string(value))
	r.rows[k] = value
	return value
}

// free deletes groups 1 to last. The first file is rewritten if group 2 stays, and otherwise removed.
func (r *recycling) free(last uint32, wantSpares uint64) {
	r.t.Helper()
	r.remove(r.rows, groupSpan(1, last))
	r.drain()
	r.wantSpares(wantSpares)
}

func (r *recycling) wantSpares(want uint64) {
	r.t.Helper()
	paths, total := r.closedFiles()
	if got := strings.Count(strings.Join(paths, " "), ".part"); uint64(got) != want {
		r.t.Fatalf("the closed files are %v, want %d spares", paths, want)
	}
	if m := r.Metrics(); m.ValueBytes != uint64(total) || m.ValueFiles != uint64(len(paths)) || want > 0 && m.DeadBytes < m.ValueBytes*9/10 {
		r.t.Fatalf("%d files have %d bytes, but the metrics say %d and %d, with %d dead", len(paths), total, m.ValueFiles, m.ValueBytes, m.DeadBytes)
	}
}

func (r *recycling) firstFile() string {
	return r.disk.PathJoin(r.cfg.Dir, journalDir, journal.FileName(1))
}

func TestDeletedValuesLeaveSparesAndRecycledFiles(t *testing.T) {
	for _, state := range []string{"spare", "recycled"} {
		for _, event := range []string{"idle", "short of space", "rotation", "stop", "power cut"} {
			t.Run(state+"/"+event, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					disk := NewCrashableMem()
					sized := &faultfs.Sized{FS: disk, TotalBytes: 1 << 40}
					r := openRecycling(t, Config{FS: sized, FreeBytes: freeBytes(sized)}, newestVersion)
					defer func() { r.close() }()
					r.free(1, 1)
					if state == "recycled" {
						r.must(r.retireJournalFile())
						r.put(3, 0)
					}
					if time.Sleep(journal.SpareLifetime - time.Minute); !r.holds(r.last) {
						t.Fatal("the file was not kept")
					}
					switch event {
					case "idle":
						time.Sleep(time.Minute + spareCheckInterval)
					case "short of space":
						sized.UsedBytes.Store(sized.TotalBytes * 5 / 6)
						time.Sleep(spareCheckInterval)
					case "rotation":
						r.must(r.retireJournalFile())
						r.must(r.retireJournalFile())
					case "stop":
						r.close()
						r.valueStore = openValueStore(t, Config{FS: disk, ReadOnly: true})
					case "power cut":
						after := disk.CrashClone(CrashCloneCfg{})
						r.close()
						r.valueStore = openValueStore(t, Config{FS: after, ReadOnly: true})
						r.want(r.rows)
						r.close()
						r.valueStore = openValueStore(t, Config{FS: after})
					}
					if r.holds(r.last) {
						t.Error("a deleted value is still on disk")
					}
					r.want(r.rows)
				})
			})
		}
	}
}

// The old name of a recycled file would hide the rewritten copy from a store that is opened read-only.
func TestSpareLosesItsNameDurably(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := NewCrashableMem()
		r := openRecycling(t, Config{FS: disk}, newestVersion)
		defer r.close()
		r.free(1, 1)
		if _, err := disk.CrashClone(CrashCloneCfg{}).Stat(r.firstFile()); !isNotExist(err) {
			t.Errorf("after a power cut, looking for the old name returned %v", err)
		}
	})
}

func TestFilesThatAreNotRecycled(t *testing.T) {
	flip := func(r *recycling) {
		path, at := r.find(r.last)
		r.must(faultfs.Flip(r.disk, path, at, 1))
	}
	read := func(r *recycling) {
		it, err := r.NewIter(groupSpan(1, 1).Lo, groupSpan(1, 1).Hi)
		r.must(err)
		if _, err := readBlockRows(it); err == nil {
			r.t.Fatal("the read did not fail")
		}
	}
	for name, prepare := range map[string]func(*recycling, *faultfs.BadSectors, *faultfs.Sized){
		"corrupt":        func(r *recycling, _ *faultfs.BadSectors, _ *faultfs.Sized) { flip(r); read(r) },
		"bad sector":     func(r *recycling, bad *faultfs.BadSectors, _ *faultfs.Sized) { bad.Add(r.find(r.last)); read(r) },
		"short of space": func(_ *recycling, _ *faultfs.BadSectors, s *faultfs.Sized) { s.UsedBytes.Store(s.TotalBytes * 5 / 6) },
	} {
		t.Run(name, func(t *testing.T) {
			var bad faultfs.BadSectors
			sized := &faultfs.Sized{FS: bad.Wrap(NewCrashableMem()), TotalBytes: 1 << 40}
			r := openRecycling(t, Config{FS: sized, FreeBytes: freeBytes(sized)}, newestVersion)
			defer r.close()
			prepare(r, &bad, sized)
			r.free(2, 0)
		})
	}
	t.Run("before version 7", func(t *testing.T) {
		r := openRecycling(t, Config{FS: NewCrashableMem()}, repairVersion)
		defer r.close()
		r.free(2, 0)
	})
	t.Run("hard link", func(t *testing.T) {
		r := openRecycling(t, Config{Dir: t.TempDir()}, newestVersion)
		defer r.close()
		r.must(os.Link(r.firstFile(), filepath.Join(t.TempDir(), "copy")))
		r.free(2, 0)
	})
}

// On a disk, direct writes replace pages that readers have cached, and stale bytes are truncated.
func TestRecyclingOnDisk(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux recycles files")
	}
	r := openRecycling(t, Config{Dir: t.TempDir()}, newestVersion)
	defer r.close()
	r.want(r.rows)
	r.free(1, 1)
	r.must(r.retireJournalFile())
	path := filepath.Join(r.cfg.Dir, journalDir, journal.FileName(r.journalFloor()))
	content := func() []byte {
		b, err := os.ReadFile(path)
		r.must(err)
		return b
	}
	for i := range 5 {
		if !bytes.Contains(content(), r.last) {
			t.Fatal("the file was not recycled")
		}
		r.put(3, i)
		r.want(r.rows)
	}
	r.must(r.expireSpares(true))
	if size := len(content()); size > 6*8<<10 {
		t.Errorf("the file has %d bytes after its stale bytes were cut", size)
	}
	r.put(3, 5)
	r.want(r.rows)
}
