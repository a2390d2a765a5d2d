package journal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const staleText = "stale value "

// formerFile returns a journal file whose records are valid, prove each other durable, and hold staleText.
func formerFile(size int) []byte {
	s := salt([]byte("old salt"))
	file := fileHeader{file: 1, salt: s}.append(nil)
	for len(file) < size {
		at := uint32(len(file))
		file = appendRecord(file, s, at, at, []Value{NewValue(bytes.Repeat([]byte(staleText), 40))}, []byte(staleText))
	}
	return file
}

// offer gives the writer a spare, by way of file 0, which no journal uses.
func offer(t testing.TB, disk vfs.FS, w *Writer, content []byte) error {
	t.Helper()
	f, err := disk.Create(w.cfg.path(0), vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.Write(bytes.Clone(content))
	must(t, errors.Join(err, f.Sync(), f.Close()))
	w.out.spares.noteUse()
	kept, err := w.Recycle(0, func() bool { return true })
	if err == nil && !kept {
		t.Fatal("the file was not kept as a spare")
	}
	return err
}

func hasStaleBytes(t testing.TB, cfg Config, file uint32) bool {
	t.Helper()
	return bytes.Contains(readFile(t, cfg, file), []byte(staleText))
}

// countingFS counts the bytes that aligned writes put into files, and the writes that extend one.
type countingFS struct {
	vfs.FS
	bytes, extensions int
}

func (c *countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	return countingFile{f, c}, err
}

func (c *countingFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.ReuseForWrite(from, to, category)
	return countingFile{f, c}, err
}

type countingFile struct {
	vfs.File
	counts *countingFS
}

func (f countingFile) WriteAt(p []byte, offset int64) (int, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if f.counts.bytes += len(p); offset+int64(len(p)) > info.Size() {
		f.counts.extensions++
	}
	return f.File.WriteAt(p, offset)
}

// The counts depend on sizes alone, so the test does not wait for the disk.
func (countingFile) SyncData() error { return nil }

// Each sync writes one page more than its records on average, because it repeats a partial page and pads another.
func TestBytesWrittenPerByteAppended(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux recycles files and allocates ahead")
	}
	const fileBytes = 4 << 20
	for _, c := range []struct {
		syncBytes  int
		recycled   bool
		ratio      float64
		extensions int
	}{
		{1300, false, 5.2, 16},
		{1300, true, 4.2, 0},
		{8 << 10, false, 2.55, 16},
		{8 << 10, true, 1.52, 0},
		{16 << 10, false, 1.27, 1},
		{16 << 10, true, 1.27, 0},
	} {
		t.Run(fmt.Sprintf("%d bytes, recycled=%t", c.syncBytes, c.recycled), func(t *testing.T) {
			disk := &countingFS{FS: vfs.Default}
			w := create(t, Config{FS: disk, Dir: t.TempDir(), FileBytes: fileBytes, Aligned: true, Roomy: func() bool { return true }}, 0)
			value := make([]byte, c.syncBytes)
			for w.End().Offset() < fileBytes/2 {
				must(t, w.Sync(put(w, value, nil).end))
			}
			if c.recycled {
				must(t, offer(t, vfs.Default, w, formerFile(fileBytes)))
			}
			w.Rotate()
			disk.bytes, disk.extensions = 0, 0
			for w.End().Offset() < fileBytes-64<<10 {
				must(t, w.Sync(put(w, value, nil).end))
			}
			if ratio := float64(disk.bytes) / float64(w.End().Offset()); ratio > c.ratio || disk.extensions > c.extensions {
				t.Errorf("%.2f bytes per byte and %d extending writes, want at most %.2f and %d", ratio, disk.extensions, c.ratio, c.extensions)
			}
			must(t, w.Close())
		})
	}
}

