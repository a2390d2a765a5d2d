package logstore

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/storage"
)

func TestReadAfterCloseDoesNotReachTheStore(t *testing.T) {
	s, err := storage.Open(storage.Config{Dir: "store", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	l, err := Open(damageLog(s))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(l.StoreLog(damageEntry(1)), l.Close(), s.Close()); err != nil {
		t.Fatal(err)
	}
	if err := l.GetLog(1, new(raft.Log)); !errors.Is(err, storage.ErrClosed) {
		t.Fatalf("got %v, want ErrClosed", err)
	}
}
