package links

import (
	"maps"
	"slices"
)

// View is a Table at one moment. It is immutable. A node without a report, such as one of an older
// release, is assumed to reach all others.
type View struct {
	members []string
	voters  []string // of the metadata group
	reports map[string]Report
	sorted  []Report
	digest  uint64
	ranks   map[string]Rank
	lost    map[pair]bool // the second node counts in the first one's Rank.Lost
	best    Rank
	partial bool
}

func newView(members, voters []string, reports map[string]Report) *View {
	v := &View{members: members, voters: voters, reports: reports}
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
		v.partial = v.partial || r.Lost > 0 || r.Gone && slices.ContainsFunc(reports[node].Broken, func(l Link) bool { return l.Via == "" })
	}
	return v
}

// Reports returns all reports, sorted by node. The caller must not modify them.
func (v *View) Reports() []Report { return v.sorted }

// Digest is equal on two nodes if their tables are.
func (v *View) Digest() uint64 { return v.digest }

// Rank returns a node's rank.
func (v *View) Rank(node string) Rank { return v.ranks[node] }

// Avoided reports whether another member would be a better leader than node.
func (v *View) Avoided(node string) bool { return v.ranks[node].Compare(v.best) > 0 }

// Partial reports whether a route is missing for another reason than that its target is Gone.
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

// connected reports whether two nodes can call each other, directly or through relays.
func (v *View) connected(a, b string) bool { return v.Reaches(a, b) && v.Reaches(b, a) }

// ServesMore returns a node that serves every group that node serves, and others. It returns "" unless
// node lacks a route to or from another. A node for which it returns "" must stay ready, or a load
// balancer could be left without a node for some group.
func (v *View) ServesMore(node string) string {
	own := v.reports[node].Unserved
	if r := v.ranks[node]; !r.Gone && r.Lost == 0 {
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
