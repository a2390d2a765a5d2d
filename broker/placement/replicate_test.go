package placement

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// settle asks for every group in turn until nobody wants anything, and
// returns how many steps were taken.
func settle(t *rapid.T, all []Replicas, nodes []Node, rf int, fewer bool) int {
	t.Helper()
	f := survey(nodes)
	bound := 0
	for _, g := range all {
		bound += 2*len(g.Nodes) + rf
	}
	steps := 0
	for changed := true; changed; {
		changed = false
		for i, g := range all {
			want, why := Replicate(g, all, nodes, rf, fewer)
			checkStep(t, f, g.Nodes, want)
			if slices.Equal(want, g.Nodes) {
				continue
			}
			if why == "" {
				t.Fatalf("%v became %v for no reason", g.Nodes, want)
			}
			all[i].Nodes = want
			changed = true
			if steps++; steps > bound {
				t.Fatalf("more than %d steps", bound)
			}
		}
	}
	return steps
}

func TestReplicateSettles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := drawAnyNodes(t)
		all := drawGroups(t, strangers(nodes))
		rf := rapid.IntRange(1, 5).Draw(t, "rf")
		fewer := rapid.Bool().Draw(t, "fewer")
		before := cloneGroups(all)
		settle(t, all, nodes, rf, fewer)
		f := survey(nodes)
		for i, g := range all {
			checkSettled(t, f, before[i].Nodes, g.Nodes, rf, fewer)
		}
	})
}

func checkSettled(t *rapid.T, f fleet, before, after []string, rf int, fewer bool) {
	t.Helper()
	if !f.majority(before) {
		return // checkStep saw that it was left alone
	}
	healthy := f.healthy(after)
	if len(after) > rf || len(after) < min(rf, len(f.active)) {
		t.Fatalf("%v became %v with factor %d and %d active nodes", before, after, rf, len(f.active))
	}
	if !fewer && len(after) < min(rf, f.reachable(before)) {
		t.Fatalf("%v shrank to %v", before, after)
	}
	if len(before) <= rf {
		for _, id := range f.healthy(before) {
			if !slices.Contains(after, id) {
				t.Fatalf("%v became %v: healthy %s was taken away", before, after, id)
			}
		}
	}
	if len(healthy) == len(after) {
		return
	}
	if len(healthy) < len(f.active) {
		t.Fatalf("%v became %v although there are spares", before, after)
	}
	if fewer && len(healthy) > 0 {
		t.Fatalf("%v became %v although fewer are enough", before, after)
	}
}

// A change that is asked for twice, or by somebody who has the nodes and
// groups in another order, has the same answer; and asking changes nothing.
func TestReplicateIsDetermined(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := drawAnyNodes(t)
		all := drawGroups(t, strangers(nodes))
		rf := rapid.IntRange(1, 5).Draw(t, "rf")
		before, g := cloneGroups(all), all[0]
		want, why := Replicate(g, all, nodes, rf, false)
		otherGroups, otherNodes := rapid.Permutation(all).Draw(t, "all"), rapid.Permutation(nodes).Draw(t, "nodes")
		g.Nodes = rapid.Permutation(g.Nodes).Draw(t, "g")
		got, gotWhy := Replicate(g, otherGroups, otherNodes, rf, false)
		if !slices.Equal(got, want) || gotWhy != why {
			t.Fatalf("%v (%s), then %v (%s)", want, why, got, gotWhy)
		}
		for i, g := range all {
			if !slices.Equal(g.Nodes, before[i].Nodes) {
				t.Fatalf("the question was changed: %v, %v", before[i], g)
			}
		}
	})
}

// Nodes that drain end empty if enough others are there, and may be removed.
func TestDrainedNodesEndEmpty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := drawNodes(t, Active, Active, Draining)
		all := drawGroups(t, ids(nodes))
		active := len(survey(nodes).active)
		if active == 0 {
			t.Skip("nobody stays")
		}
		rf := rapid.IntRange(1, active).Draw(t, "rf")
		settle(t, all, nodes, rf, false)
		for _, n := range nodes {
			if n.State != Draining {
				continue
			}
			if err := CanRemove(n.ID, nodes, all); err != nil {
				t.Fatalf("drained, but %v; groups %v", err, all)
			}
		}
	})
}

// What CanDrain allows comes to an end.
func TestCanDrainKeepsItsWord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := drawAnyNodes(t)
		all := drawGroups(t, ids(nodes))
		rf := rapid.IntRange(1, 5).Draw(t, "rf")
		i := rapid.IntRange(0, len(nodes)-1).Draw(t, "node")
		if nodes[i].State != Active || CanDrain(nodes[i].ID, nodes, all, rf) != nil {
			t.Skip("may not be drained")
		}
		nodes[i].State = Draining
		settle(t, all, nodes, rf, false)
		if err := CanRemove(nodes[i].ID, nodes, all); err != nil {
			t.Fatalf("drained, but %v; groups %v", err, all)
		}
	})
}

