package slots

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/kv/internal/rowform"
)

// Op is a step of a move.
type Op uint8

// The values are stored in logs.
const (
	Receive Op = iota // delete the slot's rows, and accept Load
	Load              // store a page of rows
	Seal              // declare the copy complete
	Fence             // stop serving
	Open              // start serving
	Drop              // delete the slot's rows
)

// Command changes what a group has of a slot. Repeating it has no further effect.
type Command struct {
	Op     Op     `json:"op"`
	Slot   uint32 `json:"slot"`
	Epoch  uint64 `json:"epoch"`
	Source Mark   `json:"source"` // for Seal: the result of the source's Fence
	Rows   []byte `json:"rows"`   // for Load: Page.Rows
}

// Mark is the result of a Command: what another group needs, besides the rows, to continue the slot.
type Mark struct {
	Opened    uint64 `json:"opened"`
	Revision  uint64 `json:"revision"`
	LastEvent uint64 `json:"lastEvent"`
}

// Next returns the state after the command, or false if the command must be rejected. The zero state
// stands for a slot without a row.
func (c Command) Next(s rowform.Slot) (next rowform.Slot, ok bool) {
	if c.Epoch < s.Epoch && !planted.On(planted.KVOldEpoch) {
		return s, false
	}
	next = rowform.Slot{Epoch: c.Epoch}
	receiving := s == rowform.Slot{Phase: rowform.Receiving, Epoch: c.Epoch}
	switch c.Op {
	case Receive:
		next.Phase, ok = rowform.Receiving, c.Epoch != s.Epoch || receiving
	case Load:
		next.Phase, ok = rowform.Receiving, receiving
	case Seal:
		next.Phase, next.Opened = rowform.Fenced, c.Source.Opened
		ok = receiving || next == s
	case Fence:
		next.Phase, next.Opened, ok = rowform.Fenced, s.Opened, s.Complete()
	case Open:
		next.Phase, next.Opened, ok = rowform.Serving, c.Epoch, s.Complete()
	case Drop:
		next.Phase, ok = rowform.Absent, s.Phase != rowform.Serving
	}
	return next, ok
}

// Check returns an error for a command that would halt the replicas or write outside its slot.
func (c Command) Check() error {
	if c.Op > Drop || c.Slot >= rowform.Slots || c.Epoch == 0 {
		return fmt.Errorf("invalid step %d for slot %d in epoch %d", c.Op, c.Slot, c.Epoch)
	}
	return EachRow(c.Rows, func(partition string, _ []byte, _ rowform.Row) error {
		if rowform.SlotOf(partition) != c.Slot {
			return fmt.Errorf("partition %q is not in slot %d", partition, c.Slot)
		}
		return nil
	})
}

// Encode appends the command's fields.
func (c Command) Encode(e *rowform.Encoder) {
	e.Uint(uint64(c.Op))
	e.Uint(uint64(c.Slot))
	e.Uint(c.Epoch)
	e.Uint(c.Source.Opened)
	e.Uint(c.Source.Revision)
	e.Uint(c.Source.LastEvent)
	e.Bytes(c.Rows)
}

// DecodeCommand returns a command that aliases the input.
func DecodeCommand(d *rowform.Decoder) Command {
	return Command{
		Op: Op(d.AtMost(uint64(Drop))), Slot: uint32(d.AtMost(rowform.Slots - 1)), Epoch: d.Uint64(),
		Source: Mark{d.Uint64(), d.Uint64(), d.Uint64()}, Rows: d.Borrow(),
	}
}
