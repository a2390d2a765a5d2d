package raftlog

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
)

// TestBacklog counts what is committed and not applied, and nothing else.
func TestBacklog(t *testing.T) {
	testenv.IntegrationOnly(t)
	store, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem(), MemtableBytes: 64 << 20, BlockCacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	var committed, applied uint64
	logs, err := logstore.Open(logstore.Config{Group: 7, Store: store, Applied: func() uint64 { return applied }})
	if err != nil {
		t.Fatal(err)
	}
	defer logs.Close()
	b := &backlog{Log: logs, committed: func() uint64 { return committed }, applied: func() uint64 { return applied }}
	put := func(from, to, term uint64) {
		t.Helper()
		for i := from; i <= to; i++ {
			e := Entry{Command: make([]byte, 1<<20)}
			if err := b.StoreLog(&raft.Log{Index: i, Term: term, Type: raft.LogCommand, Data: entry.Encode(e).Bytes()}); err != nil {
				t.Fatal(err)
			}
		}
	}
	expect := func(full bool) {
		t.Helper()
		if b.full() != full {
			t.Errorf("%d bytes of %d entries wait to be applied: full is %v", b.bytes, b.ready, !full)
		}
	}
	put(1, 40, 1)
	expect(false) // none of it is committed
	committed = 20
	expect(false)
	committed = 40
	expect(true)
	applied = 20
	expect(false)
	put(41, 60, 1)
	if err := b.DeleteRange(51, 60); err != nil {
		t.Fatal(err)
	}
	committed = 60
	expect(false)
	if b.ready != 30 || len(b.entries) != 30 {
		t.Errorf("%d of %d entries wait", b.ready, len(b.entries))
	}
	put(51, 60, 2)
	expect(true)
	applied = 60
	expect(false)
	if b.bytes != 0 || b.ready != 0 || len(b.entries) != 0 {
		t.Errorf("%d bytes, %d of %d entries wait", b.bytes, b.ready, len(b.entries))
	}
}

func TestLastUnappliedSkipsEntriesWithoutData(t *testing.T) {
	var committed, applied uint64
	b := &backlog{committed: func() uint64 { return committed }, applied: func() uint64 { return applied }}
	b.count([]*raft.Log{
		{Index: 1, Type: raft.LogCommand, Data: []byte("c")},
		{Index: 2, Type: raft.LogNoop},
		{Index: 3, Type: raft.LogConfiguration, Data: []byte("m")},
		{Index: 4, Type: raft.LogBarrier},
		{Index: 5, Type: raft.LogCommand, Data: []byte("c")},
	})
	for _, step := range []struct{ committed, applied, want uint64 }{{0, 0, 0}, {2, 0, 1}, {4, 0, 3}, {4, 3, 0}, {5, 3, 5}, {5, 5, 0}} {
		committed, applied = step.committed, step.applied
		if got := b.lastUnapplied(); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}
