package mover

import (
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

// bestMove returns the move that most evens out the partitions of each family over the groups. Every move
// lowers the sum of the squared counts, so moves end, and none is made while the partitions stay the same.
func (c census) bestMove(allowed func(slot uint32) bool) (best slots.Route, ok bool) {
	counts, totals := map[uint32]Counts{}, map[uint32]int{} // by group
	for _, group := range c.groups {
		counts[group] = Counts{}
	}
	for slot := range uint32(rowform.Slots) {
		group := c.table.Group(slot)
		for family, n := range c.reports[group].Partitions[slot] {
			counts[group][family] += n
			totals[group] += n
		}
	}
	var bestGain, bestGap int
	for slot := range uint32(rowform.Slots) {
		from := c.table.Group(slot)
		moving := c.reports[from].Partitions[slot]
		if !c.state(from, slot).Complete() { // it is lost
			continue
		}
		// A move could overwrite the spare copy of the last one.
		if len(moving) == 0 || !allowed(slot) || len(c.others(from, slot)) > 0 {
			continue
		}
		for _, to := range c.groups {
			gain, gap := 0, totals[from]-totals[to]
			for family, n := range moving {
				gain += n * (counts[from][family] - n - counts[to][family])
			}
			if gain > bestGain || ok && gain == bestGain && gap > bestGap {
				best, ok, bestGain, bestGap = slots.Route{Slot: slot, Group: to}, true, gain, gap
			}
		}
	}
	return best, ok
}
