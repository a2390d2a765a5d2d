package planner

import (
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// minPeers is how many busy shards a stream needs to have a typical load of its own.
const minPeers = 8

// rankShards gives one rank to all shards whose loads differ from their stream's median only by noise.
// A plan that preferred those that were high by chance would move less load than it expects. Chosen
// regardless of their errors, the errors cancel out.
func (m *model) rankShards() {
	streams := map[stream.StreamID][]*shard{}
	for _, s := range m.shards {
		if s.load > 0 {
			streams[s.ID.Stream] = append(streams[s.ID.Stream], s)
		}
	}
	var others []*shard
	for _, shards := range streams {
		if len(shards) < minPeers {
			others = append(others, shards...)
		} else {
			m.rankAmong(shards)
		}
	}
	m.rankAmong(others)
}

// rankAmong does not depend on the order of the shards.
func (m *model) rankAmong(peers []*shard) {
	loads := make([]float64, len(peers))
	for i, s := range peers {
		loads[i] = s.load
	}
	slices.Sort(loads)
	for _, s := range peers {
		s.rank = loads[len(loads)/2]
		if s.series.exceeds(m.samples, s.rank) || s.series.below(m.samples, s.rank) {
			s.rank = s.load
		}
	}
}
