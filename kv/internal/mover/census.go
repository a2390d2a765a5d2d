package mover

import (
	"cmp"
	"context"
	"sync"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

// census is the reports of the groups, taken after the table was read. Whoever acts on it first writes the
// table on the condition that it is unchanged, which proves that no move was decided in between.
type census struct {
	table   slots.Table
	groups  []uint32 // those that responded, ascending
	reports map[uint32]Report
	missing error // why the others did not
}

func (m *Mover) takeCensus(ctx context.Context, table slots.Table, groups []uint32) census {
	reports, errs := make([]Report, len(groups)), make([]error, len(groups))
	var calls sync.WaitGroup
	for i, group := range groups {
		calls.Go(func() { reports[i], errs[i] = call(ctx, m, group, CallReport, group) })
	}
	calls.Wait()
	c := census{table: table, reports: map[uint32]Report{}, missing: cmp.Or(errs...)}
	for i, group := range groups {
		if errs[i] == nil {
			c.groups, c.reports[group] = append(c.groups, group), reports[i]
		}
	}
	return c
}

func (c census) state(group, slot uint32) rowform.Slot {
	return c.table.State(c.reports[group].Slots, group, slot)
}

// others returns the groups besides owner that have rows of a slot.
func (c census) others(owner, slot uint32) (groups []uint32) {
	for _, group := range c.groups {
		if group != owner && c.state(group, slot).Phase != rowform.Absent {
			groups = append(groups, group)
		}
	}
	return groups
}

// nextEpoch returns an unused epoch. After a restore or a recovery, groups can be ahead of the table.
func (c census) nextEpoch() uint64 {
	last := c.table.Epoch()
	for _, r := range c.reports {
		for _, s := range r.Slots {
			last = max(last, s.Epoch)
		}
	}
	return last + 1
}
