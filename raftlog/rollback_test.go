package raftlog_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
)

// rewindable is a group of three nodes whose disks can be copied and put back. Node a leads at first.
type rewindable struct {
	t          *testing.T
	id         raftlog.GroupID
	truncation raftlog.Truncation
	net        *simnet.Net
	wires      map[string]*simnet.Node
	disks      map[string]*storage.MemFS
	nodes      map[string]*node
	groups     map[string]*raftlog.Group
}

// withRewindable runs a test for the metadata group and for a data group. Each begins with ten commands.
func withRewindable(t *testing.T, truncation raftlog.Truncation, test func(t *testing.T, c *rewindable)) {
	for _, id := range []raftlog.GroupID{raftlog.MetadataGroup, 3} {
		synctest.Test(t, func(t *testing.T) {
			t.Logf("group %d", id)
			c := &rewindable{
				t: t, id: id, truncation: truncation, net: simnet.New(rand.New(rand.NewPCG(1, 1))),
				wires: map[string]*simnet.Node{}, disks: map[string]*storage.MemFS{}, nodes: map[string]*node{}, groups: map[string]*raftlog.Group{},
			}
			defer c.net.Close()
			defer c.stop(simNodes...)
			c.net.SetWeather(simnet.Weather{MinDelay: time.Millisecond, MaxDelay: 2 * time.Millisecond})
			for _, name := range simNodes {
				c.disks[name] = storage.NewCrashableMem()
			}
			c.boot("a")
			c.groups["a"], _ = c.nodes["a"].ready(id)
			for _, name := range simNodes[1:] {
				c.start(name)
				c.must(errors.Join(c.groups["a"].AddLearner(t.Context(), name, 0), c.groups["a"].Promote(t.Context(), name, 0)))
			}
			put(t, c.groups["a"], 0, 10, 1, 10)
			time.Sleep(2 * time.Second)
			test(t, c)
		})
	}
}

func (c *rewindable) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *rewindable) boot(name string) {
	wire := c.net.Node(name)
	c.nodes[name] = startNode(c.t, nodeConfig{dir: "data", fs: c.disks[name], edit: func(cfg *raftlog.Config) {
		cfg.NodeID, cfg.Transport, cfg.Truncation = name, wire, c.truncation
	}})
	c.wires[name], wire.Spool = wire, c.nodes[name].host.Spool
}

func (c *rewindable) open(name string) {
	g, err := c.nodes[name].host.Open(c.id, &ledger{group: c.id})
	c.must(err)
	c.groups[name] = g
}

func (c *rewindable) start(names ...string) {
	for _, name := range names {
		c.boot(name)
		c.open(name)
	}
}

func (c *rewindable) stop(names ...string) {
	for _, name := range names {
		if n := c.nodes[name]; n != nil {
			n.close()
			c.must(c.wires[name].Close())
			delete(c.nodes, name)
			delete(c.groups, name)
		}
	}
}

// snapshot copies a running node's disk. The function that it returns stops the node and puts the copy back.
func (c *rewindable) snapshot(name string) (rewind func()) {
	old := c.disks[name].CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
	return func() {
		c.stop(name)
		c.disks[name] = old
		time.Sleep(10 * time.Millisecond) // or the next process gets the messages that are still in flight
	}
}

// leaderAfter waits, and returns the group that leads then, or nil.
func (c *rewindable) leaderAfter(d time.Duration) *raftlog.Group {
	time.Sleep(d)
	for _, g := range c.groups {
		if leads, _ := g.Leadership(); leads {
			return g
		}
	}
	return nil
}

