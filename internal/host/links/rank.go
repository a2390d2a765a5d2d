package links

import "cmp"

// Rank says how unfit a node is to lead. The zero value is the best.
type Rank struct {
	// Gone is set if the node is not connected both ways with a majority of the metadata's voters: it is
	// down, cannot be called, or cannot call. Nothing is owed to it, so its links count against no other node.
	Gone bool
	// Lost counts the nodes to which, or from which, it has no route.
	Lost int
	// Uncallable is set if it is Gone or some node has no route to it. Calls fail for as long as it leads.
	Uncallable bool
	// Slow is Report.Slow.
	Slow bool
	// Blamed counts the broken links that are attributed to it. A link is attributed to the end that has
	// more broken links, or to both, so that one bad node does not make all others look bad.
	Blamed int
}

// Compare returns a negative number if r is the better leader, and 0 if neither is.
func (r Rank) Compare(other Rank) int {
	return cmp.Or(compareFlags(r.Gone, other.Gone), cmp.Compare(r.Lost, other.Lost), compareFlags(r.Slow, other.Slow), cmp.Compare(r.Blamed, other.Blamed))
}

func compareFlags(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

type pair struct{ a, b string }

// majority reports whether a condition holds for more than half of the nodes.
func majority(nodes []string, holds func(node string) bool) bool {
	count := 0
	for _, node := range nodes {
		if holds(node) {
			count++
		}
	}
	return 2*count > len(nodes)
}

// gone returns the members that are Rank.Gone.
func (v *View) gone() map[string]bool {
	cutOff, gone := map[string]bool{}, map[string]bool{}
	for _, node := range v.members {
		cutOff[node] = !majority(v.voters, func(voter string) bool { return v.connected(node, voter) })
	}
	for _, node := range v.members {
		// Voters of an older release seem to reach even a node that is down, so go by those that report.
		witnesses, reached := 0, false
		for _, r := range v.sorted {
			if r.Node != node && !cutOff[r.Node] {
				witnesses, reached = witnesses+1, reached || v.Reaches(r.Node, node)
			}
		}
		gone[node] = cutOff[node] || witnesses > 0 && !reached
	}
	return gone
}

// rank fills in v.ranks and v.lost.
func (v *View) rank() {
	ranks := make(map[string]*Rank, len(v.members))
	for node, gone := range v.gone() {
		ranks[node] = &Rank{Gone: gone, Uncallable: gone, Slow: v.reports[node].Slow}
	}
	v.lost = map[pair]bool{}
	degree := map[string]int{}
	var broken []pair
	for _, r := range v.sorted {
		for _, l := range r.Broken {
			from, to := ranks[r.Node], ranks[l.To]
			if from == nil || to == nil || from.Gone || to.Gone {
				continue
			}
			if l.Via == "" {
				to.Uncallable, v.lost[pair{l.To, r.Node}] = true, true
			}
			if l.Via == "" && l.Confirmed {
				v.lost[pair{r.Node, l.To}] = true
			}
			if l.Confirmed {
				broken = append(broken, pair{r.Node, l.To})
				degree[r.Node]++
				degree[l.To]++
			}
		}
	}
	for p := range v.lost {
		ranks[p.a].Lost++
	}
	for _, p := range broken {
		if degree[p.a] >= degree[p.b] {
			ranks[p.a].Blamed++
		}
		if degree[p.b] >= degree[p.a] {
			ranks[p.b].Blamed++
		}
	}
	v.ranks = make(map[string]Rank, len(ranks))
	for node, r := range ranks {
		v.ranks[node] = *r
	}
}
