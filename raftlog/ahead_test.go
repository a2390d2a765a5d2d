package raftlog

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// TestOneThatHasLedAnswersForItsDisk: a leader sends entries that its own disk still
// writes. When another takes over, the library answers yes for those of them that
// the other sends, without storing them: the first thing that it does in its new
// state must be to wait for the disk.
func TestOneThatHasLedAnswersForItsDisk(t *testing.T) { synctest.Test(t, formerLeaderWaitsForDisk) }

func formerLeaderWaitsForDisk(t *testing.T) {
	var held atomic.Pointer[chan struct{}]
	fs := faultfs.Hook(storage.NewCrashableMem(), func(path string) error {
		if gate := held.Load(); gate != nil && strings.HasSuffix(path, ".log") {
			<-*gate
		}
		return nil
	})
	store, err := storage.Open(storage.Config{Dir: "data", FS: fs})
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	g := newGroup(&Host{cfg: Config{Logger: log}}, 7)
	defer g.follower.stop()
	g.logs, err = logstore.Open(logstore.Config{
		Group: 7, Store: store, Logger: log,
		Applied: func() uint64 { return 0 }, Leads: func() bool { return true },
	})
	if err != nil {
		t.Fatal(err)
	}
	gate := make(chan struct{})
	held.Store(&gate)
	if err := g.logs.StoreLog(&raft.Log{Index: 1, Term: 1, Data: entry.Encode(entry.Entry{Command: []byte("put")}).Bytes()}); err != nil {
		t.Fatal(err)
	}
	g.observe(&raft.Observation{Data: raft.Leader}) // which has nothing to wait for
	done := make(chan struct{})
	go func() {
		defer close(done)
		g.observe(&raft.Observation{Data: raft.Follower})
	}()
	synctest.Wait()
	select {
	case <-done:
		t.Error("the group follows before its disk has what it has sent")
	default:
	}
	held.Store(nil)
	close(gate)
	<-done
	if synced := g.logs.Synced(1); synced != 1 {
		t.Errorf("on disk up to entry %d", synced)
	}
	if err := errors.Join(g.logs.Close(), store.Close()); err != nil {
		t.Fatal(err)
	}
}