func TestAllocatedSpaceIsReturned(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux allocates ahead")
	}
	for _, event := range []string{"no room", "rotation", "stop", "kill"} {
		cfg := Config{FS: &countingFS{FS: vfs.Default}, Dir: t.TempDir(), FileBytes: 1 << 20, Aligned: true}
		cfg.Roomy = func() bool { return event != "no room" }
		w := create(t, cfg, 0)
		for w.End().File() == 1 {
			must(t, w.Sync(put(w, make([]byte, 2*smallSyncBytes), nil).end))
		}
		end := w.End()
		if size := len(readFile(t, cfg, 2)); (size == int(cfg.FileBytes)) != cfg.Roomy() {
			t.Errorf("%s: the second file starts with %d bytes", event, size)
		}
		switch event {
		case "rotation":
			w.Rotate()
		case "kill":
			must(t, w.out.close())
			w = create(t, cfg, end)
		}
		must(t, w.Close())
		if size := len(readFile(t, cfg, 2)); size > roundUp(int(end.Offset()), pageBytes) {
			t.Errorf("%s: the file keeps %d bytes for %d of records", event, size, end.Offset())
		}
	}
}

func TestSparesFollowTheWritersPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{FS: vfs.NewMem(), Dir: "/", FileBytes: 8 * largeSyncBytes}
		w := create(t, cfg, 0)
		fill := func(files uint32, syncBytes int) {
			for last := w.End().File() + files; w.End().File() < last; {
				must(t, w.Sync(put(w, make([]byte, syncBytes), nil).end))
			}
		}
		next := uint32(1)
		wantKept := func(offered, want int) {
			t.Helper()
			for range offered {
				_, err := w.Recycle(next, func() bool { return true })
				must(t, err)
				next++
			}
			if got, _, _ := w.Spares(); got != uint64(want) {
				t.Fatalf("%d of %d files were kept, want %d", got, offered, want)
			}
			must(t, w.RemoveSpares(true))
		}
		fill(8, 4*largeSyncBytes)
		wantKept(1, 0)
		fill(3, largeSyncBytes/2)
		wantKept(5, 3)
		fill(2*maxSpares, largeSyncBytes/2)
		wantKept(maxSpares+1, maxSpares)
		time.Sleep(SpareLifetime)
		wantKept(1, 0)
		must(t, w.Close())
	})
}

func TestMissingSpareIsSkipped(t *testing.T) {
	cfg := testConfig(vfs.NewMem())
	w := create(t, cfg, 0)
	must(t, offer(t, cfg.FS, w, formerFile(int(cfg.FileBytes))))
	must(t, cfg.FS.Remove(cfg.sparePath(0)))
	w.Rotate()
	records := []appended{put(w, []byte("value"), []byte("batch"))}
	must(t, w.Close())
	if n, err := replayed(t, cfg, records); n != 1 || err != nil {
		t.Errorf("%d records, want 1: %v", n, err)
	}
}

// killedOnDisk returns a journal whose second file was recycled and has one record.
func killedOnDisk(t testing.TB, fileBytes uint32) (Config, appended) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux recycles files")
	}
	cfg := Config{FS: vfs.Default, Dir: t.TempDir(), FileBytes: fileBytes, Aligned: true}
	w := create(t, cfg, 0)
	must(t, offer(t, cfg.FS, w, formerFile(int(fileBytes))))
	w.Rotate()
	r := put(w, []byte("value"), []byte("batch"))
	must(t, errors.Join(w.SyncAll(), w.out.close()))
	return cfg, r
}

func TestStartTruncatesOnlyItsOwnFile(t *testing.T) {
	for _, linked := range []bool{false, true} {
		cfg, r := killedOnDisk(t, 32<<10)
		if linked {
			must(t, os.Link(cfg.path(2), cfg.FS.PathJoin(cfg.Dir, "copy")))
		}
		end, err := Recover(cfg, Start, func([]byte, Position) error { return nil })
		must(t, err)
		must(t, create(t, cfg, end).Close())
		if size := len(readFile(t, cfg, 2)); end != r.end || (size == int(end.Offset())) == linked {
			t.Errorf("linked %t: the records end at %x, and the file has %d bytes", linked, end, size)
		}
		checkValues(t, cfg, []appended{r})
	}
}

// BenchmarkReplayOfStaleBytes measures a start after a crash at the beginning of a recycled file.
func BenchmarkReplayOfStaleBytes(b *testing.B) {
	cfg, _ := killedOnDisk(b, 64<<20)
	for b.Loop() {
		must(b, cfg.withFile(2, func(r *reader) error { dropCache(r.file); return nil }))
		_, err := Replay(cfg, Start, func([]byte, Position) error { return nil })
		must(b, err)
	}
}
