package operator

import (
	"math"
	"slices"
)

// finish closes every window at the end of the input, including those that wait for a later row.
func (g *Graph) finish() {
	for _, b := range g.valueBuckets {
		if g.fireThrough(b.timer.rank); b.open {
			g.renew()
			b.flush(b.timer.clock.now)
		}
	}
	g.fireThrough(math.MaxInt)
}

// fireThrough advances the clocks until no operator up to a rank has a timer. A clock moves only
// when those upstream have nothing more to send to it.
func (g *Graph) fireThrough(rank int) {
	clocks := append([]*clock{&g.clock}, g.drivenClocks...)
	pending := func(c *clock) bool {
		return slices.ContainsFunc(c.timers, func(t *timer) bool { return t.rank <= rank && t.due <= before(dusk) })
	}
	for i := slices.IndexFunc(clocks, pending); i >= 0; i = slices.IndexFunc(clocks, pending) {
		g.renew()
		clocks[i].fireNext(dusk)
	}
}
