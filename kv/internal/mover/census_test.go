package mover

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

// newCensus returns an empty store with the groups 1 to n, of which four are initial.
func newCensus(n uint32) census {
	c := census{table: slots.InitialTable(1, 4), reports: map[uint32]Report{}}
	for g := uint32(1); g <= n; g++ {
		c.groups, c.reports[g] = append(c.groups, g), Report{map[uint32]rowform.Slot{}, map[uint32]Counts{}}
	}
	return c
}

func TestEachFamilySpreadsEvenlyWithFewMoves(t *testing.T) {
	for _, groups := range []uint32{5, 6, 16, 30} {
		c := newCensus(groups)
		sizes := map[string]int{"queues/": 16, "sql/run/": int(groups), "sql/apps": 1}
		for prefix, n := range sizes {
			for i := range n {
				name := fmt.Sprint(prefix, i)
				c.reports[c.table.Group(rowform.SlotOf(name))].count(name)
			}
		}
		for moved := map[uint32]bool{}; ; {
			to, ok := c.bestMove(func(uint32) bool { return true })
			if !ok {
				break
			}
			if moved[to.Slot] || to.Slot == rowform.SlotOf("sql/apps0") {
				t.Fatalf("%d groups: slot %d moves needlessly", groups, to.Slot)
			}
			moved[to.Slot] = true
			c.reports[to.Group].Partitions[to.Slot] = c.reports[c.table.Group(to.Slot)].Partitions[to.Slot]
			c.reports[to.Group].Slots[to.Slot] = rowform.Slot{Phase: rowform.Serving}
			c.table, _ = c.table.Next(c.nextEpoch(), to)
		}
		for prefix, n := range sizes {
			counts := make([]int, groups)
			for i := range n {
				counts[c.table.Group(rowform.SlotOf(fmt.Sprint(prefix, i)))-1]++
			}
			if slices.Max(counts)-slices.Min(counts) > 1 {
				t.Errorf("%s is spread as %v", prefix, counts)
			}
		}
	}
}

// A recovery keeps the table and each group from any moments of a history of moves and aborts.
func TestRepairAfterARecovery(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const slot = 0 // begins in group 1
		type moment struct {
			rowform.Slot
			writes int // that the copy has
		}
		c := newCensus(4)
		tables, history := []slots.Table{c.table}, map[uint32][]moment{1: {{}}, 2: {{}}, 3: {{}}}
		apply := func(group uint32, command slots.Command, writes int) {
			command.Epoch = c.table.Epoch()
			next, ok := command.Next(c.reports[group].Slots[slot])
			if !ok {
				t.Fatalf("group %d rejects %+v", group, command)
			}
			c.reports[group].Slots[slot], history[group] = next, append(history[group], moment{next, writes})
		}
		write := func(routes ...slots.Route) {
			c.table, _ = c.table.Next(c.nextEpoch(), routes...)
			tables = append(tables, c.table)
		}
		for writes := range rapid.IntRange(1, 4).Draw(t, "moves") {
			from := c.table.Group(slot)
			to := 1 + (from+rapid.Uint32Max(1).Draw(t, "to"))%3
			write()
			apply(to, slots.Command{Op: slots.Receive}, 0)
			apply(from, slots.Command{Op: slots.Fence}, writes)
			apply(to, slots.Command{Op: slots.Seal, Source: slots.Mark{Opened: c.state(from, slot).Opened}}, writes)
			if rapid.Bool().Draw(t, "abort") {
				from, to = to, from
			}
			write(slots.Route{Slot: slot, Group: to})
			apply(to, slots.Command{Op: slots.Open}, writes+1)
			apply(from, slots.Command{Op: slots.Drop}, 0)
		}

		c.table = tables[rapid.IntRange(0, len(tables)-1).Draw(t, "table")]
		kept, newest := map[uint32]int{}, -1
		for group := uint32(1); group <= 3; group++ {
			m := rapid.SampledFrom(history[group]).Draw(t, "moment")
			if c.reports[group].Slots[slot] = m.Slot; m.Epoch == 0 {
				delete(c.reports[group].Slots, slot)
			}
			if kept[group] = m.writes; c.state(group, slot).Complete() {
				newest = max(newest, m.writes)
			}
		}
		routed, r := c.table.Group(slot), c.repairs()
		inUse := c.state(routed, slot).Phase == rowform.Serving
		if newest < 0 {
			if len(r.lost) != 1 || len(r.steps) > 0 {
				t.Fatalf("no copy is left, but the repairs are %+v", r)
			}
			return
		}
		write(r.routes...)
		for _, s := range r.steps {
			apply(s.Group, s.Command, 0)
		}
		owner := c.table.Group(slot)
		if inUse && owner != routed || !inUse && kept[owner] != newest {
			t.Fatalf("group %d replaces group %d, with the copies %v", owner, routed, kept)
		}
		for _, group := range c.groups {
			if s := c.state(group, slot); (s.Phase == rowform.Serving) != (group == owner) || s.Opened > c.state(owner, slot).Opened {
				t.Fatalf("group %d owns the slot, but group %d has %+v", owner, group, s)
			}
		}
		if again := c.repairs(); len(again.steps)+len(again.lost) > 0 {
			t.Fatalf("repairs remain: %+v", again)
		}
	})
}

func TestAFencedSlotIsReopenedBesideASilentGroupOnlyIfTheTableIsCurrent(t *testing.T) {
	const slot = 0 // begins in group 1
	for _, current := range []bool{true, false} {
		c := newCensus(4)
		c.missing = errors.New("group 5 has no leader")
		c.reports[1].Slots[slot] = rowform.Slot{Phase: rowform.Fenced, Epoch: 1}
		if current { // otherwise a recovery has kept the table from before the move
			c.table, _ = c.table.Next(1)
		}
		if r := c.repairs(); (len(r.steps) > 0) != current {
			t.Errorf("the table is current: %v; got the steps %+v", current, r.steps)
		}
	}
}
