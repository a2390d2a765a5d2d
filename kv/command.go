package kv

import "fmt"

const commandVersion = 1

// Command numbers. They are stored in logs and never change.
const (
	commandTxns    = 1
	commandAdvance = 2
	commandRaise   = 3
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
	next      batch
}

// raiseCommand makes all later revisions at least floor.
type raiseCommand struct{ floor uint64 }

func beginCommand(number byte, size int) *encoder {
	return &encoder{append(make([]byte, 0, 2+size), commandVersion, number)}
}

func (c txnsCommand) encode() []byte {
	size := 32
	for _, t := range c.txns {
		size += 4 + len(t)
	}
	e := beginCommand(commandTxns, size)
	e.uint(c.limits.bytes)
	e.uint(c.limits.outboxes)
	encodeList(e, c.txns, e.bytes)
	return e.b
}

func (c advanceCommand) encode() []byte {
	e := beginCommand(commandAdvance, 256)
	e.string(string(c.outbox.partition))
	e.string(c.outbox.stream)
	e.uint(c.revision)
	encodeList(e, c.delivered, func(delivered bool) {
		if delivered {
			e.uint(1)
		} else {
			e.uint(0)
		}
	})
	e.batch(c.next)
	return e.b
}

func (c raiseCommand) encode() []byte {
	e := beginCommand(commandRaise, 10)
	e.uint(c.floor)
	return e.b
}

// decodeCommand returns a command that aliases b.
func decodeCommand(b []byte) (command, error) {
	d := newDecoder(b)
	version, number := d.Uint64(), d.Uint64()
	var c command
	switch {
	case d.Failed():
	case version != commandVersion:
		return nil, fmt.Errorf("unknown command version %d; upgrade Runnel", version)
	case number == commandTxns:
		c = txnsCommand{limits: outboxLimits{bytes: d.Uint64(), outboxes: d.Uint64()}, txns: decodeList(d, d.Borrow)}
	case number == commandAdvance:
		c = advanceCommand{
			outbox: outboxID{Partition(d.name()), d.name()}, revision: d.Uint64(),
			delivered: decodeList(d, func() bool { return d.AtMost(1) == 1 }), next: d.batch(),
		}
	case number == commandRaise:
		c = raiseCommand{floor: d.Uint64()}
	default:
		return nil, fmt.Errorf("unknown command %d; upgrade Runnel", number)
	}
	if err := d.finish(); err != nil {
		return nil, fmt.Errorf("decode command %d: %w", number, err)
	}
	return c, nil
}

func encodeTxn(p Partition, t *Txn) []byte {
	e := &encoder{make([]byte, 0, 16+len(p)+t.Size()+12*t.operations())}
	e.string(string(p))
	encodeList(e, t.If, func(c Condition) { e.bytes(c.Key); e.uint(c.Revision) })
	encodeList(e, t.DeleteRanges, func(r Range) { e.bytes(r.Start); e.bytes(r.End) })
	encodeList(e, t.Delete, e.bytes)
	encodeList(e, t.Put, func(p Put) { e.bytes(p.Key); e.bytes(p.Value) })
	encodeList(e, t.Add, func(a Add) { e.bytes(a.Key); e.uint(uint64(a.Delta)) })
	encodeList(e, t.DiscardEvents, e.string)
	encodeList(e, t.Emit, func(v Event) { e.string(v.Stream); e.string(v.PartitionKey); e.bytes(v.Data) })
	return e.b
}

// decodeTxn returns a transaction that aliases b. It does not check the limits: a replica must
// apply whatever a leader has accepted.
func decodeTxn(b []byte) (Partition, Txn, error) {
	d := newDecoder(b)
	p := Partition(d.name())
	t := Txn{
		If:            decodeList(d, func() Condition { return Condition{d.Borrow(), d.Uint64()} }),
		DeleteRanges:  decodeList(d, func() Range { return Range{d.Borrow(), d.Borrow()} }),
		Delete:        decodeList(d, d.Borrow),
		Put:           decodeList(d, func() Put { return Put{d.Borrow(), d.Borrow()} }),
		Add:           decodeList(d, func() Add { return Add{d.Borrow(), int64(d.Uint64())} }),
		DiscardEvents: decodeList(d, d.name),
		Emit:          decodeList(d, func() Event { return Event{d.name(), d.Text(), d.Borrow()} }),
	}
	if err := d.finish(); err != nil {
		return "", Txn{}, fmt.Errorf("decode a transaction: %w", err)
	}
	return p, t, nil
}
