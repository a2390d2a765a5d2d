package journal

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/storage/faultfs"
)

func TestGoldenBytes(t *testing.T) {
	s := salt([]byte("saltsalt"))
	file := fileHeader{file: 2, previousEnd: 0x1234, salt: s}.append(nil)
	file = appendRecord(file, s, fileHeaderBytes, fileHeaderBytes, []Value{NewValue([]byte("123456789"))}, []byte("batch"))
	const want = `
		524e4c4a01000000 02000000 34120000 73616c7473616c74 354094a3
		73616c7473616c74 09000000 01000000 05000000 1c000000 35ecba2e e2d8dcd4
		313233343536373839
		09000000 839206e3 6261746368`
	if got := hex.EncodeToString(file); got != strings.Join(strings.Fields(want), "") {
		t.Errorf("the stored format has changed: %s", got)
	}
}

// Records that arrive during a sync can be read at once, wait for the disk, and share the next sync.
func TestGroupCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, disk := testConfig(vfs.NewMem()), make(chan struct{}, 1)
		cfg.Pass = func(at fault.Point) {
			if at == fault.JournalWritten {
				<-disk
			}
		}
		disk <- struct{}{}
		w := create(t, cfg, 0)
		var records []appended
		var done atomic.Int32
		for i := range byte(20) { // several chunks and two files
			r := put(w, bytes.Repeat([]byte{i}, 3000), nil)
			records = append(records, r)
			go func() {
				if w.Sync(r.end) == nil {
					done.Add(1)
				}
			}()
			synctest.Wait()
		}
		for _, synced := range []int{0, 1, 20} {
			synctest.Wait()
			if n := int(done.Load()); n != synced {
				t.Errorf("%d commits returned, want %d", n, synced)
			}
			for i, r := range records {
				got := make([]byte, len(r.value))
				if ok := w.ReadBuffered(got, r.at); ok != (i >= synced) || ok && !bytes.Equal(got, r.value) {
					t.Errorf("with %d records synced, record %d is misread (buffered: %t)", synced, i, ok)
				}
			}
			checkValues(t, cfg, records[:synced])
			disk <- struct{}{}
		}
		must(t, w.Close())
	})
}

func TestFailureIsFinal(t *testing.T) {
	failure := errors.New("the disk is gone")
	for failAt := range 9 { // the operations of a sync that starts a file
		left := 1000
		w := create(t, testConfig(faultfs.Hook(vfs.NewMem(), func(string) error {
			if left--; left == -1 {
				return failure
			}
			return nil
		})), 0)
		left = failAt
		put(w, make([]byte, 40<<10), nil)
		put(w, nil, nil)
		first := w.SyncAll()
		put(w, nil, nil)
		if !errors.Is(first, failure) || !errors.Is(w.SyncAll(), failure) || !errors.Is(w.Close(), failure) || left != -1 {
			t.Errorf("operation %d: got %v, followed by %d more operations", failAt, first, -1-left)
		}
	}
}

func TestUnsyncedRecordsAreBounded(t *testing.T) {
	w, value := create(t, testConfig(vfs.NewMem()), 0), make([]byte, 1<<20)
	for range 20 {
		must(t, w.Throttle())
		if put(w, value, nil); len(w.queue) > 2*maxBufferedBytes/len(value) || w.pool.bytes > pooledBytes {
			t.Fatalf("%d chunks are queued and %d bytes pooled", len(w.queue), w.pool.bytes)
		}
	}
	must(t, w.Close())
}

func TestOnlySmallSyncsWriteZerosAhead(t *testing.T) {
	for size, want := range map[int]bool{1 << 10: true, smallSyncBytes: false} {
		cfg := Config{FS: vfs.NewMem(), Dir: "/", FileBytes: 4 << 20, Aligned: true}
		w := create(t, cfg, 0)
		for range 2 * syncsAveraged {
			must(t, w.Sync(put(w, make([]byte, size), nil).end))
		}
		if ahead := len(readFile(t, cfg, 1)) - int(w.End().Offset()); ahead > pageBytes != want {
			t.Errorf("syncs of %d bytes left %d zeros", size, ahead)
		}
		must(t, w.Close())
	}
}
