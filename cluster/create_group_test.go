package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// A node that is to create a group starts even though the metadata has no leader.
func TestHomeStartsWithoutALeader(t *testing.T) {
	files := storage.NewCrashableMem()
	n := mustOpen(t, files, Config{}, nil)
	n.must(join(here), &metadata.SetUp{Replication: 3, Expect: 1, PerNode: 1}, &metadata.Grow{Group: 2, Home: here})
	ctx := testContext(t)
	if err := errors.Join(n.metaGroup().AddLearner(ctx, elsewhere, 0), n.metaGroup().Promote(ctx, elsewhere, 0)); err != nil {
		t.Fatal(err)
	}
	n.stop()
	n = mustOpen(t, files, Config{LeaderTimeout: 50 * time.Millisecond}, answers{})
	if n.MetadataLeader() != "" || n.meta.Bootstrapped(2) {
		t.Error("there is a leader: this proves nothing")
	}
}

// A bootstrap that other nodes left to this one must finish with the number of nodes that they agreed
// on, which only the operator knows.
func TestBootstrapIsNotFinishedWithAnotherNumber(t *testing.T) {
	files := storage.NewCrashableMem()
	_, err := openNode(t, files, Config{Bootstrap: true, Expect: ExpectUnknown, DataGroups: 3}, answers{})
	wantCode(t, err, stream.CodeInvalidArgument, "--bootstrap-expect")
	for _, expect := range []int{3, ExpectUnknown} { // the bootstrap, and a restart after it
		n := mustOpen(t, files, Config{Bootstrap: true, Expect: expect, DataGroups: 3}, answers{})
		if got := n.Topology().Expect; got != 3 {
			t.Errorf("it expects %d nodes", got)
		}
		n.stop()
	}
}

// What a node has made of a group that then another has made is void: it must not
// lead itself, and may become a replica of the other.
func TestCopyThatLostTheRaceIsErased(t *testing.T) {
	n := startNode(t)
	n.deps.Peers = answers{} // set after Open, so that the test alone calls hostAll
	n.must(join(here), join(elsewhere), &metadata.SetUp{Replication: 3, Expect: 1, PerNode: 1})
	n.must(&metadata.Grow{Group: 2, Home: here})
	if err := n.setNodeFlag(creatingKey(2)); err != nil { // and then its word was not heard
		t.Fatal(err)
	}
	if err := n.bootstrapGroup(2); err != nil {
		t.Fatal(err)
	}
	n.must(&metadata.Place{Group: 2, Was: []string{here}, Nodes: []string{elsewhere}}, &metadata.GroupReady{Group: 2, Home: elsewhere})
	_ = n.hostAll(testContext(t)) // tells that it is void
	if err := n.hostAll(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if has, err := n.deps.Host.Has(2); has || err != nil || n.Replica(2) != nil {
		t.Errorf("it is still here: %v", err)
	}
	n.must(&metadata.Place{Group: 2, Was: []string{elsewhere}, Nodes: []string{elsewhere, here}})
	if err := n.hostAll(testContext(t)); err != nil {
		t.Fatal(err)
	}
	if g := n.Replica(2); g == nil || g.Raft.Status().Last != 0 || g.Raft.Members() != nil && len(g.Raft.Members()) > 0 {
		t.Error("as a replica it does not begin empty")
	}
}