// Groups that begin with one replica spread as far as the nodes allow.
func TestReplicateSpreadsOverZones(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := drawNodes(t, Active)
		f := survey(nodes)
		rf := rapid.IntRange(1, 5).Draw(t, "rf")
		all := make([]Replicas, rapid.IntRange(1, 7).Draw(t, "groups"))
		for i := range all {
			all[i] = Replicas{Group: uint32(i + 1), Nodes: []string{rapid.SampledFrom(ids(nodes)).Draw(t, "first")}}
		}
		settle(t, all, nodes, rf, false)
		for _, g := range all {
			best := pairs(f, g.Nodes[:1])
			for members := g.Nodes[:1]; len(members) < len(g.Nodes); best = pairs(f, members) {
				id, _ := f.spare(members, nil, 0)
				members = append(slices.Clone(members), id)
			}
			if got := pairs(f, g.Nodes); got > best {
				t.Fatalf("%v: %d pairs in one zone, %d are possible", g.Nodes, got, best)
			}
		}
	})
}

func TestReplicateSaysWhy(t *testing.T) {
	node := func(id, zone string, s NodeState) Node { return Node{ID: id, Zone: zone, State: s} }
	six := []Node{
		node("a", "x", Active), node("b", "y", Active), node("c", "z", Active),
		node("d", "x", Draining), node("l", "y", Lost), node("r", "z", Removed),
	}
	busy := []Replicas{{2, []string{"b", "c"}}, {3, []string{"b"}}}
	for _, c := range []struct {
		name      string
		now, want []string
		rf        int
		fewer     bool
		why       string
	}{
		{"nothing", []string{"a", "b", "c"}, []string{"a", "b", "c"}, 3, false, ""},
		{"first", nil, []string{"a"}, 3, false, "adding a: 0 replicas, target 3"},
		{"less busy", []string{"a"}, []string{"a", "c"}, 3, false, "adding c: 1 replicas, target 3"},
		{"too few nodes", []string{"a", "b", "c"}, []string{"a", "b", "c"}, 5, false, "3 of 5 replicas: no more active nodes"},
		{"too many", []string{"a", "b", "c"}, []string{"a", "c"}, 2, false, "removing b: 3 replicas, target 2"},
		{"lost first", []string{"a", "d", "l"}, []string{"a", "c", "d"}, 3, false, "c replaces l, which is lost"},
		{"then draining", []string{"a", "c", "d"}, []string{"a", "b", "c"}, 3, false, "b replaces d, which is draining"},
		{"removed first", []string{"a", "b", "d", "l", "r"}, []string{"a", "b", "c", "d", "l"}, 5, false, "c replaces r, which is removed"},
		{"no spare", []string{"a", "b", "c", "d"}, []string{"a", "b", "c", "d"}, 5, false, "d is draining, and no active node can replace it"},
		{"fewer", []string{"a", "b", "c", "d"}, []string{"a", "b", "c"}, 5, true, "removing d: it is draining"},
		{"gone", []string{"a", "b", "c", "x"}, []string{"a", "b", "c"}, 5, false, "removing x: it is removed"},
		{"stuck", []string{"a", "l", "r"}, []string{"a", "l", "r"}, 3, true, "1 of 3 replicas are reachable: no quorum, so membership cannot change"},
		{"the only copy", []string{"l"}, []string{"l"}, 1, true, "0 of 1 replicas are reachable: no quorum, so membership cannot change"},
		{"no factor", []string{"b", "a"}, []string{"a", "b"}, 0, false, ""},
	} {
		got, why := Replicate(Replicas{1, c.now}, busy, six, c.rf, c.fewer)
		if !slices.Equal(got, c.want) || why != c.why {
			t.Errorf("%s: %v (%s), want %v (%s)", c.name, got, why, c.want, c.why)
		}
	}
}

// Without any active node there is nothing to be gained by fewer replicas.
func TestReplicateKeepsTheLastOnes(t *testing.T) {
	nodes := []Node{{ID: "a", State: Draining}, {ID: "b", State: Draining}}
	want, why := Replicate(Replicas{1, []string{"a", "b"}}, nil, nodes, 2, true)
	if !slices.Equal(want, []string{"a", "b"}) || why != "b is draining, and no active node can replace it" {
		t.Fatalf("%v (%s)", want, why)
	}
}
