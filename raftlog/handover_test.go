package raftlog_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
)

// A group has four voters while a replica moves. The leader and its successor are then no quorum, so
// the successor can have entries that are not committed.
func TestTransferLeavesNoOutcomeUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const id = 7
		cluster := startThree(t, id, raftlog.Truncation{})
		defer cluster.close()
		leader := cluster.groups[0]
		fourth := startNode(t, nodeConfig{dir: "data", fs: storage.NewCrashableMem(), version: journalVersion, edit: func(cfg *raftlog.Config) {
			cfg.NodeID, cfg.Transport = "d", cluster.net.Node("d")
		}})
		cluster.hosts = append(cluster.hosts, fourth)
		_, err := fourth.host.Open(id, &ledger{group: id})
		if err := errors.Join(err, leader.AddLearner(t.Context(), "d", 0), leader.Promote(t.Context(), "d", 0)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)

		cluster.net.Link("a", "c", simnet.Held)
		cluster.net.Link("a", "d", simnet.Held)
		before := leader.Propose(entryOf(id, 0, 1, 10))
		time.Sleep(10 * time.Millisecond)
		transferred := make(chan error, 1)
		go func() { transferred <- leader.Transfer(t.Context(), "b") }()
		time.Sleep(50 * time.Millisecond)
		during := leader.Propose(entryOf(id, 1, 1, 10))
		cluster.net.Heal()

		if _, err := before.Wait(t.Context()); err != nil {
			t.Errorf("the proposal before the transfer: %v", err)
		}
		if _, err := during.Wait(t.Context()); !errors.Is(err, raftlog.ErrNotLeader) {
			t.Errorf("the proposal during the transfer: got %v, want ErrNotLeader", err)
		}
		if err := <-transferred; err != nil {
			t.Fatal(err)
		}
		takesOver(t.Context(), t, cluster.groups[1])
	})
}
