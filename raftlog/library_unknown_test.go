package raftlog_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// The library gives no vote to a candidate that its own configuration does not count.
// But that of a replica which lags is old: when a member is replaced while one is down,
// and the leader is then lost, only the new member can lead, and only the one that
// does not know it yet can vote for it. Raft wants the vote given.
func TestWhoLagsVotesForMembersItDoesNotKnow(t *testing.T) {
	testenv.IntegrationOnly(t)
	const id = 7
	p := newPair(t, id)
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	groups, nodes := map[string]*raftlog.Group{}, map[string]*node{"a": p.leader}
	late := nodeConfig{dir: filepath.Join(t.TempDir(), "store")}
	open := func(name string, c nodeConfig) {
		t.Helper()
		nodes[name] = p.start(name, c)
		var err error
		groups[name], err = nodes[name].host.Open(id, &ledger{group: id})
		must(err)
	}
	join := func(name string) {
		t.Helper()
		must(p.lead.AddLearner(ctx, name, 0))
		testenv.Eventually(t, name+" catches up", func() bool { return groups[name].Applied() >= p.lead.Applied() })
		must(p.lead.Promote(ctx, name, 0))
	}
	p.put(3)
	open("b", nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	join("b")
	open("c", late)
	join("c")
	nodes["c"].close()
	open("d", nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	join("d")
	must(p.lead.Remove(ctx, "b", 0))
	p.put(3)
	nodes["b"].close()
	nodes["a"].close()
	open("c", late)
	takesOver(ctx, t, groups["d"])
	put(t, groups["d"], p.count, p.count+3, sentRows, sentSize)
	for _, name := range []string{"c", "d"} {
		nodes[name].close()
	}
}
