package placement

import (
	"cmp"
	"math/bits"
	"slices"
)

// Rebalance finds one replica whose move to another node spreads its group
// over more zones or, when none does, evens out the numbers of replicas on
// active nodes, where they differ by more than one and no group is spread
// worse for it. It moves replicas of healthy groups only: the others have
// Replicate to wait for.
//
// Every move copies a group, so that none is made only to make another
// possible. In the end the nodes of one zone differ by at most one, and so do
// all nodes if no two share a zone; between zones of different sizes the
// spread of the groups decides.
func Rebalance(all []Replicas, nodes []Node) (group uint32, from, to string, ok bool) {
	return Sizes{}.Rebalance(all, nil, nodes)
}

// Rebalance makes the numbers of replicas proportional to the weights. It copies as little as it can,
// fills no disk above the low watermark except to gain a zone, and prefers to move followers.
func (z Sizes) Rebalance(all []Replicas, leaders map[uint32]string, nodes []Node) (group uint32, from, to string, ok bool) {
	f := z.survey(nodes)
	load := loadOf(all)
	zones := f.byZone(load)
	var best move
	for _, g := range inOrder(all) {
		members, bytes := tidy(g.Nodes), z.Bytes[g.Group]
		if !f.allActive(members) {
			continue
		}
		targets := f.targets(zones, members, bytes)
		for _, from := range members {
			saved, sharesZone := f.Cost(from, load[from]), f.neighbours(from, members) > 0
			for _, to := range targets {
				m := move{group: g.Group, from: from, to: to, gap: saved - f.Cost(to, load[to]+1)}
				if m.gap <= 0 && !sharesZone {
					continue
				}
				m.crowding, m.overflow = f.crowding(members, from, to), f.overflow(to, bytes)
				m.size, m.leads = bits.Len64(uint64(bytes/SmallBytes)), leaders[g.Group] == from
				if m.useful() && (!ok || m.better(best)) {
					best, ok = m, true
				}
			}
		}
	}
	return best.group, best.from, best.to, ok
}

// byZone returns the active nodes of each zone, those that most need a replica first.
func (f fleet) byZone(load map[string]int) map[string][]string {
	nodes := slices.SortedStableFunc(slices.Values(f.active), func(a, b string) int {
		return cmp.Compare(f.Cost(a, load[a]+1), f.Cost(b, load[b]+1))
	})
	zones := map[string][]string{}
	for _, id := range nodes {
		zone := f.nodes[id].Zone
		zones[zone] = append(zones[zone], id)
	}
	return zones
}

// targets returns the best node of each zone for a new replica of a group, sorted. Considering only
// these keeps a search from growing with the product of groups and nodes.
func (f fleet) targets(zones map[string][]string, members []string, bytes int64) []string {
	var targets []string
	possible := func(id string) bool { return !slices.Contains(members, id) && f.fits(id, bytes) }
	for _, nodes := range zones {
		i := slices.IndexFunc(nodes, func(id string) bool { return possible(id) && f.overflow(id, bytes) == 0 })
		if i < 0 {
			i = slices.IndexFunc(nodes, possible)
		}
		if i >= 0 {
			targets = append(targets, nodes[i])
		}
	}
	slices.Sort(targets)
	return targets
}

// move is a replica's way from one node to another.
type move struct {
	group    uint32
	from, to string
	crowding int     // below zero: the group is better spread afterwards
	gap      float64 // above zero: the numbers of replicas are more even afterwards
	overflow float64 // of the target's disk
	size     int     // logarithm of the bytes to copy, so that similar groups tie
	leads    bool    // the replica is the leader
}

func (f fleet) moves(members []string) []move {
	var out []move
	for _, from := range members {
		for _, to := range f.active {
			if !slices.Contains(members, to) {
				out = append(out, move{from: from, to: to, crowding: f.crowding(members, from, to)})
			}
		}
	}
	return out
}

func (m move) useful() bool {
	return m.crowding < 0 || m.crowding == 0 && m.gap > 0 && m.overflow == 0
}

// better moves do more for the zones, then copy less, then do more for the numbers. Of equal ones
// the first is taken.
func (m move) better(than move) bool {
	order := cmp.Or(
		cmp.Compare(m.crowding, than.crowding),
		cmp.Compare(m.overflow, than.overflow),
		cmp.Compare(m.size, than.size),
		cmp.Compare(than.gap, m.gap),
	)
	return order < 0 || order == 0 && than.leads && !m.leads
}
