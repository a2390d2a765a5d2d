package planner

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// hotShards returns the shards that would unbalance even the largest node, hottest first.
func (m *model) hotShards() (ids []stream.ShardID) {
	largest := slices.MaxFunc(m.nodes, func(a, b *bin) int { return cmp.Compare(a.weight, b.weight) })
	limit := mostBalanced * largest.weight / totalWeight(m.nodes)
	hot := slices.DeleteFunc(slices.Clone(m.shards), func(s *shard) bool { return s.load <= limit })
	slices.SortStableFunc(hot, func(a, b *shard) int { return cmp.Compare(b.load, a.load) })
	for _, s := range hot {
		ids = append(ids, s.ID)
	}
	return ids
}

// obstacle returns why the model is uneven, and the node concerned.
func (m *model) obstacle(hot bool) (Obstacle, string) {
	if crowded := m.layout.Sizes.Crowded(m.layout.Nodes); len(crowded) > 0 {
		return NoSpace, crowded[0]
	}
	if len(m.unused) > 0 {
		return NoGroup, m.unused[0]
	}
	of := byCount
	if m.busy() {
		of = byLoad
	}
	nodes, fair := ascending(m.nodes, of), fairLevel(m.nodes, of)
	low, high := nodes[0], nodes[len(nodes)-1]
	if high.level(of) <= mostBalanced*fair && low.level(of) >= leastBalanced*fair {
		return None, ""
	}
	if hot {
		return HotShard, high.node
	}
	for s := range high.shards {
		helps := surplus(high, low, byCount) > 0
		if m.busy() {
			helps = m.gain(high, low, s.series) > 0
		}
		if s.Pinned && helps {
			return PieceLimit, high.node
		}
	}
	if m.filling {
		return TooFewSamples, "" // more samples may justify a move
	}
	if m.busy() {
		return Indivisible, high.node
	}
	return None, "" // there are too few shards, or their usual traffic calls for these counts
}
