package links

import (
	"cmp"
	"math/bits"
	"slices"
)

// maxSearched bounds the voters among which majorities are searched, because that takes exponential time.
const maxSearched = 9

// Group compares the voters of one Raft group as its leaders.
type Group struct {
	view   *View
	voters []string
	// owed are the nodes that the guarantee covers for this group. It is empty unless a route is missing.
	owed []string
}

// Group returns the comparison for a group with the given voters.
func (v *View) Group(voters []string) Group {
	g := Group{view: v, voters: voters}
	if !v.partial {
		return g
	}
	own, metadata := v.connectedMajorities(voters), v.connectedMajorities(v.voters)
	for _, node := range v.members {
		within := func(majority []string) bool {
			return !slices.ContainsFunc(majority, func(voter string) bool { return !v.connected(node, voter) })
		}
		if slices.ContainsFunc(own, within) && slices.ContainsFunc(metadata, within) {
			g.owed = append(g.owed, node)
		}
	}
	return g
}

// connectedMajorities returns the smallest majorities in which every voter can call every other directly.
func (v *View) connectedMajorities(voters []string) (found [][]string) {
	if len(voters) > maxSearched {
		return nil
	}
	for set := range uint(1) << len(voters) {
		if bits.OnesCount(set) != len(voters)/2+1 {
			continue
		}
		var nodes []string
		for i, voter := range voters {
			if set>>i&1 == 1 && !slices.ContainsFunc(nodes, func(other string) bool { return !v.Direct(voter, other) || !v.Direct(other, voter) }) {
				nodes = append(nodes, voter)
			}
		}
		if len(nodes) == bits.OnesCount(set) {
			found = append(found, nodes)
		}
	}
	return found
}

// Strands returns how many nodes that must serve the group could not if node led it.
func (g Group) Strands(node string) (count int) {
	for _, other := range g.owed {
		// view.lost omits nodes that are Gone, so check their routes directly. Such a node may be the leader's only
		// way to pass the group to a better voter.
		if g.view.lost[pair{node, other}] || g.view.ranks[node].Gone && !g.view.connected(node, other) {
			count++
		}
	}
	return count
}

// Compare returns a negative number if a is the better leader, and 0 if neither is.
func (g Group) Compare(a, b string) int {
	return cmp.Or(cmp.Compare(g.Strands(a), g.Strands(b)), g.view.ranks[a].Compare(g.view.ranks[b]))
}

// Successors returns the voters to which a leader can hand over, the best first. Each can call a
// majority of the voters.
func (g Group) Successors(leader string) []string {
	found := slices.DeleteFunc(slices.Clone(g.voters), func(node string) bool {
		return node == leader || !g.view.Reaches(leader, node) || !majority(g.voters, func(voter string) bool { return g.view.Reaches(node, voter) })
	})
	slices.SortStableFunc(found, g.Compare)
	return found
}

// Better returns the successors that are strictly better than the leader.
func (g Group) Better(leader string) []string {
	return slices.DeleteFunc(g.Successors(leader), func(node string) bool { return g.Compare(node, leader) >= 0 })
}
