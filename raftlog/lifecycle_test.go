package raftlog

import (
	"bytes"
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
)

// The library may hear of a leader and apply entries before its start has returned. An entry
// without its data would then be taken for damage.
func TestEntriesAreWholeOnceTheLibraryRuns(t *testing.T) {
	store, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem(), MemtableBytes: 4 << 20, BlockCacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	none := func() uint64 { return 0 }
	logs, err := logstore.Open(logstore.Config{Group: 7, Store: store, Applied: none})
	if err != nil {
		t.Fatal(err)
	}
	defer logs.Close()
	data := entry.Encode(Entry{Command: []byte("x")}).Bytes()
	if err := logs.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: data}); err != nil {
		t.Fatal(err)
	}

	var got raft.Log
	_, tr := raft.NewInmemTransport("n")
	g, err := guard(tr, logs.Stuck, func() bool { return false }, logstore.Place{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput = "n", io.Discard
	r, err := newRaft(c, &raft.MockFSM{}, &backlog{Log: logs, committed: none, applied: none}, raft.NewInmemSnapshotStore(), g)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Shutdown().Error() }()
	if err := logs.GetLog(1, &got); err != nil || !bytes.Equal(got.Data, data) {
		t.Errorf("the entry has %d of %d bytes: %v", len(got.Data), len(data), err)
	}
}
