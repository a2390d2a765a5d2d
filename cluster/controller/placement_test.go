package controller

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// A replica that is sent the whole state advances by nothing until it has all: to
// restart it would begin that anew, for ever.
func TestWhoReceivesIsNotRestarted(t *testing.T) {
	for what, c := range map[string]struct {
		groups []cluster.GroupReport
		want   int
	}{
		"it stands still":  {[]cluster.GroupReport{{ID: 1, Leader: "a"}}, 1},
		"it lacks one":     {[]cluster.GroupReport{{ID: 1, Leader: "a", Last: 9_999, Applied: 9_999}}, 1},
		"it has all":       {[]cluster.GroupReport{{ID: 1, Leader: "a", Last: 10_000, Applied: 9_999}}, 0},
		"the metadata do":  {[]cluster.GroupReport{{ID: 0, Leader: "a"}}, 1},
		"it receives":      {[]cluster.GroupReport{{ID: 1, Leader: "a", Receiving: true}}, 0},
		"another does":     {[]cluster.GroupReport{{ID: 1, Leader: "a"}, {ID: 2, Receiving: true}}, 0},
		"it is damaged":    {[]cluster.GroupReport{{ID: 1, Leader: "a", Quarantined: "damaged"}}, 0},
		"it has no leader": {[]cluster.GroupReport{{ID: 1}}, 0},
	} {
		peers := &countingPeers{}
		p := New(clustertest.Bystander(t, peers))
		p.stalled = map[replica]stall{}
		for _, g := range c.groups {
			p.stalled[replica{"b", g.ID}] = stall{last: g.Last + g.Applied, since: time.Now().Add(-2 * stallTimeout)}
		}
		p.restartStalled(t.Context(), clusterView{status: map[string]cluster.NodeStatus{
			"a": {Groups: []cluster.GroupReport{{ID: 0, State: "leader", Last: 10_000, Applied: 10_000}, {ID: 1, State: "leader", Last: 10_000, Applied: 10_000}}}, "b": {Groups: c.groups},
		}})
		if peers.calls != c.want {
			t.Errorf("%s: %d replicas are restarted", what, peers.calls)
		}
	}
}

// A replica that votes before it has caught up counts for the majority without
// adding to it.
func TestCaughtUp(t *testing.T) {
	lead := cluster.GroupReport{ID: 1, First: 900, Last: 1000, Applied: 990}
	for _, c := range []struct {
		what string
		is   cluster.GroupReport
		want bool
	}{
		{"has all", cluster.GroupReport{ID: 1, Last: 1000, Applied: 990}, true},
		{"is a moment behind", cluster.GroupReport{ID: 1, Last: 1000 - maxLag, Applied: 990 - maxLag}, true},
		{"lacks entries", cluster.GroupReport{ID: 1, Last: 999 - maxLag, Applied: 990}, false},
		{"has entries that are not applied", cluster.GroupReport{ID: 1, Last: 1000, Applied: 989 - maxLag}, false},
		{"is damaged", cluster.GroupReport{ID: 1, Last: 1000, Applied: 990, Quarantined: "why"}, false},
		{"is another group's", cluster.GroupReport{ID: 2, Last: 1000, Applied: 990}, false},
	} {
		found := map[string]cluster.NodeStatus{"n": {Groups: []cluster.GroupReport{c.is}}}
		if got := caughtUp(found, 1, "n", lead); got != c.want {
			t.Errorf("one that %s: %v", c.what, got)
		}
	}
	if caughtUp(map[string]cluster.NodeStatus{"n": {Groups: []cluster.GroupReport{{ID: 1}}}}, 1, "n", cluster.GroupReport{ID: 1, Last: 5}) {
		t.Error("one that has nothing has caught up with little")
	}
}

// A replica may go, to come again whole, if those that stay keep what is acknowledged
// when one more is lost.
func TestDispensable(t *testing.T) {
	const whole, behind, gone = 1000, 10, -1
	for what, c := range map[string]struct {
		others []int // voters beside the one that is to go: how far each is
		code   stream.Code
	}{
		"two others are whole":       {[]int{whole, whole}, 0},
		"one other is behind":        {[]int{whole, behind}, stream.CodeUnavailable},
		"one other does not answer":  {[]int{whole, gone}, stream.CodeUnavailable},
		"three of four are whole":    {[]int{whole, whole, gone, whole}, 0},
		"only two of four are whole": {[]int{whole, behind, gone, whole}, stream.CodeUnavailable},
		"there is one other":         {[]int{whole}, stream.CodeUnavailable},
	} {
		lead := cluster.GroupReport{ID: 1, Last: whole, Applied: whole, Members: []raftlog.Member{{Node: "damaged", Voter: true}, {Node: "learner"}}}
		s := clusterView{
			topology: &metadata.Topology{Replication: 3, Expect: 3},
			status:   map[string]cluster.NodeStatus{"damaged": {Groups: []cluster.GroupReport{lead}}, "learner": {Groups: []cluster.GroupReport{lead}}},
		}
		for i, last := range c.others {
			name := string(rune('a' + i))
			lead.Members = append(lead.Members, raftlog.Member{Node: name, Voter: true})
			if last != gone {
				s.status[name] = cluster.NodeStatus{Groups: []cluster.GroupReport{{ID: 1, Last: uint64(last), Applied: uint64(last)}}}
			}
		}
		if err := dispensable(s, lead, "damaged"); stream.CodeOf(err) != c.code || (err == nil) != (c.code == 0) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
