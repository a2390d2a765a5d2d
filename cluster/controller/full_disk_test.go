package controller

import (
	"testing"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/links"
	"github.com/runnel-io/runnel/raftlog"
)

// TestSuccessor: whoever takes over from a leader with a full disk votes, is caught up
// and has room.
func TestSuccessor(t *testing.T) {
	const group = 1
	members := []raftlog.Member{{Node: "a", Voter: true}, {Node: "b", Voter: true}, {Node: "c", Voter: true}, {Node: "d"}}
	for _, c := range []struct {
		name string
		full []string
		late string
		want string
	}{
		{"there is room", nil, "", ""},
		{"another's disk is full", []string{"b"}, "", ""},
		{"the leader's disk is full", []string{"a"}, "", "b"},
		{"so is that of the first in line", []string{"a", "b"}, "", "c"},
		{"the first in line is behind", []string{"a"}, "b", "c"},
		{"every disk is full", []string{"a", "b", "c"}, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := map[string]cluster.NodeStatus{}
			for _, m := range members {
				r := cluster.GroupReport{ID: group, State: "follower", Term: 2, Last: 1000, Applied: 1000, Members: members}
				if m.Node == "a" {
					r.State = "leader"
				}
				if m.Node == c.late {
					r.Last, r.Applied = 10, 10
				}
				found[m.Node] = cluster.NodeStatus{Node: m.Node, Groups: []cluster.GroupReport{r}}
			}
			for _, n := range c.full {
				s := found[n]
				s.Full = true
				found[n] = s
			}
			if got, ok := successor(found, &links.View{}, group); got != c.want || ok != (c.want != "") {
				t.Errorf("the successor is %q, %v, want %q", got, ok, c.want)
			}
		})
	}
}
