package kv

import (
	"fmt"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
)

const commandVersion = 1

// Command numbers. They are stored in logs and never change.
const (
	commandTxns    = 1
	commandAdvance = 2
	commandRaise   = 3
	commandSlot    = 4 // needs format version 6
)

// command is the content of one log entry.
type command interface {
	encode() []byte
	// apply returns the result for the proposer. An error means that the replica cannot continue.
	apply(a *applier) (any, error)
}

// txnsCommand carries independent transactions that share a log entry. Its result is an []outcome.
// The limits are part of the command, so that replicas agree whatever their configuration.
type txnsCommand struct {
	limits outboxLimits
	txns   [][]byte // each from encodeTxn
}

type outboxLimits struct {
	bytes    uint64 // of one outbox
	outboxes uint64 // of the group
}

// advanceCommand settles the current batch of an outbox and records the next. Its result is the
// outbox's new revision, or 0 if the outbox had changed and nothing was done.
type advanceCommand struct {
	outbox    outboxID
	revision  uint64 // that the outbox must have
	delivered []bool // for each part of the current batch
	next      rowform.Batch
}

// raiseCommand makes all later revisions at least floor.
type raiseCommand struct{ floor uint64 }

func beginCommand(number byte, size int) *rowform.Encoder {
	return &rowform.Encoder{B: append(make([]byte, 0, 2+size), commandVersion, number)}
}

func (c txnsCommand) encode() []byte {
	size := 32
	for _, t := range c.txns {
		size += 4 + len(t)
	}
	e := beginCommand(commandTxns, size)
	e.Uint(c.limits.bytes)
	e.Uint(c.limits.outboxes)
	rowform.EncodeList(e, c.txns, e.Bytes)
	return e.B
}

func (c advanceCommand) encode() []byte {
	e := beginCommand(commandAdvance, 256)
	e.String(string(c.outbox.partition))
	e.String(c.outbox.stream)
	e.Uint(c.revision)
	rowform.EncodeList(e, c.delivered, func(delivered bool) {
		if delivered {
			e.Uint(1)
		} else {
			e.Uint(0)
		}
	})
	e.Batch(c.next)
	return e.B
}

func (c raiseCommand) encode() []byte {
	e := beginCommand(commandRaise, 10)
	e.Uint(c.floor)
	return e.B
}

// decodeCommand returns a command that aliases b.
func decodeCommand(b []byte) (command, error) {
	d := rowform.NewDecoder(b)
	version, number := d.Uint64(), d.Uint64()
	var c command
	switch {
	case d.Failed():
	case version != commandVersion:
		return nil, fmt.Errorf("unknown command version %d; upgrade Runnel", version)
	case number == commandTxns:
		c = txnsCommand{limits: outboxLimits{bytes: d.Uint64(), outboxes: d.Uint64()}, txns: rowform.DecodeList(d, d.Borrow)}
	case number == commandAdvance:
		c = advanceCommand{
			outbox: outboxID{Partition(d.Name()), d.Name()}, revision: d.Uint64(),
			delivered: rowform.DecodeList(d, func() bool { return d.AtMost(1) == 1 }), next: d.Batch(),
		}
	case number == commandRaise:
		c = raiseCommand{floor: d.Uint64()}
	case number == commandSlot:
		c = slotCommand{slots.DecodeCommand(d)}
	default:
		return nil, fmt.Errorf("unknown command %d; upgrade Runnel", number)
	}
	if err := d.Finish(); err != nil {
		return nil, fmt.Errorf("decode command %d: %w", number, err)
	}
	return c, nil
}

func encodeTxn(p Partition, t *Txn) []byte {
	e := &rowform.Encoder{B: make([]byte, 0, 16+len(p)+t.Size()+12*t.operations())}
	e.String(string(p))
	rowform.EncodeList(e, t.If, func(c Condition) { e.Bytes(c.Key); e.Uint(c.Revision) })
	rowform.EncodeList(e, t.DeleteRanges, func(r Range) { e.Bytes(r.Start); e.Bytes(r.End) })
	rowform.EncodeList(e, t.Delete, e.Bytes)
	rowform.EncodeList(e, t.Put, func(p Put) { e.Bytes(p.Key); e.Bytes(p.Value) })
	rowform.EncodeList(e, t.Add, func(a Add) { e.Bytes(a.Key); e.Uint(uint64(a.Delta)) })
	rowform.EncodeList(e, t.DiscardEvents, e.String)
	rowform.EncodeList(e, t.Emit, func(v Event) { e.String(v.Stream); e.String(v.PartitionKey); e.Bytes(v.Data) })
	return e.B
}

// decodeTxn returns a transaction that aliases b. It does not check the limits: a replica must
// apply whatever a leader has accepted.
func decodeTxn(b []byte) (Partition, Txn, error) {
	d := rowform.NewDecoder(b)
	p := Partition(d.Name())
	t := Txn{
		If:            rowform.DecodeList(d, func() Condition { return Condition{d.Borrow(), d.Uint64()} }),
		DeleteRanges:  rowform.DecodeList(d, func() Range { return Range{d.Borrow(), d.Borrow()} }),
		Delete:        rowform.DecodeList(d, d.Borrow),
		Put:           rowform.DecodeList(d, func() Put { return Put{d.Borrow(), d.Borrow()} }),
		Add:           rowform.DecodeList(d, func() Add { return Add{d.Borrow(), int64(d.Uint64())} }),
		DiscardEvents: rowform.DecodeList(d, d.Name),
		Emit:          rowform.DecodeList(d, func() Event { return Event{d.Name(), d.Text(), d.Borrow()} }),
	}
	if err := d.Finish(); err != nil {
		return "", Txn{}, fmt.Errorf("decode a transaction: %w", err)
	}
	return p, t, nil
}
