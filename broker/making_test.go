package broker

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

const (
	here      = "000000000000000a"
	elsewhere = "000000000000000b"
)

// inCluster is a node that has founded a cluster with another, which does not answer.
func inCluster(t *testing.T) *node {
	t.Helper()
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 1})
	n.deps.Peers = &restarts{}
	n.must(&metadata.Join{Node: metadata.Node{ID: here, Supports: metadata.ProgramVersion}}, &metadata.Join{Node: metadata.Node{ID: elsewhere, Supports: metadata.ProgramVersion}},
		&metadata.SetUp{Replication: 3, Expect: 1, PerNode: 1})
	return n
}

func (n *node) must(commands ...metadata.Command) {
	n.t.Helper()
	for _, c := range commands {
		if _, err := n.propose(testContext(n.t), c); err != nil {
			n.t.Fatalf("%+v: %v", c, err)
		}
	}
}

// settled is a pass in which the other node was last seen some time ago.
func (n *node) settled(ago time.Duration, state placement.NodeState) {
	n.t.Helper()
	n.placer.mu.Lock()
	n.placer.seen = map[string]time.Time{here: time.Now(), elsewhere: time.Now().Add(-ago)}
	n.placer.mu.Unlock()
	n.placer.settle(testContext(n.t), scene{
		t: n.meta.Topology(), found: map[string]NodeStatus{here: {}},
		nodes: []placement.Node{{ID: here}, {ID: elsewhere, State: state}},
	})
}

// A group whose home is lost before it has made it is made by another.
func TestLostHomeIsReplaced(t *testing.T) {
	n := inCluster(t)
	n.must(&metadata.Grow{Group: 2, Home: elsewhere})
	n.settled(lostHomeAfter/2, placement.Active)
	if home := n.meta.Topology().Replicas(2); home[0] != elsewhere {
		t.Errorf("after a moment its home is %s", home)
	}
	n.settled(2*lostHomeAfter, placement.Active)
	if err := n.hostAll(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if g := n.group(2); g == nil || g.raft.Ready(testContext(t)) != nil || n.meta.Topology().Maker(2) != here {
		t.Errorf("it is not made here, but by %q", n.meta.Topology().Maker(2))
	}
	n.must(&metadata.Grow{Group: 3, Home: elsewhere})
	n.settled(0, placement.Draining)
	if home := n.meta.Topology().Replicas(3); home[0] != here {
		t.Errorf("its home is drained, and still %s", home)
	}
}

// A node that is to make a group starts although nobody leads the metadata, and makes
// it when somebody does.
func TestHomeStartsWithoutALeader(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{NodeID: here, DataGroups: 1})
	n.must(&metadata.Join{Node: metadata.Node{ID: here, Supports: metadata.ProgramVersion}}, &metadata.SetUp{Replication: 3, Expect: 1, PerNode: 1},
		&metadata.Grow{Group: 2, Home: here})
	if err := n.metaGroup().AddLearner(testContext(t), elsewhere, 0); err != nil {
		t.Fatal(err)
	}
	if err := n.metaGroup().Promote(testContext(t), elsewhere, 0); err != nil { // which takes effect at once
		t.Fatal(err)
	}
	n.stop()
	store, err := storage.Open(storage.Config{Dir: "data", FS: files})
	if err != nil {
		t.Fatal(err)
	}
	host, err := raftlog.NewHost(raftlog.Config{NodeID: here, Store: store, FS: files})
	if err != nil {
		t.Fatal(err)
	}
	b, err := Open(testContext(t), Config{NodeID: here}, Deps{Store: store, Host: host, Peers: &restarts{}})
	if err != nil {
		t.Error(err)
	} else {
		if b.MetadataLeader() != "" || b.meta.Bootstrapped(2) {
			t.Error("there is a leader: this proves nothing")
		}
		err = b.Close(testContext(t))
	}
	if err := errors.Join(err, host.Close(testContext(t)), store.Close()); err != nil {
		t.Error(err)
	}
}

// A founding that others have left to this node is finished with the number of nodes
// that they have agreed on, which only the operator knows.
func TestFoundingIsNotFinishedWithAnotherNumber(t *testing.T) {
	store, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	host, err := raftlog.NewHost(raftlog.Config{NodeID: here, Store: store, FS: storage.NewCrashableMem()})
	if err != nil {
		t.Fatal(err)
	}
	for _, expect := range []int{ExpectUnknown, 3, ExpectUnknown} { // before it, the founding, and afterwards
		b, err := Open(testContext(t), Config{NodeID: here, Found: true, Expect: expect, DataGroups: 3}, Deps{Store: store, Host: host, Peers: &restarts{}})
		refused := err != nil && strings.Contains(err.Error(), "--bootstrap-expect")
		if refused != (expect == ExpectUnknown) && !(err == nil && expect == ExpectUnknown) {
			t.Fatalf("%d: %v", expect, err)
		}
		if err == nil {
			if n := b.meta.Topology().Expect; n != 3 {
				t.Errorf("it expects %d nodes", n)
			}
			if err := b.Close(testContext(t)); err != nil {
				t.Error(err)
			}
		}
		if err := host.Close(testContext(t)); err != nil {
			t.Error(err)
		}
		if host, err = raftlog.NewHost(raftlog.Config{NodeID: here, Store: store, FS: storage.NewCrashableMem()}); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(host.Close(testContext(t)), store.Close()); err != nil {
		t.Error(err)
	}
}

// What a node has made of a group that then another has made is void: it must not
// lead itself, and may become a replica of the other.
func TestMadeInVain(t *testing.T) {
	n := inCluster(t)
	n.must(&metadata.Grow{Group: 2, Home: here})
	if err := n.note(madeKey(2)); err != nil { // and then its word was not heard
		t.Fatal(err)
	}
	if err := n.bootstrap(2); err != nil {
		t.Fatal(err)
	}
	n.must(&metadata.Place{Group: 2, Was: []string{here}, Nodes: []string{elsewhere}}, &metadata.GroupReady{Group: 2, Home: elsewhere})
	_ = n.hostAll(testContext(t)) // tells that it is void
	if err := n.hostAll(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if has, err := n.host.Has(2); has || err != nil || n.group(2) != nil {
		t.Errorf("it is still here: %v", err)
	}
	n.must(&metadata.Place{Group: 2, Was: []string{elsewhere}, Nodes: []string{elsewhere, here}})
	if err := n.hostAll(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if g := n.group(2); g == nil || g.raft.Status().Last != 0 || g.raft.Members() != nil && len(g.raft.Members()) > 0 {
		t.Error("as a replica it does not begin empty")
	}
}
