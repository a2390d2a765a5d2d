package planner

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/placement/layout"
	"github.com/runnel-io/runnel/stream"
)

// model is a cluster in which moves can be tried. Its loads are fractions of the cluster's load in the
// same sample, so traffic that rises and falls everywhere at once looks steady.
type model struct {
	layout *layout.Layout
	nodes  []*bin   // the active nodes that lead a group
	unused []string // the other active nodes
	shards []*shard

	samples   int  // with traffic; 0 if they are too few, and then all loads are 0
	measuring bool // traffic has begun too recently to be judged
	filling   bool // traffic has been continuous since it began, and has not filled the window yet
}

type shard struct {
	*Shard
	series Series
	load   float64 // the mean of series
	rank   float64 // the load by which it is chosen for a move; see rankShards
	in     *group
}

type group struct {
	id       uint32
	replicas []string
	shards   []*shard
	streams  map[stream.StreamID]int // number of shards

	series       Series
	load, volume float64
}

// bin is the groups that one node leads, or one of them.
type bin struct {
	node   string
	weight float64
	groups []*group

	over, under bool // outside the band when the current stage began
	relieving   bool // overloaded beyond doubt when the moves for load began
}

func newModel(in Input, l *layout.Layout) *model {
	m := &model{layout: l}
	groups, led := map[uint32]*group{}, map[string][]*group{}
	for _, r := range l.Groups {
		g, leader := &group{id: r.Group, replicas: r.Nodes, streams: map[stream.StreamID]int{}}, l.Leaders[r.Group]
		groups[g.id], led[leader] = g, append(led[leader], g)
	}
	for _, n := range l.Nodes {
		switch {
		case n.State != placement.Active:
		case len(led[n.ID]) == 0:
			m.unused = append(m.unused, n.ID)
		default:
			m.nodes = append(m.nodes, &bin{node: n.ID, weight: float64(l.Sizes.Weight(n.ID)), groups: led[n.ID]})
		}
	}
	var total Series
	for i := range in.Shards {
		total = total.plus(1, in.Shards[i].Load)
	}
	active := activeSamples(total, in.Samples, len(m.nodes))
	continuous := !in.Intermittent && len(active) > 0 && active[len(active)-1] == len(active)-1
	if len(active) < minSamples {
		m.measuring, active = in.Samples == 0 || continuous, nil
	}
	m.samples = len(active)
	m.filling = m.busy() && m.samples < Window && continuous
	for i := range in.Shards {
		s := &shard{Shard: &in.Shards[i]}
		for j, sample := range active {
			s.series[j] = s.Load[sample] / total[sample]
		}
		s.load = s.series.Mean(m.samples)
		if g := groups[s.Group]; g != nil {
			s.moveTo(g)
			m.shards = append(m.shards, s)
		}
	}
	return m
}

// busy reports whether the cluster has lasting load.
func (m *model) busy() bool { return m.samples > 0 }

func (s *shard) moveTo(g *group) {
	if from := s.in; from != nil {
		i := slices.Index(from.shards, s)
		from.shards = slices.Delete(from.shards, i, i+1)
		from.tally(s, -1)
	}
	s.in, g.shards = g, append(g.shards, s)
	g.tally(s, 1)
}

func (g *group) tally(s *shard, sign float64) {
	g.streams[s.ID.Stream] += int(sign)
	g.series = g.series.plus(sign, s.series)
	g.load += sign * s.load
	g.volume += sign * s.Volume
}

// measure is a quantity that is evened out.
type measure func(*group) float64

func byLoad(g *group) float64   { return g.load }
func byVolume(g *group) float64 { return g.volume }
func byCount(g *group) float64  { return float64(len(g.shards)) }

func byStream(id stream.StreamID) measure {
	return func(g *group) float64 { return float64(g.streams[id]) }
}

// level returns a bin's quantity per unit of weight.
func (b *bin) level(of measure) float64 {
	sum := 0.0
	for _, g := range b.groups {
		sum += of(g)
	}
	return sum / b.weight
}

// series returns a bin's load per unit of weight in each sample.
func (b *bin) series() (s Series) {
	for _, g := range b.groups {
		s = s.plus(1/b.weight, g.series)
	}
	return s
}

// shards yields the shards of all groups.
func (b *bin) shards(yield func(*shard) bool) {
	for _, g := range b.groups {
		for _, s := range g.shards {
			if !yield(s) {
				return
			}
		}
	}
}

// least returns the group that should take the bin's next shard.
func (b *bin) least(of measure) *group {
	return slices.MinFunc(b.groups, func(x, y *group) int { return cmp.Compare(of(x), of(y)) })
}

// descending returns the groups in the order in which they should give up shards.
func (b *bin) descending(of measure) []*group {
	return slices.SortedStableFunc(slices.Values(b.groups), func(x, y *group) int { return cmp.Compare(of(y), of(x)) })
}

// split returns a bin for each group.
func (b *bin) split() (bins []*bin) {
	for _, g := range b.groups {
		bins = append(bins, &bin{node: b.node, weight: 1, groups: []*group{g}})
	}
	return bins
}

func totalWeight(bins []*bin) (weight float64) {
	for _, b := range bins {
		weight += b.weight
	}
	return weight
}

// fairLevel returns the level that all bins would have if they were even.
func fairLevel(bins []*bin, of measure) float64 {
	sum := 0.0
	for _, b := range bins {
		sum += b.level(of) * b.weight
	}
	return sum / totalWeight(bins)
}

// ascending returns the bins ordered by level.
func ascending(bins []*bin, of measure) []*bin {
	return slices.SortedStableFunc(slices.Values(bins), func(a, b *bin) int { return cmp.Compare(a.level(of), b.level(of)) })
}

// drain repeatedly offers the highest bin to move, with the lowest bins as targets. move returns the
// target that it used, or nil if the source can give nothing. Only pairs with a bin outside the band
// are considered, so the rest of the cluster is left alone.
func drain(bins []*bin, of measure, move func(from *bin, targets []*bin) *bin) (moved bool) {
	bins = ascending(bins, of)
	for len(bins) > 1 {
		from, rest := bins[len(bins)-1], bins[:len(bins)-1]
		to := move(from, targetsOf(from, rest))
		if to == nil {
			bins = rest
			continue
		}
		i := slices.Index(rest, to)
		bins, moved = slices.Delete(rest, i, i+1), true
		for _, b := range []*bin{from, to} {
			i, _ := slices.BinarySearchFunc(bins, b.level(of), func(b *bin, level float64) int { return cmp.Compare(b.level(of), level) })
			bins = slices.Insert(bins, i, b)
		}
	}
	return moved
}

// maxTargets bounds the search for each move.
const maxTargets = 8

func targetsOf(from *bin, lowestFirst []*bin) (targets []*bin) {
	for _, to := range lowestFirst {
		if from.over || to.under {
			if targets = append(targets, to); len(targets) == maxTargets {
				break
			}
		}
	}
	return targets
}
