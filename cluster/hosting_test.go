package cluster

import (
	"errors"
	"testing"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Whoever opens a group when the cluster closes is awaited, and nobody does afterwards:
// such a group would go on for ever.
func TestNothingIsOpenedOnceClosed(t *testing.T) {
	n := startNode(t)
	ctx := testContext(t)
	n.hosting.Lock()
	closed := make(chan error, 1)
	go func() { closed <- n.Close(ctx) }()
	<-n.ctx.Done()
	err := n.openReplica(ctx, 1)
	n.hosting.Unlock()
	if err := <-closed; err != nil {
		t.Fatal(err)
	}
	if !errors.Is(err, ErrStopping) {
		t.Errorf("a group was opened while the cluster closes: %v", err)
	}
	if err := n.RestartReplica(ctx, 1); !errors.Is(err, ErrStopping) {
		t.Errorf("a group was opened by a cluster that is closed: %v", err)
	}
}

// If the metadata's log is lost while the store remembers a cluster, the node
// must not found a new one over it.
func TestLostMetadataIsNotBootstrappedAgain(t *testing.T) {
	files := storage.NewCrashableMem()
	store, err := storage.Open(storage.Config{Dir: "data", FS: files})
	if err != nil {
		t.Fatal(err)
	}
	b := store.NewBatch()
	b.Set(bootstrappedKey, []byte{1})
	if err := errors.Join(b.Commit(true), store.Close()); err != nil {
		t.Fatal(err)
	}
	_, err = openNode(t, files, Config{}, nil)
	wantCode(t, err, stream.CodeCorrupt, "metadata log is missing")
	n := startNode(t)
	if known, err := n.hasNodeRow(bootstrappedKey); err != nil || !known {
		t.Fatalf("%v %v", known, err)
	}
}
