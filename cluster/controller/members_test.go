package controller

import (
	"context"
	"errors"
	"testing"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	here      = clustertest.Here
	elsewhere = clustertest.Elsewhere
)

// countingPeers responds to every call with an empty object.
type countingPeers struct{ calls int }

func (p *countingPeers) Call(context.Context, string, string, []byte) ([]byte, error) {
	p.calls++
	return []byte("{}"), nil
}

// start returns a controller that does not run, on a node that leads the metadata and group 1.
func start(t *testing.T, peers cluster.Peers) *Controller {
	t.Helper()
	c := clustertest.New(t, cluster.Config{}, cluster.Deps{Peers: peers})
	for kind := range uint8(2) {
		c.AddKind(cluster.Kind{ID: kind, NewMachine: func(id uint32) raftlog.StateMachine {
			return shardlog.New(shardlog.Config{Group: id, Store: c.Store(), Cache: tailcache.New(1 << 20)})
		}})
	}
	ctl, ctx := New(c), clustertest.Context(t)
	if err := c.Open(ctx); err != nil {
		t.Fatal(err)
	}
	if err := c.Raft(1).Ready(ctx); err != nil {
		t.Fatal(err)
	}
	return ctl
}

func (ctl *Controller) must(t *testing.T, commands ...metadata.Command) {
	t.Helper()
	for _, c := range commands {
		if _, err := ctl.cluster.ProposeMetadata(clustertest.Context(t), c); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
	}
}

// A draining node that is the only voter keeps the metadata until its replacement has caught up.
func TestLastVoterIsNotGivenAway(t *testing.T) {
	ctl, ctx := start(t, nil), clustertest.Context(t)
	topology := &metadata.Topology{Nodes: []metadata.Node{{ID: here, State: metadata.NodeDraining}}}
	s := clusterView{
		topology: topology, status: ctl.cluster.Survey(ctx, topology),
		nodes: []placement.Node{{ID: here, State: placement.Draining}, {ID: elsewhere}},
	}
	if !ctl.reconcileMetadataMembers(ctx, s) {
		t.Error("nothing is left to do")
	}
	if !ctl.cluster.LeadsMetadata() {
		t.Error("nobody leads the metadata")
	}
}

// A replica that was removed without learning of it hears no leader. The controller's node may have
// such a replica, so the controller must go to the leader that the other nodes report.
func TestControllerGoesToTheReportedLeader(t *testing.T) {
	peers := &countingPeers{}
	ctl := start(t, peers)
	clustertest.CutOff(t, ctl.cluster, 1)
	s := clusterView{status: map[string]cluster.NodeStatus{elsewhere: {Groups: []cluster.GroupReport{{ID: 1, State: "leader", Since: 7}}}}}
	ctl.applyMemberChange(clustertest.Context(t), s, memberCall{1, memberAdd, here, 7})
	if peers.calls != 1 {
		t.Errorf("the leader was asked %d times", peers.calls)
	}
}

// Whoever asks a node that does not lead a group for a change of its members is told
// so, in the way that has the leader be looked for anew: nothing else might correct
// what is remembered of a group that has no replica here.
func TestMembersAreChangedByWhoLeads(t *testing.T) {
	ctl := start(t, nil)
	ctx := clustertest.Context(t)
	g := ctl.cluster.Raft(1)
	if err := errors.Join(g.AddLearner(ctx, elsewhere, 0), g.Promote(ctx, elsewhere, 0)); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "it does not lead without the other", func() bool {
		leads, _ := g.Leadership()
		return !leads
	})
	_, err := ctl.handleChangeMember(ctx, memberCall{1, memberRemove, elsewhere, g.Membership().Index})
	clustertest.WantCode(t, err, stream.CodeUnavailable, "lead")
}

// A change of members that comes late, or twice, was decided by members that are no
// more: it does nothing, and says so.
func TestMembersAreChangedOnceByWhatTheyWere(t *testing.T) {
	ctl := start(t, nil)
	ctx := clustertest.Context(t)
	g := ctl.cluster.Raft(1)
	add := memberCall{1, memberAdd, elsewhere, g.Membership().Index}
	if _, err := ctl.handleChangeMember(ctx, add); err != nil {
		t.Fatal(err)
	}
	remove := memberCall{1, memberRemove, elsewhere, g.Membership().Index}
	if _, err := ctl.handleChangeMember(ctx, remove); err != nil {
		t.Fatal(err)
	}
	add.Since = g.Membership().Index
	if _, err := ctl.handleChangeMember(ctx, add); err != nil {
		t.Fatal(err)
	}
	_, err := ctl.handleChangeMember(ctx, remove)
	clustertest.WantCode(t, err, stream.CodeUnavailable, "changed concurrently")
	remove.Since = 0
	_, err = ctl.handleChangeMember(ctx, remove)
	clustertest.WantCode(t, err, stream.CodeInvalidArgument, "lacks the expected membership index")
	if m := g.Members(); len(m) != 2 {
		t.Errorf("the members are %v", m)
	}
}
