package mover

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

// repairs bring the groups and the table into agreement.
type repairs struct {
	routes []slots.Route
	steps  []Step        // without their epoch
	spare  []slots.Route // complete copies of slots that another group serves
	lost   []uint32      // slots of which no group has a complete copy
}

func (r *repairs) add(op slots.Op, group, slot uint32) {
	r.steps = append(r.steps, Step{group, slots.Command{Op: op, Slot: slot}})
}

// repair cleans up after moves. If it returns false and nil, every group has responded, and every slot that
// is not lost is served by the group in the table and by no other.
func (m *Mover) repair(ctx context.Context, c census) (changed bool, err error) {
	r := c.repairs()
	if c.missing == nil {
		m.reportLost(r.lost)
	}
	if len(r.steps) == 0 { // dropping is not urgent, and a silent node makes it slow
		silent := map[string]bool{}
		for _, spare := range r.spare {
			if m.mayDrop(ctx, c, spare, silent) {
				r.add(slots.Drop, spare.Group, spare.Slot)
			}
		}
	}
	if len(r.steps) == 0 {
		return false, c.missing
	}
	table, err := m.writeTable(ctx, c.table, c.nextEpoch(), r.routes...)
	if err != nil {
		return false, err
	}
	for _, s := range r.steps {
		s.Command.Epoch = table.Epoch()
		_, stepErr := m.step(ctx, s.Group, s.Command)
		err = cmp.Or(err, stepErr)
	}
	return true, err
}

func (c census) repairs() (r repairs) {
	// A table that is older than a group may lack a move to a silent group. Any repair would also advance the table's
	// epoch and so hide that, which is why all of them wait.
	if c.missing != nil && c.nextEpoch() > c.table.Epoch()+1 {
		return r
	}
	for slot := range uint32(rowform.Slots) {
		routed := c.table.Group(slot)
		if _, responded := c.reports[routed]; !responded {
			continue
		}
		owner := c.owner(slot)
		own := c.state(owner, slot)
		switch {
		case c.missing != nil && (owner != routed || !own.Complete()):
			continue // a silent group may have a better copy
		case !own.Complete():
			r.lost = append(r.lost, slot)
			continue
		case owner != routed:
			r.routes = append(r.routes, slots.Route{Slot: slot, Group: owner})
		}
		open := own.Phase != rowform.Serving || owner != routed
		for _, group := range c.others(owner, slot) {
			other := c.state(group, slot)
			open = open || other.Opened > own.Opened // or the other copy would later count as newer
			switch other.Phase {
			case rowform.Serving:
				r.add(slots.Fence, group, slot)
			case rowform.Receiving:
				r.add(slots.Drop, group, slot)
			default:
				r.spare = append(r.spare, slots.Route{Slot: slot, Group: group})
			}
		}
		if open {
			r.add(slots.Open, owner, slot)
		}
	}
	return r
}

// owner returns the group that should serve a slot. That is the one in the table, except after
// "recover --unsafe", which keeps groups from different moments. Then the newest complete copy wins,
// unless the table's group is serving and so may have acknowledged writes since the recovery.
func (c census) owner(slot uint32) uint32 {
	owner := c.table.Group(slot)
	best := c.state(owner, slot)
	if best.Phase == rowform.Serving {
		return owner
	}
	for _, group := range c.others(owner, slot) {
		if s := c.state(group, slot); s.Complete() && (!best.Complete() || s.Opened > best.Opened) {
			owner, best = group, s
		}
	}
	return owner
}

// mayDrop reports whether every node of both groups has applied the move that left a spare copy. Until
// then, a recovery from a lagging replica would need that copy.
func (m *Mover) mayDrop(ctx context.Context, c census, spare slots.Route, silent map[string]bool) bool {
	owner := slots.Route{Slot: spare.Slot, Group: c.table.Group(spare.Slot)}
	opening := Opening{Route: owner, Epoch: c.state(owner.Group, owner.Slot).Opened}
	t := m.cluster.Topology()
	for _, node := range slices.Concat(t.Replicas(owner.Group), t.Replicas(spare.Group)) {
		if silent[node] {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
		applied, err := cluster.AtNode(ctx, m.cluster, node, CallApplied, opening)
		cancel()
		if silent[node] = err != nil; !applied {
			return false
		}
	}
	return true
}
