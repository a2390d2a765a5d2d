package planner

const (
	// quietVolume is the volume per unit of weight below which past traffic is ignored.
	quietVolume = 64 << 20
	// epsilon absorbs the rounding of fractions that are equal.
	epsilon = 1e-9
)

// surplus is positive if moving one shard between two bins makes a count more even, zero if it makes no
// difference, and otherwise negative.
func surplus(from, to *bin, count measure) float64 {
	d := from.level(count) - 0.5/from.weight - (to.level(count) + 0.5/to.weight)
	if -epsilon < d && d < epsilon {
		return 0
	}
	return d
}

// evenCounts moves idle shards, so that load is spread when it comes. It changes no bin's load.
func (m *model) evenCounts(bins []*bin) {
	fair := fairLevel(bins, byCount)
	for _, b := range bins {
		b.over, b.under = b.level(byCount) > overloaded*fair, b.level(byCount) < underloaded*fair
	}
	maxLoad := overloaded*fairLevel(bins, byLoad) + epsilon
	maxVolume := max(quietVolume, (1+closeEnough)*fairLevel(bins, byVolume))
	drain(bins, byCount, func(from *bin, targets []*bin) *bin {
		for _, to := range targets {
			if surplus(from, to, byCount) <= 0 || to.level(byLoad) > maxLoad {
				continue
			}
			if s := pickIdle(from, to, maxVolume); s != nil {
				s.moveTo(to.least(byCount))
				return to
			}
		}
		return nil
	})
}

// pickIdle returns an idle shard of the stream that is spread worst between two bins, or nil. It skips
// shards whose usual traffic would overload the target, or every night would undo the day's moves.
func pickIdle(from, to *bin, maxVolume float64) *shard {
	room := (max(maxVolume, from.level(byVolume)) - to.level(byVolume)) * to.weight
	for _, g := range from.descending(byCount) {
		var best *shard
		most := epsilon
		for _, s := range g.shards {
			if s.Pinned || s.load > 0 || s.Volume > room || best != nil && best.ID.Stream == s.ID.Stream {
				continue
			}
			// Positive if the source has more of this stream, for its weight, than the target.
			count := byStream(s.ID.Stream)
			if d := from.level(count) - to.level(count); d > most {
				best, most = s, d
			}
		}
		if best != nil {
			return best
		}
	}
	return nil
}
