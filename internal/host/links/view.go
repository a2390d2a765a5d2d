package links

import (
	"cmp"
	"maps"
	"slices"
)

// View is a Table at one moment. It is immutable. A node without a report, such as one of an older
// release, is assumed to reach all others.
type View struct {
	members []string
	reports map[string]Report
	sorted  []Report
	digest  uint64
	ranks   map[string]Rank
	best    Rank
	partial bool
}

// Rank says how unfit a node is to lead. The zero value is the best.
type Rank struct {
	// Gone is set if most nodes have no route to the node. It is down, or it cannot be called. Its links
	// do not count against other nodes.
	Gone bool
	// Lost counts the nodes to which, or from which, it has no route.
	Lost int
	// Uncallable is set if some node has no route to it. That node fails calls for as long as this one leads.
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

func newView(members []string, reports map[string]Report) *View {
	v := &View{members: members, reports: reports, ranks: make(map[string]Rank, len(members))}
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		v.sorted = append(v.sorted, reports[node])
	}
	v.digest = digest(v.sorted)
	v.rank()
	for i, node := range members {
		r := v.ranks[node]
		if i == 0 || r.Compare(v.best) < 0 {
			v.best = r
		}
		v.partial = v.partial || !r.Gone && r.Lost > 0
	}
	return v
}

// rank fills in v.ranks.
func (v *View) rank() {
	complaints := map[string]int{}
	for _, r := range v.sorted {
		for _, l := range r.Broken {
			if l.Via == "" {
				complaints[l.To]++
			}
		}
	}
	ranks := make(map[string]*Rank, len(v.members))
	for _, node := range v.members {
		own, reports := v.reports[node]
		others := len(v.reports)
		if reports {
			others--
		}
		ranks[node] = &Rank{Gone: 2*complaints[node] > others, Slow: own.Slow}
	}

	type pair struct{ a, b string }
	lost, degree := map[pair]bool{}, map[string]int{}
	var broken []pair
	for _, r := range v.sorted {
		for _, l := range r.Broken {
			from, to := ranks[r.Node], ranks[l.To]
			if from == nil || to == nil || from.Gone || to.Gone {
				continue
			}
			if l.Via == "" {
				to.Uncallable, lost[pair{l.To, r.Node}] = true, true
			}
			if l.Via == "" && l.Confirmed {
				lost[pair{r.Node, l.To}] = true
			}
			if l.Confirmed {
				broken = append(broken, pair{r.Node, l.To})
				degree[r.Node]++
				degree[l.To]++
			}
		}
	}
	for p := range lost {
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
	for node, r := range ranks {
		r.Uncallable = r.Uncallable || r.Gone
		v.ranks[node] = *r
	}
}

// Reports returns all reports, sorted by node. The caller must not modify them.
func (v *View) Reports() []Report { return v.sorted }

// Digest is equal on two nodes if their tables are.
func (v *View) Digest() uint64 { return v.digest }

// Rank returns a node's rank.
func (v *View) Rank(node string) Rank { return v.ranks[node] }

// Avoided reports whether another member would be a better leader than node.
func (v *View) Avoided(node string) bool { return v.ranks[node].Compare(v.best) > 0 }

// Partial reports whether two nodes that most others can reach have no route between them.
func (v *View) Partial() bool { return v.partial }

func (v *View) link(from, to string) (Link, bool) {
	broken := v.reports[from].Broken
	if i := slices.IndexFunc(broken, func(l Link) bool { return l.To == to }); i >= 0 {
		return broken[i], true
	}
	return Link{}, false
}

// Direct reports whether one node can call another without a relay.
func (v *View) Direct(from, to string) bool {
	_, broken := v.link(from, to)
	return !broken
}

// Reaches reports whether one node can call another, directly or through a relay.
func (v *View) Reaches(from, to string) bool {
	l, broken := v.link(from, to)
	return !broken || l.Via != ""
}

// Successors returns the voters to which a group's leader can hand over, the best first. Each can call a
// majority of the voters.
func (v *View) Successors(leader string, voters []string) []string {
	var found []string
	for _, node := range voters {
		votes := 0
		for _, other := range voters {
			if v.Reaches(node, other) {
				votes++
			}
		}
		if node != leader && v.Reaches(leader, node) && 2*votes > len(voters) {
			found = append(found, node)
		}
	}
	slices.SortStableFunc(found, func(a, b string) int { return v.ranks[a].Compare(v.ranks[b]) })
	return found
}

// ServesMore returns a node that serves every group that node serves, and others. It returns "" unless
// node lacks a route to or from another. A node for which it returns "" must stay ready, or a load
// balancer could be left without a node for some group.
func (v *View) ServesMore(node string) string {
	own := v.reports[node].Unserved
	if r := v.ranks[node]; r.Gone || r.Lost == 0 {
		return ""
	}
	servedHere := func(group uint32) bool {
		_, unserved := slices.BinarySearch(own, group)
		return !unserved
	}
	for _, other := range v.sorted {
		if !v.ranks[other.Node].Gone && len(other.Unserved) < len(own) && !slices.ContainsFunc(other.Unserved, servedHere) {
			return other.Node
		}
	}
	return ""
}
