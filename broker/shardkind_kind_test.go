package broker_test

import (
	"errors"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/shardkind"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// The Raise command, and the row functions that shardlog exports for the same purpose,
// must both raise a group that has no rows yet.
func TestAnUnusedGroupIsRaised(t *testing.T) {
	const group, floor = 3, 1 << 51
	store, err := storage.Open(storage.Config{Dir: "db", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	m, batch := shardkind.Kind.NewMachine(group, store, nil), store.NewBatch()
	_, err = m.ApplyBatch(batch, []raftlog.Committed{{Index: 1, Term: 1, Command: shardkind.Kind.Raise(1, floor)}})
	err = errors.Join(err, batch.Commit(false), m.Restore(store))
	batch.Close()
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	if next, _ := m.Progress(); next != floor {
		t.Errorf("after Raise, the next position is %d", next)
	}

	k, v := shardlog.Unused(group)
	if v, err = shardlog.Restored(group, k, v, floor); err != nil {
		t.Fatal(err)
	}
	if next, ok, err := shardlog.NextPosition(group, k, v); next != floor || !ok || err != nil {
		t.Errorf("after Restored, the next position is %d: %v, %v", next, ok, err)
	}
}
