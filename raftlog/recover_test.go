package raftlog_test

import (
	"testing"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// A replica that got a snapshot, and no entry since, has everything and no log.
func TestRecoverAfterASnapshot(t *testing.T) {
	p, disk := newPair(t, 1), nodeConfig{dir: "store", fs: storage.NewCrashableMem()}
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	p.startFollower(disk)
	p.join()
	p.same()
	p.follower.close()
	p.cut()
	p.startFollower(disk)
	p.same()
	p.follower.close()
	p.leader.close()

	n := p.start("b", disk)
	defer n.close()
	cfg := raftlog.Config{Store: n.store, FS: disk.fs}
	if s, errs := raftlog.Inspect(cfg, p.id); s.Last != 0 || len(errs) > 0 {
		t.Fatalf("there was to be no log: %+v, %v", s, errs)
	}
	if err := raftlog.Recover(cfg, p.id, "b", func(uint64) [][]byte { return nil }); err != nil {
		t.Fatal(err)
	}
	g, l := n.ready(p.id)
	put(t, g, p.count, p.count+1, sentRows, sentSize)
	checkLedger(t, l, p.count+1)
}
