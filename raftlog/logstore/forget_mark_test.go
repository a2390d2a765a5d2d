package logstore

import (
	"errors"
	"testing"

	"github.com/runnel-io/runnel/storage"
)

// A watermark of which nothing can be read is a reason to remove a log, not to panic when that is done.
func TestLogWithARuinedWatermarkIsRemoved(t *testing.T) {
	disk := storage.NewCrashableMem()
	store, err := storage.Open(storage.Config{Dir: "store", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for group, mend := range map[uint32]func() error{
		1: func() error { return Forget(store, 1, func(*storage.Batch, Place) {}) },
		2: func() error { return Unvouch(store, 2) },
	} {
		cfg := Config{Group: group, Store: store, Applied: func() uint64 { return 0 }}
		if err := store.WriteFile(MarkName(cfg.Group), []byte("anything else")); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(cfg); !errors.Is(err, storage.ErrCorrupt) {
			t.Fatalf("opened: %v", err)
		}
		if err := mend(); err != nil {
			t.Fatal(err)
		}
		l, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