// wantHealed checks that a rolled-back replica has caught up, says so, and can lead again.
func (c *rewindable) wantHealed(name string, commands uint64) {
	c.t.Helper()
	leader := c.leaderAfter(10 * time.Second)
	if r := c.groups[name].Rollback(); leader == nil || r.Reason == "" || r.Diverged || r.CaughtUp.IsZero() {
		c.t.Fatalf("%s reports %+v; there is a leader: %v", name, r, leader != nil)
	}
	c.must(leader.Transfer(c.t.Context(), name))
	takesOver(c.t.Context(), c.t, c.groups[name])
	put(c.t, c.groups[name], commands, commands+1, 1, 10)
	checkRows(c.t, c.nodes[name].store, c.id, commands+1, 1, 10)
}

// shortLog makes a replica that is 50 entries behind need a snapshot.
var shortLog = raftlog.Truncation{Trailing: 5, Threshold: 10, Interval: time.Second, Grace: time.Second}

func TestRolledBackFollowerCatchesUp(t *testing.T) {
	for _, truncation := range []raftlog.Truncation{{}, shortLog} {
		withRewindable(t, truncation, func(t *testing.T, c *rewindable) {
			rewind := c.snapshot("c")
			put(t, c.groups["a"], 10, 60, 1, 10)
			time.Sleep(3 * time.Second)
			rewind()
			c.start("c")
			c.wantHealed("c", 60)
		})
	}
}

// Node b has missed what only a and c have. Once c is rolled back, b and c must not elect a leader, also
// after c has restarted and a, which showed the rollback, is gone.
func TestRolledBackReplicaDoesNotVote(t *testing.T) {
	withRewindable(t, raftlog.Truncation{}, func(t *testing.T, c *rewindable) {
		rewind := c.snapshot("c")
		c.stop("b")
		put(t, c.groups["a"], 10, 20, 1, 10)
		c.stop("a") // it shows the rollback from what it has stored
		rewind()
		c.start("c", "a")
		time.Sleep(100 * time.Millisecond)
		c.stop("a", "c")
		c.start("b", "c")
		if r := c.groups["c"].Rollback(); r.Reason == "" || !r.CaughtUp.IsZero() {
			t.Fatalf("after a restart, c reports %+v", r)
		}
		if c.leaderAfter(15*time.Second) != nil {
			t.Fatal("b and c have elected a leader that lacks committed entries")
		}
		if c.groups["c"].Elect() == nil {
			t.Error("c stands when it is asked to")
		}
		c.start("a")
		c.wantHealed("c", 20)
	})
}

// Snapshots of three machines are never taken at the same moment.
func TestNewestOfThreeSnapshotsLeads(t *testing.T) {
	withRewindable(t, raftlog.Truncation{}, func(t *testing.T, c *rewindable) {
		rewindB, rewindC := c.snapshot("b"), c.snapshot("c")
		put(t, c.groups["a"], 10, 20, 1, 10)
		time.Sleep(2 * time.Second)
		c.stop("a")
		rewindB()
		rewindC()
		c.start("a", "b", "c")
		c.wantHealed("b", 20)
		c.wantHealed("c", 21)
	})
}

// A follower knows how much its leader had, from the commit index.
func TestFollowerShowsRolledBackLeader(t *testing.T) {
	withRewindable(t, raftlog.Truncation{}, func(t *testing.T, c *rewindable) {
		rewind := c.snapshot("a")
		c.stop("b")
		put(t, c.groups["a"], 10, 20, 1, 10)
		time.Sleep(2 * time.Second)
		rewind()
		c.start("a", "b")
		c.wantHealed("a", 20)
	})
}

