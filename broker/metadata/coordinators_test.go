package metadata

import "testing"

func TestLastCoordinatorIsFixedAtCreation(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(&Init{Groups: 1})
	w.must(&SetUp{Replication: 1, Expect: 1, PerNode: 1})
	w.must(&Join{Node: Node{ID: nodeA, Supports: VersionRepair}})
	w.must(&Place{Group: 1, Nodes: []string{nodeA}})
	complete := func(group uint32) {
		w.must(&GroupReady{Group: group, Home: nodeA})
		w.must(&Complete{Group: group, Voters: []string{nodeA}})
	}
	create := func(name string) { w.must(&CreateStream{Name: name, RetentionHours: 24, Groups: []uint32{1}}) }
	complete(1)
	w.must(&Formed{})
	w.must(&Grow{Group: 2, Home: nodeA})
	complete(2)
	create("released")
	w.must(&Finalize{Version: VersionRepair})
	w.must(&AddGroups{Kind: 1, Count: 2, Homes: []string{nodeA}})
	w.must(&Grow{Group: 5, Home: nodeA})
	w.must(&Grow{Group: 6, Home: nodeA})
	complete(6)
	create("gap")
	complete(5)
	create("grown")
	for _, m := range []*Machine{w.m, w.restore()} {
		for name, want := range map[string]uint32{"released": 0, "gap": 2, "grown": 6} {
			if s, _ := m.Stream(name); s.Settings().LastCoordinator != want {
				t.Errorf("stream %s: got %d, want %d", name, s.Settings().LastCoordinator, want)
			}
		}
	}
}
