package raftlog_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
)

// TestLeaderThatCanNotReadItsState is issue 522 of the library: a leader that needs to
// send its state and can not read it leads on for ever, and whoever waits for the
// state waits for ever. It must go out of service, so that another sends its own.
func TestLeaderThatCanNotReadItsState(t *testing.T) {
	const id = 7
	p := newPair(t, id)
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	b, late := nodeConfig{dir: "store", fs: storage.NewCrashableMem()}, nodeConfig{dir: filepath.Join(t.TempDir(), "store")}
	p.startFollower(b)
	other, others := p.follow, p.follower
	third := p.start("c", late)
	if _, err := third.host.Open(id, &ledger{group: id}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	p.put(5)
	for _, name := range []string{"b", "c"} {
		if err := p.lead.AddLearner(ctx, name, 0); err != nil {
			t.Fatal(err)
		}
		if err := p.lead.Promote(ctx, name, 0); err != nil {
			t.Fatal(err)
		}
	}
	third.close()
	p.cut() // what c lacks is no entry any more
	p.leds.look(func() { p.leds.unreadable = storage.ErrCorrupt })
	third = p.start("c", late)
	l := &ledger{group: id}
	behind, err := third.host.Open(id, l)
	if err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the state comes from another node", func() bool { return behind.Applied() >= other.Applied() && other.Applied() > 0 })
	if s := p.lead.Status(); s.State != "quarantined" {
		t.Errorf("the node that can not read its state is %s", s.State)
	}
	next := other
	if id := other.LeaderID(); id == "c" {
		next = behind
	}
	takesOver(ctx, t, next)
	put(t, next, p.count, p.count+5, sentRows, sentSize)
	testenv.Eventually(t, "all is applied", func() bool { return behind.Applied() >= other.Applied() })
	for _, n := range []*node{third, others, p.leader} {
		n.close()
	}
}