// Nobody shows the rollback of c in time, and b and c continue without what a has committed.
func TestDivergedReplicaKeepsItsLog(t *testing.T) {
	for name, test := range map[string]struct {
		truncation raftlog.Truncation
		newTerm    bool // a commits in a term that b and c use again
		more       uint64
		transfer   bool // c leads when a returns
	}{
		"a shorter log":                        {more: 1},
		"a longer log":                         {more: 50},
		"a snapshot":                           {more: 50, truncation: shortLog, transfer: true},
		"the same term":                        {more: 50, newTerm: true},
		"an earlier term that had two leaders": {more: 50, newTerm: true, transfer: true},
	} {
		t.Run(name, func(t *testing.T) {
			withRewindable(t, test.truncation, func(t *testing.T, c *rewindable) {
				rewind := c.snapshot("c")
				c.stop("b")
				if test.newTerm {
					c.stop("a")
					c.start("a")
					c.must(c.groups["a"].Elect())
					takesOver(t.Context(), t, c.groups["a"])
				}
				put(t, c.groups["a"], 10, 15, 1, 10)
				had := c.groups["a"].Status()
				c.stop("a")
				rewind()
				c.start("b", "c")
				time.Sleep(time.Second)
				c.must(c.groups["b"].Elect())
				takesOver(t.Context(), t, c.groups["b"])
				if _, term := c.groups["b"].Leadership(); (term == had.Term) != test.newTerm {
					t.Fatalf("a led in term %d, and b leads in term %d", had.Term, term)
				}
				time.Sleep(2 * time.Second)
				put(t, c.groups["b"], 10, 10+test.more, 1, 20)
				time.Sleep(3 * time.Second)
				if test.transfer {
					c.must(c.groups["b"].Transfer(t.Context(), "c"))
				}
				for range 2 { // it lasts across a restart
					c.start("a")
					time.Sleep(5 * time.Second)
					if r := c.groups["a"].Rollback(); !r.Diverged {
						t.Fatalf("a reports %+v", r)
					}
					if s := c.groups["a"].Status(); (s.Quarantined != nil) != (c.id != raftlog.MetadataGroup) {
						t.Errorf("a is quarantined: %v", s.Quarantined)
					}
					checkRows(t, c.nodes["a"].store, c.id, 15, 1, 10)
					c.stop("a")
				}
				put(t, c.leaderAfter(0), 10+test.more, 11+test.more, 1, 20)
			})
		})
	}
}

// An erased replica lacks what it has acknowledged too, even more so if the end of its log was unreadable.
func TestErasureIsNoRollback(t *testing.T) {
	withRewindable(t, raftlog.Truncation{}, func(t *testing.T, c *rewindable) {
		rewind := c.snapshot("c")
		a := c.groups["a"]
		put(t, a, 10, 200, 1, 10)
		time.Sleep(2 * time.Second)
		rewind() // so the erasure remembers too little
		c.boot("c")
		c.must(a.Remove(t.Context(), "c", 0))
		c.must(c.nodes["c"].host.Erase(c.id, &ledger{group: c.id}))
		c.open("c")
		c.must(errors.Join(a.AddLearner(t.Context(), "c", 0), a.Promote(t.Context(), "c", 0)))
		time.Sleep(3 * time.Second)
		if r := c.groups["c"].Rollback(); r.Reason != "" || c.groups["c"].Applied() != a.Applied() {
			t.Fatalf("c has applied %d of %d, and reports %+v", c.groups["c"].Applied(), a.Applied(), r)
		}
		rewind = c.snapshot("c") // a real rollback is found again
		put(t, a, 200, 210, 1, 10)
		time.Sleep(time.Second)
		rewind()
		c.start("c")
		c.wantHealed("c", 210)
	})
}

// A recovery must know that a replica was quarantined, whatever its kind, also if the node is killed
// while the group still waits for its proposals.
func TestQuarantineIsStoredAtOnce(t *testing.T) {
	withRewindable(t, raftlog.Truncation{}, func(t *testing.T, c *rewindable) {
		c.stop("b", "c")
		c.groups["a"].Propose(entryOf(c.id, 10, 1, 10))
		c.groups["a"].Quarantine(errors.New("its hash differs"))
		time.Sleep(10 * time.Millisecond)
		disk := c.disks["a"].CrashClone(storage.CrashCloneCfg{})
		n := startNode(t, nodeConfig{dir: "data", fs: disk})
		defer n.close()
		if got := snapshot.Suspect(n.store, c.id); got != (c.id != raftlog.MetadataGroup) {
			t.Errorf("the replica is suspect: %v", got)
		}
	})
}
