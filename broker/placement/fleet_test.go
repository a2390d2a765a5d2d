package placement

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func drawNodes(t *rapid.T, states ...NodeState) []Node {
	zones := rapid.SampledFrom([][]string{{""}, {"x", "y"}, {"x", "y", "z"}, {"", "x", "y"}}).Draw(t, "zones")
	nodes := make([]Node, rapid.IntRange(1, 8).Draw(t, "nodes"))
	for i := range nodes {
		nodes[i] = Node{
			ID:    fmt.Sprintf("n%d", i+1),
			Zone:  rapid.SampledFrom(zones).Draw(t, "zone"),
			State: rapid.SampledFrom(states).Draw(t, "state"),
		}
	}
	return nodes
}

func drawAnyNodes(t *rapid.T) []Node {
	return drawNodes(t, Active, Active, Active, Draining, Lost, Removed)
}

// drawGroups puts groups anywhere, on the nodes named and no others.
func drawGroups(t *rapid.T, ids []string) []Replicas {
	groups := make([]Replicas, rapid.IntRange(1, 7).Draw(t, "groups"))
	for i := range groups {
		groups[i] = Replicas{Group: uint32(i + 1), Nodes: drawMembers(t, ids, 1)}
	}
	return groups
}

func drawMembers(t *rapid.T, ids []string, least int) []string {
	n := rapid.IntRange(least, min(5, len(ids))).Draw(t, "members")
	return tidy(rapid.Permutation(ids).Draw(t, "order")[:n])
}

func ids(nodes []Node) []string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = n.ID
	}
	return out
}

// strangers are node names, one of which no node has.
func strangers(nodes []Node) []string { return append(ids(nodes), "ghost") }

func cloneGroups(all []Replicas) []Replicas {
	out := slices.Clone(all)
	for i := range out {
		out[i].Nodes = slices.Clone(out[i].Nodes)
	}
	return out
}

// checkStep fails if more than one member changed, or one is there twice, or
// a group that could be changed before cannot be changed any more.
func checkStep(t *rapid.T, f fleet, before, after []string) {
	t.Helper()
	added, removed := 0, 0
	for _, id := range after {
		if !slices.Contains(before, id) {
			added++
			if !f.isActive(id) {
				t.Fatalf("%v became %v: %s is %s", before, after, id, f.state(id))
			}
		}
	}
	for _, id := range before {
		if !slices.Contains(after, id) {
			removed++
		}
	}
	if added > 1 || removed > 1 {
		t.Fatalf("%v became %v in one step", before, after)
	}
	if !slices.Equal(after, tidy(after)) {
		t.Fatalf("not sorted, or twice on a node: %v", after)
	}
	if f.majority(before) && !f.majority(after) {
		t.Fatalf("%v became %v, which has no majority in reach", before, after)
	}
	if len(before) > 0 && !f.majority(before) && !slices.Equal(before, after) {
		t.Fatalf("%v became %v without a majority", before, after)
	}
}

// pairs counts the members of a group that share a zone, two by two.
func pairs(f fleet, members []string) int {
	sum := 0
	for _, id := range members {
		sum += f.neighbours(id, members)
	}
	return sum / 2
}

// fewestPairs is the best that n members on active nodes can do: filling one
// place after the other where it costs least is best, since each further
// member of a zone costs more than the one before.
func fewestPairs(f fleet, n int) int {
	var members []string
	for range n {
		id, ok := f.spare(members, nil, 0)
		if !ok {
			break
		}
		members = append(members, id)
	}
	return pairs(f, members)
}

func TestFewestPairsIsTheBestOfAll(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := survey(drawNodes(t, Active))
		best := make(map[int]int)
		for set := range 1 << len(f.active) {
			var members []string
			for i, id := range f.active {
				if set&(1<<i) != 0 {
					members = append(members, id)
				}
			}
			n, p := len(members), pairs(f, members)
			if old, ok := best[n]; !ok || p < old {
				best[n] = p
			}
		}
		for n, want := range best {
			if got := fewestPairs(f, n); got != want {
				t.Fatalf("%d members: %d pairs, %d are possible", n, got, want)
			}
		}
	})
}
