package planner

import (
	"slices"

	"github.com/runnel-io/runnel/broker/placement/layout"
)

// moveLeaders makes the best transfer or swap of leaders that relieves an overloaded node. Unlike a
// shard's move it adds no piece to any history, so it is tried first. The numbers of leaders stay as
// even as they were, so the controller does not reverse it.
func (m *model) moveLeaders() []layout.Step {
	best := swap{gain: closeEnough * m.markLoad(m.nodes)}
	byNode := map[string]*bin{}
	for _, n := range m.nodes {
		byNode[n.node] = n
	}
	for _, from := range m.nodes {
		for _, g := range from.groups {
			for _, node := range g.replicas {
				if to := byNode[node]; from.over && to != nil && to != from {
					best = m.betterSwap(best, swap{from: from, to: to, give: g})
				}
			}
		}
	}
	if best.give == nil {
		return nil
	}
	steps := []layout.Step{transfer(best.give, best.from, best.to)}
	if best.take != nil {
		steps = append(steps, transfer(best.take, best.to, best.from))
	}
	return steps
}

// swap gives one group's leadership away and, unless take is nil, takes another's in return.
type swap struct {
	from, to   *bin
	give, take *group
	gain       float64
}

// betterSwap tries every way to complete s, and returns the best of those and best.
func (m *model) betterSwap(best, s swap) swap {
	try := func(take *group, shifted Series) {
		if s.take, s.gain = take, m.gain(s.from, s.to, shifted); s.gain > best.gain {
			best = s
		}
	}
	cost, leads := m.layout.Sizes.Cost, len(s.from.groups)
	if leads > 1 && cost(s.from.node, leads) == cost(s.to.node, len(s.to.groups)+1) {
		try(nil, s.give.series)
	}
	for _, g := range s.to.groups {
		if slices.Contains(g.replicas, s.from.node) {
			try(g, s.give.series.plus(-1, g.series))
		}
	}
	return best
}

func transfer(g *group, from, to *bin) layout.Step {
	from.groups = slices.DeleteFunc(from.groups, func(other *group) bool { return other == g })
	to.groups = append(to.groups, g)
	return layout.Step{Group: g.id, From: from.node, To: to.node}
}
