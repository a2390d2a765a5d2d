package planner

import (
	"cmp"
	"slices"
)

// Place chooses groups for n new shards of one stream. usable maps the groups that can take them to
// their numbers of shards. The shards are spread by weight, because they are likely to get busy
// together, and a few shards avoid overloaded nodes. It returns nil if it finds no group.
func Place(in Input, usable map[uint32]int, n int) []uint32 {
	m := newModel(in, in.Layout)
	if m.busy() && len(m.nodes) > 0 {
		m.markLoad(m.nodes)
	}
	added := map[*group]float64{}
	byAdded := func(g *group) float64 { return added[g] }
	byTotal := func(g *group) float64 { return float64(usable[g.id]) + added[g] }
	nextGroup := func(b *bin) *group {
		return slices.MinFunc(b.groups, func(x, y *group) int {
			return cmp.Or(cmp.Compare(added[x], added[y]), cmp.Compare(byTotal(x), byTotal(y)), cmp.Compare(x.load, y.load))
		})
	}
	order := func(a, b *bin) int {
		return cmp.Or(
			cmp.Compare(int(a.level(byAdded)), int(b.level(byAdded))), // in rounds of one shard per unit of weight
			cmp.Compare(a.level(byTotal), b.level(byTotal)),
			cmp.Compare(a.level(byLoad), b.level(byLoad)),
			cmp.Compare(nextGroup(a).id, nextGroup(b).id),
		)
	}
	var nodes []*bin
	for _, b := range m.nodes {
		b.groups = slices.DeleteFunc(b.groups, func(g *group) bool {
			_, ok := usable[g.id]
			return !ok
		})
		// A stream with a shard for every node may well outweigh the present load, so it uses them all.
		if len(b.groups) > 0 && (!b.over || n >= len(m.nodes)) {
			nodes = append(nodes, b)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	slices.SortFunc(nodes, order)
	groups := make([]uint32, n)
	for i := range groups {
		b := nodes[0]
		g := nextGroup(b)
		groups[i] = g.id
		added[g]++
		at, _ := slices.BinarySearchFunc(nodes[1:], b, order)
		copy(nodes, nodes[1:at+1])
		nodes[at] = b
	}
	return groups
}
