package controller

import (
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/raftlog"
)

func TestDrainCountsCopiesThatHaveNotArrived(t *testing.T) {
	const gib = 1 << 30
	for _, onePass := range []bool{true, false} {
		s := clusterView{
			topology: &metadata.Topology{Version: metadata.VersionRepair},
			nodes:    []placement.Node{{ID: "large"}, {ID: "old", State: placement.Draining}, {ID: "small"}},
		}
		var old cluster.NodeStatus
		for id := uint32(1); id <= 8; id++ {
			s.groups = append(s.groups, placement.Replicas{Group: id, Nodes: []string{"old"}})
			old.Groups = append(old.Groups, cluster.GroupReport{ID: id, State: "leader", StoredBytes: 30 * gib, Members: []raftlog.Member{{Node: "old", Voter: true}}})
		}
		s.status = map[string]cluster.NodeStatus{"old": old, "small": {DiskTotalBytes: 100 * gib}, "large": {DiskTotalBytes: 1000 * gib}}
		assigned := map[string]int{}
		for i, g := range s.groups {
			if i == 0 || !onePass {
				s.index()
			}
			nodes, _ := s.sizes.Replicate(g, s.groups, s.nodes, 1, false)
			s.assign(i, nodes)
			assigned[nodes[0]]++
		}
		if assigned["small"] != 2 || assigned["large"] != 6 {
			t.Errorf("in one pass: %t: the groups went to %v", onePass, assigned)
		}
	}
}
