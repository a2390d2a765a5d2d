package raftlog_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
)

// threesome is a group of three voters over a simulated network.
type threesome struct {
	net    *simnet.Net
	hosts  []*node
	groups []*raftlog.Group
}

func startThree(t *testing.T, id raftlog.GroupID, c raftlog.Truncation) *threesome {
	return startThreeAt(t, journalVersion, id, c)
}

func startThreeAt(t *testing.T, version uint32, id raftlog.GroupID, c raftlog.Truncation) *threesome {
	three := &threesome{net: simnet.New(rand.New(rand.NewPCG(1, 1)))}
	three.net.SetWeather(simnet.Weather{MinDelay: time.Millisecond, MaxDelay: 2 * time.Millisecond})
	for _, name := range simNodes {
		wire := three.net.Node(name)
		n := startNode(t, nodeConfig{dir: "data", fs: storage.NewCrashableMem(), version: version, edit: func(cfg *raftlog.Config) {
			cfg.NodeID, cfg.Transport, cfg.Truncation = name, wire, c
		}})
		wire.Spool = n.host.Spool
		three.hosts = append(three.hosts, n)
		if name == "a" {
			g, _ := n.ready(id)
			three.groups = append(three.groups, g)
			continue
		}
		g, err := n.host.Open(id, &ledger{group: id})
		if err != nil {
			t.Fatal(err)
		}
		three.groups = append(three.groups, g)
		if err := three.groups[0].AddLearner(t.Context(), name, 0); err != nil {
			t.Fatal(err)
		}
		if err := three.groups[0].Promote(t.Context(), name, 0); err != nil {
			t.Fatal(err)
		}
	}
	return three
}

func (three *threesome) close() {
	for _, n := range three.hosts {
		n.close()
	}
	three.net.Close()
}

// follow puts one more entry and waits until all have applied it.
func (three *threesome) follow(t *testing.T) {
	t.Helper()
	var last uint64
	for _, g := range three.groups {
		if leads, _ := g.Leadership(); leads {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := g.Propose(raftlog.Entry{Command: []byte("x")}).Wait(ctx); err != nil {
				t.Fatal(err)
			}
			last = g.Applied()
		}
	}
	time.Sleep(time.Minute)
	for i, g := range three.groups {
		if g.Applied() != last || last == 0 {
			t.Errorf("%s has applied %d of %d: %+v", simNodes[i], g.Applied(), last, g.Status())
		}
	}
}

// TestLargeStaleTail cuts a leader off while it takes more than may wait to be
// applied. Nothing of that is ever committed, and it must not keep the node from
// hearing what another leader has to say.
func TestLargeStaleTail(t *testing.T) {
	testenv.SlowUnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		three := startThree(t, 7, raftlog.Truncation{})
		defer three.close()
		put(t, three.groups[0], 0, 10, 1, 100)
		three.net.Isolate("a", simnet.Refused)
		leaveTail(t, three.groups[0], 40, 1<<20)
		time.Sleep(10 * time.Second)
		three.net.Heal()
		time.Sleep(10 * time.Second)
		three.follow(t)
	})
}

// leaveTail proposes entries to a leader that is cut off.
func leaveTail(t *testing.T, g *raftlog.Group, entries uint64, size int) {
	t.Helper()
	var lost []*raftlog.Proposal
	for n := range entries {
		lost = append(lost, g.Propose(raftlog.Entry{Command: rowValue(n, 0, size)}))
	}
	for _, p := range lost {
		if _, err := p.Wait(t.Context()); !raftlog.MayBeStored(err) {
			t.Fatalf("a proposal of a leader that is cut off: %v", err)
		}
	}
}

// TestStaleTailAndSnapshot is about issue 697 of the library: a node with the tail
// of a leader that was is so far behind that it gets a snapshot. It must then follow by
// the log. One whose tail ended just where the snapshot does is still sent others, until an
// entry comes, and follows from there.
func TestStaleTailAndSnapshot(t *testing.T) {
	testenv.SlowUnderRace(t)
	for _, tail := range []uint64{1, 15, 31, 33, 34, 35, 100} { // around the index of the snapshot
		t.Run(fmt.Sprint(tail), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				three := startThree(t, 7, raftlog.Truncation{Trailing: 1, Threshold: 1, Interval: time.Second, Grace: time.Second})
				defer three.close()
				put(t, three.groups[0], 0, 10, 1, 100)
				three.net.Isolate("a", simnet.Refused)
				leaveTail(t, three.groups[0], tail, 10)
				time.Sleep(10 * time.Second)
				for range 30 {
					for _, g := range three.groups[1:] {
						if leads, _ := g.Leadership(); leads {
							if _, err := g.Propose(raftlog.Entry{Command: []byte("x")}).Wait(t.Context()); err != nil {
								t.Fatal(err)
							}
						}
					}
				}
				time.Sleep(10 * time.Second)
				three.net.Heal()
				time.Sleep(time.Minute) // the library waits up to 10 s before it tries again
				three.follow(t)
				three.follow(t)
				for i, g := range three.groups {
					if s := g.Status(); s.Last != s.Applied {
						t.Errorf("%s is sent the state with every entry: %+v", simNodes[i], s)
					}
				}
			})
		})
	}
}

