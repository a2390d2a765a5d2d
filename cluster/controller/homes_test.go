package controller

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

var joinElsewhere = &metadata.Join{Node: metadata.Node{ID: elsewhere, Supports: metadata.ProgramVersion}}

// A group whose home is lost before creating it is created by another node.
func TestLostHomeIsReplaced(t *testing.T) {
	ctl, ctx := start(t, clustertest.Silent), clustertest.Context(t)
	reassign := func(lastSeen time.Duration, state placement.NodeState) {
		ctl.seen = map[string]time.Time{here: time.Now(), elsewhere: time.Now().Add(-lastSeen)}
		ctl.reassignUncreated(ctx, clusterView{
			topology: ctl.meta.Topology(), status: map[string]cluster.NodeStatus{here: {}},
			nodes: []placement.Node{{ID: here}, {ID: elsewhere, State: state}},
		})
	}
	ctl.must(t, joinElsewhere, &metadata.Grow{Group: 2, Home: elsewhere})
	reassign(lostHomeAfter/2, placement.Active)
	if home := ctl.meta.Topology().Replicas(2); home[0] != elsewhere {
		t.Errorf("after a moment its home is %s", home)
	}
	reassign(2*lostHomeAfter, placement.Active)
	testenv.Eventually(t, "group 2 is open here", func() bool { return ctl.cluster.Replica(2) != nil })
	if ctl.cluster.Raft(2).Ready(ctx) != nil || ctl.meta.Topology().Maker(2) != here {
		t.Errorf("it was not created here, but by %q", ctl.meta.Topology().Maker(2))
	}
	ctl.must(t, &metadata.Grow{Group: 3, Home: elsewhere})
	reassign(0, placement.Draining)
	if home := ctl.meta.Topology().Replicas(3); home[0] != here {
		t.Errorf("its home is drained, and still %s", home)
	}
}

// Groups of another kind do not count as the groups of shards that each node is to have.
func TestGrowthIgnoresOtherKinds(t *testing.T) {
	ctl, ctx := start(t, clustertest.Silent), clustertest.Context(t)
	running, stop := context.WithCancel(ctx)
	var run sync.WaitGroup
	run.Go(func() { ctl.Run(running) })
	err := ctl.cluster.Ready(ctx)
	if err == nil {
		_, err = ctl.cluster.EnsureGroups(ctx, 1, 2)
	}
	stop()
	run.Wait()
	if err != nil {
		t.Fatal(err)
	}
	ctl.must(t, joinElsewhere)
	s := clusterView{
		topology: ctl.meta.Topology(), status: map[string]cluster.NodeStatus{here: {}, elsewhere: {}},
		nodes:  []placement.Node{{ID: here}, {ID: elsewhere}},
		groups: []placement.Replicas{{Group: 1, Nodes: []string{here}}, {Group: 2, Nodes: []string{elsewhere}}, {Group: 3, Nodes: []string{elsewhere}}},
	}
	ctl.grow(ctx, s)
	if got, home := ctl.cluster.Groups(metadata.KindShards), ctl.meta.Topology().Replicas(4); !slices.Equal(got, []uint32{1, 4}) || home[0] != elsewhere {
		t.Errorf("the groups of shards are %v, and the new one is on %v", got, home)
	}
}
