package planner

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/sorting"
)

// Fractions of a fair share.
const (
	// noiseMargin is how far inside the band the uncertainty of a bin's load may reach.
	noiseMargin = 0.05
	// negligible is load that cannot overload a bin, and is not worth moving away from a large shard.
	negligible = 0.02
)

// markLoad marks the bins whose load is outside the band, and returns the level that defines it.
func (m *model) markLoad(bins []*bin) float64 {
	fair := attainableLevel(bins)
	// Beside a shard that has nearly all the load, differences between the others do not matter.
	scale := max(fair, fairLevel(m.nodes, byLoad)/4)
	for _, b := range bins {
		level, series := b.level(byLoad), b.series()
		b.over = level > overloaded*scale && series.exceeds(m.samples, (overloaded-noiseMargin)*scale) ||
			level > mostBalanced*scale && series.exceeds(m.samples, scale)
		b.under = level < underloaded*fair && series.below(m.samples, (underloaded+noiseMargin)*fair)
	}
	return scale
}

// attainableLevel returns the fair level of the bins that remain when each shard that exceeds it has a
// bin to itself. Against the plain mean, one hot shard would put all other bins outside the band.
func attainableLevel(bins []*bin) float64 {
	var loads, weights []float64
	for _, b := range bins {
		weights = append(weights, b.weight)
		for s := range b.shards {
			loads = append(loads, s.load)
		}
	}
	largestFirst := func(a, b float64) int { return cmp.Compare(b, a) }
	sorting.Sort(loads, largestFirst)
	sorting.Sort(weights, largestFirst)
	weight := totalWeight(bins)
	load := fairLevel(bins, byLoad) * weight
	for i := 0; i < min(len(loads), len(bins)-1) && loads[i]/weights[i] > load/weight; i++ {
		load, weight = load-loads[i], weight-weights[i]
	}
	return load / weight
}

// evenLoad moves busy shards. Every move lowers the higher level of its two bins, so moves end.
func (m *model) evenLoad(bins []*bin) {
	fair := m.markLoad(bins)
	for _, b := range bins {
		b.relieving = b.over
	}
	if !m.shed(bins, fair) {
		return
	}
	// Bins near the edge of the band are included now, or noise would carry them over it one by one.
	for _, b := range bins {
		b.over = b.level(byLoad) > (1+noiseMargin)*fair
	}
	m.shed(bins, fair)
}

// shed moves busy shards from or to the marked bins, and reports whether it moved any.
func (m *model) shed(bins []*bin, fair float64) bool {
	return drain(bins, byLoad, func(from *bin, targets []*bin) *bin {
		for _, to := range targets {
			if s := m.pickBusy(from, to, fair); s != nil {
				s.moveTo(to.least(byLoad))
				return to
			}
		}
		for _, to := range targets {
			if from.over && from.level(byLoad) > overloaded*fair && m.exchange(from, to, fair) {
				return to
			}
		}
		return nil
	})
}

// pickBusy returns the best shard to move between two bins, or nil. The target must end up clearly
// below where the source began; otherwise noise could send the shard back.
func (m *model) pickBusy(from, to *bin, fair float64) *shard {
	high, low := from.level(byLoad), to.level(byLoad)
	gap := from.series().plus(-1, to.series())
	apart := high-low > closeEnough*fair
	if !apart && !from.relieving {
		return nil
	}
	largest := 0.0
	for s := range from.shards {
		largest = max(largest, s.load)
	}
	// An overloaded bin gives up small shards until the gap is close enough beyond doubt. If it stopped as soon
	// as noise could explain the gap, it might stay at the edge of the band, and later samples would restart it.
	// A bin with a large shard does stop there, or that shard's swings would send small ones back and forth.
	finishing := from.relieving && largest < noiseMargin*fair*from.weight && !gap.below(m.samples, closeEnough*fair)
	if !apart && !finishing {
		return nil
	}
	onlyLargest := high-largest/from.weight < negligible*fair
	for _, g := range from.descending(byLoad) {
		var best *shard
		bestScore := 0.0
		for _, s := range g.shards {
			margin := high - low - s.load/to.weight
			if s.Pinned || margin <= noiseMargin*fair || onlyLargest && s.load < largest {
				continue
			}
			// A shard that overshoots the fair level would have to be followed by further moves.
			score := min(s.rank/from.weight, margin)
			if low+s.load/to.weight > overloaded*fair {
				score /= 4
			}
			if 2*score > bestScore && surplus(from, to, byStream(s.ID.Stream)) > 0 {
				score *= 2 // a stream's shards tend to get busy together
			}
			small := s.load < negligible*fair*to.weight
			if score > bestScore && (finishing && small || apart && m.leavesMargin(gap, s.series, to)) {
				best, bestScore = s, score
			}
		}
		if best != nil {
			return best
		}
	}
	return nil
}

// exchange trades a shard that is too large to move alone for smaller ones, and reports whether it did.
func (m *model) exchange(from, to *bin, fair float64) bool {
	offered := movable(to)
	for _, large := range slices.Backward(movable(from)) {
		// Moving this much load would make the two bins level.
		ideal := (from.level(byLoad) - to.level(byLoad)) / (1/from.weight + 1/to.weight)
		if large.load <= ideal {
			continue
		}
		var back []*shard
		net, series := large.load, large.series
		for _, s := range offered {
			if net-ideal > negligible*fair*from.weight && net-s.load > 0.75*ideal {
				back, net, series = append(back, s), net-s.load, series.plus(-1, s.series)
			}
		}
		if m.gain(from, to, series) > noiseMargin*fair {
			large.moveTo(to.least(byLoad))
			for _, s := range back {
				s.moveTo(from.least(byLoad))
			}
			return true
		}
	}
	return false
}

// gain returns by how much shifting load lowers the higher level of two bins, or 0 if that is uncertain.
func (m *model) gain(from, to *bin, shifted Series) float64 {
	gap := from.series().plus(-1, to.series())
	if !shifted.exceeds(m.samples, 0) || !m.leavesMargin(gap, shifted, to) {
		return 0
	}
	load := shifted.Mean(m.samples)
	return min(load/from.weight, gap.Mean(m.samples)-load/to.weight)
}

// leavesMargin reports whether a bin that is gap below another could take a load, and a quarter more,
// and still be the lower one. Plans are made so often that the test for noise alone would sometimes
// pass by chance, and one of four equal shards would wander among three nodes.
func (m *model) leavesMargin(gap, load Series, to *bin) bool {
	return gap.plus(-1/to.weight, load).exceeds(m.samples, load.Mean(m.samples)/4/to.weight)
}

// movable returns the busy shards of a bin that may move, largest first.
func movable(b *bin) []*shard {
	shards := slices.DeleteFunc(slices.Collect(b.shards), func(s *shard) bool { return s.Pinned || s.load == 0 })
	sorting.Stable(shards, func(x, y *shard) int { return cmp.Compare(y.load, x.load) })
	return shards
}
