package metadata

import (
	"sync"
	"sync/atomic"
	"testing"
)

// A caller waits for a change by the stream's ID, and then reads the stream by its name.
func TestNameIsNeverBehindID(t *testing.T) {
	w := newWorld(t)
	w.init(1)
	id := w.create("s", 1).ID
	var done atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer done.Store(true)
	reader.Go(func() {
		for !done.Load() {
			first, _ := w.m.StreamByID(id)
			if second, _ := w.m.Stream("s"); second.Settings().MaxRecordBytes() < first.Settings().MaxRecordBytes() {
				t.Error("the name gave an older version than the ID had given")
				return
			}
		}
	})
	for change := (SetMaxRecordSize{Name: "s", KiB: 1025}); change.KiB < 2048; change.KiB++ {
		w.must(&change)
	}
}

func TestSnapshotNeverHidesAStreamThatItHas(t *testing.T) {
	w := newWorld(t)
	w.init(1)
	id := w.create("s", 1).ID
	var done atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer done.Store(true)
	reader.Go(func() {
		for !done.Load() {
			_, byID := w.m.StreamByID(id)
			if _, byName := w.m.Stream("s"); !byID || !byName {
				t.Error("the stream was missing while a snapshot was installed")
				return
			}
		}
	})
	for range 2000 {
		before := w.stream("s")
		if err := w.m.Restore(w.store); err != nil {
			t.Fatal(err)
		}
		select {
		case <-before.Superseded():
		default:
			t.Fatal("the snapshot has not woken those who wait for a change of the stream")
		}
	}
}
