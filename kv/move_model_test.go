package kv

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// loggedGroup is a state machine that remembers its entries.
type loggedGroup struct {
	*machine

	t       *rapid.T
	disk    *storage.Store
	entries []raftlog.Committed
}

func (g *loggedGroup) do(c command) any {
	g.entries = append(g.entries, raftlog.Committed{Command: c.encode()})
	return applyEntries(g.t, g.disk, g.machine, g.entries[len(g.entries)-1:])[0]
}

// step applies a command of a move and, sometimes, a late duplicate of an earlier one.
func (g *loggedGroup) step(c slots.Command) slots.Mark {
	check(g.t, c.Check())
	mark, ok := g.do(slotCommand{c}).(slots.Mark)
	if !ok {
		g.t.Fatalf("%+v was rejected", c)
	}
	earlier, err := decodeCommand(g.entries[len(g.entries)-rapid.IntRange(1, len(g.entries)).Draw(g.t, "duplicate")].Command)
	check(g.t, err)
	if _, ok := earlier.(slotCommand); ok {
		g.do(earlier)
	}
	return mark
}

// The partitions move back and forth between two groups, which the model must not notice. A replica that
// applies the same entries in larger batches, and restarts, must end with the same rows.
func TestModelWithMoves(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		disk, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem(), MemtableBytes: 256 << 10})
		check(t, err)
		defer func() { check(t, disk.Close()) }()
		want := &model{items: map[Partition]map[string]Item{"p": {}, "pa": {}}, outboxes: map[outboxID]modelOutbox{}}
		from, to := &loggedGroup{machine: newMachine(1, disk), t: t, disk: disk}, &loggedGroup{machine: newMachine(2, disk), t: t, disk: disk}
		for round := range rapid.Uint64Range(1, 5).Draw(t, "moves") {
			for range rapid.IntRange(0, 6).Draw(t, "entries") {
				c, expected := want.drawCommand(t)
				if got := describeResult(from.do(c)); got != expected {
					t.Fatalf("got %s, want %s", got, expected)
				}
			}
			for _, p := range modelPartitions {
				moveBetween(from, to, p, 2*round+1)
				want.checkReads(t, disk, to.group, p)
				for _, name := range modelStreams {
					want.checkOutbox(t, disk, to.group, outboxID{p, name})
				}
			}
			from, to = to, from
		}
		for _, g := range []*loggedGroup{from, to} {
			replica := newMachine(g.group+2, disk)
			for batch := range slices.Chunk(g.entries, rapid.IntRange(2, 60).Draw(t, "batch")) {
				check(t, replica.Restore(disk))
				applyEntries(t, disk, replica, batch)
			}
			if a, b := exportRows(t, g.machine, disk), exportRows(t, replica, disk); !slices.Equal(a, b) {
				t.Fatalf("the replicas differ:\n%v\n%v", a, b)
			}
		}
	})
}

func moveBetween(from, to *loggedGroup, p Partition, epoch uint64) {
	t, slot := from.t, rowform.SlotOf(p)
	read := func() []byte {
		page, err := slots.ReadPage(from.disk, slots.Route{Slot: slot, Group: from.group}, nil)
		check(t, err)
		return page.Rows
	}
	to.step(slots.Command{Op: slots.Receive, Slot: slot, Epoch: epoch})
	mark := from.step(slots.Command{Op: slots.Fence, Slot: slot, Epoch: epoch})
	rows := read()
	to.step(slots.Command{Op: slots.Load, Slot: slot, Epoch: epoch, Rows: rows})
	to.step(slots.Command{Op: slots.Seal, Slot: slot, Epoch: epoch, Source: mark})
	to.step(slots.Command{Op: slots.Open, Slot: slot, Epoch: epoch + 1})
	if rapid.Bool().Draw(t, "drop") {
		from.step(slots.Command{Op: slots.Drop, Slot: slot, Epoch: epoch + 1})
		rows = nil
	}
	from.do(txnsCommand{modelLimits, [][]byte{encodeTxn(p, new(put("late", "")))}})
	if got := read(); !bytes.Equal(got, rows) {
		t.Fatalf("the source has %x, want %x", got, rows)
	}
}