// TestTransferThatHangs is issue 696 of the library. Two transfers to a node that
// does not answer, and the loss of the lead amid the second, leave a flag behind:
// whenever the node leads again, it refuses all entries. Without our rule every
// second time: Go chooses at random whether the goroutine that sends hears first of
// the transfer or of the end.
func TestTransferThatHangs(t *testing.T) {
	for round := range 12 {
		t.Run(fmt.Sprint(round), func(t *testing.T) { synctest.Test(t, transferThatHangs) })
	}
}

func transferThatHangs(t *testing.T) {
	three := startThree(t, 7, raftlog.Truncation{})
	defer three.close()
	a := three.groups[0]
	three.net.Link("a", "b", simnet.Held)
	time.Sleep(100 * time.Millisecond)
	put(t, a, 0, 10, 1, 10) // with c
	for range 2 {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		if err := a.Transfer(ctx, "b"); err == nil {
			t.Error("the lead went to a node that does not answer")
		}
		cancel()
		time.Sleep(100 * time.Millisecond)
	}
	three.net.Isolate("a", simnet.Held)
	time.Sleep(10 * time.Second)
	three.net.Heal()
	time.Sleep(10 * time.Second)
	if leads, _ := a.Leadership(); leads {
		t.Fatal("a leads still")
	}
	for _, g := range three.groups[1:] {
		if leads, _ := g.Leadership(); leads {
			if err := g.Transfer(t.Context(), "a"); err != nil {
				t.Fatal(err)
			}
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	takesOver(ctx, t, a)
	time.Sleep(10 * time.Second)
	three.follow(t)
}

// TestWhoCatchesUpHasEachEntryReadOnce: the library gets 64 entries for each message, of which a few fit into it.
func TestWhoCatchesUpHasEachEntryReadOnce(t *testing.T) {
	testenv.IntegrationOnly(t)
	synctest.Test(t, func(t *testing.T) {
		const entries = 100
		three := startThreeAt(t, journalVersion-1, 7, raftlog.Truncation{}) // the block cache does not count reads of the journal
		defer three.close()
		three.net.Isolate("c", simnet.Refused)
		put(t, three.groups[0], 0, entries, 1, 300<<10)
		time.Sleep(time.Minute)
		store := three.hosts[0].store
		before := store.Metrics().CacheMisses
		three.net.Heal()
		three.follow(t)
		if read := store.Metrics().CacheMisses - before; read > 4*entries { // a row, and the index of its table
			t.Errorf("%d blocks were read from tables for %d entries", read, entries)
		}
	})
}

// TestWhoCatchesUpMeetsRowsThatAreGone: it is sent what comes before them, and then a snapshot.
func TestWhoCatchesUpMeetsRowsThatAreGone(t *testing.T) {
	testenv.IntegrationOnly(t)
	for _, gone := range []uint64{0, 1, 20} {
		t.Run(fmt.Sprint(gone), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				three := startThree(t, 7, raftlog.Truncation{})
				defer three.close()
				three.net.Isolate("c", simnet.Refused)
				put(t, three.groups[0], 0, 1, 0, 0) // the message that waits for it
				time.Sleep(time.Second)
				put(t, three.groups[0], 1, 60, 1, 300<<10)
				b := three.hosts[0].store.NewBatch()
				b.Delete(rowKey(7, 1+gone, 0))
				if err := b.Commit(true); err != nil {
					t.Fatal(err)
				}
				b.Close()
				three.net.Heal()
				three.follow(t)
				if _, _, err := three.hosts[2].store.Get(rowKey(7, 1+gone, 0)); !errors.Is(err, storage.ErrNotFound) {
					t.Errorf("the row that is gone: %v", err)
				}
			})
		})
	}
}
