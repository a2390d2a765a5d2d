package mover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

// A slot's requests wait while it is copied, so both its size and the time are limited.
const (
	MaxSlotBytes = 32 << 20
	copyTimeout  = 5 * time.Second
)

// ErrTooLarge means that a slot exceeds MaxSlotBytes.
var ErrTooLarge = fmt.Errorf("the slot has more than %d MiB, so it stays in its group", MaxSlotBytes>>20)

// Move moves a slot to a group, for tests. It must run on the metadata leader. After an error, the slot
// may be in either group.
func (m *Mover) Move(ctx context.Context, to slots.Route) error {
	table := m.table()
	return m.move(ctx, table, table.Epoch()+1, to)
}

func (m *Mover) move(ctx context.Context, table slots.Table, epoch uint64, to slots.Route) error {
	from := slots.Route{Slot: to.Slot, Group: table.Group(to.Slot)}
	if from == to {
		return nil
	}
	if size, err := call(ctx, m, from.Group, CallSize, from); err != nil || size > MaxSlotBytes {
		return cmp.Or(err, ErrTooLarge)
	}
	table, err := m.writeTable(ctx, table, epoch)
	if err != nil {
		return err
	}
	if err = m.copySlot(ctx, epoch, from, to); err == nil {
		_, err = m.writeTable(ctx, table, epoch+1, to)
	}
	owner := to.Group
	if err != nil {
		// This write has the same condition as the one above, so at most one of them succeeds.
		if _, abortErr := m.writeTable(ctx, table, epoch+1); abortErr != nil {
			return err // repair finds out which
		}
		owner = from.Group
	}
	_, openErr := m.step(ctx, owner, slots.Command{Op: slots.Open, Slot: to.Slot, Epoch: epoch + 1})
	return cmp.Or(err, openErr)
}

// copySlot leaves both groups with the same rows, fenced.
func (m *Mover) copySlot(ctx context.Context, epoch uint64, from, to slots.Route) error {
	// The target goes first, so that one that is down or full delays no request.
	if _, err := m.step(ctx, to.Group, slots.Command{Op: slots.Receive, Slot: to.Slot, Epoch: epoch}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	source, err := m.step(ctx, from.Group, slots.Command{Op: slots.Fence, Slot: to.Slot, Epoch: epoch})
	if err != nil {
		return err
	}
	for req := (PageRequest{Route: from, Epoch: epoch}); ; {
		page, err := call(ctx, m, from.Group, CallPage, req)
		if err != nil {
			return err
		}
		if _, err := m.step(ctx, to.Group, slots.Command{Op: slots.Load, Slot: to.Slot, Epoch: epoch, Rows: page.Rows}); err != nil {
			return err
		}
		if req.Start = page.Next; len(page.Next) == 0 {
			break
		}
	}
	_, err = m.step(ctx, to.Group, slots.Command{Op: slots.Seal, Slot: to.Slot, Epoch: epoch, Source: source})
	return err
}

// writeTable replaces old, unless the table has changed. The caller may use the epoch only after a success.
func (m *Mover) writeTable(ctx context.Context, old slots.Table, epoch uint64, routes ...slots.Route) (slots.Table, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	next, command := old.Next(epoch, routes...)
	if _, err := m.cluster.ProposeMetadata(ctx, command); err != nil {
		return old, fmt.Errorf("write the routing table: %w", err)
	}
	if len(routes) > 0 {
		m.faultPoint(fault.KVRerouted)
	} else {
		m.faultPoint(fault.KVEpoch)
	}
	return next, nil
}

var pointAfter = [...]fault.Point{
	slots.Receive: fault.KVReceiving, slots.Load: fault.KVLoaded, slots.Seal: fault.KVSealed,
	slots.Fence: fault.KVFenced, slots.Open: fault.KVOpened, slots.Drop: fault.KVDropped,
}

func (m *Mover) step(ctx context.Context, group uint32, c slots.Command) (slots.Mark, error) {
	mark, err := call(ctx, m, group, CallStep, Step{group, c})
	if err == nil {
		m.faultPoint(pointAfter[c.Op])
	}
	return mark, err
}

func call[Req, Resp any](ctx context.Context, m *Mover, group uint32, c cluster.Call[Req, Resp], req Req) (Resp, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := cluster.AtLeader(ctx, m.cluster, group, c, req)
	if err != nil {
		err = fmt.Errorf("%s in group %d: %w", c.Name, group, err)
	}
	return resp, err
}
