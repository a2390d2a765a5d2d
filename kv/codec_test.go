package kv

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/kv/internal/slots"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

var (
	goldenTxn = Txn{
		If:            []Condition{{Key: []byte("a"), Revision: 300}},
		DeleteRanges:  []Range{{Start: []byte("b"), End: []byte("c")}},
		Delete:        [][]byte{[]byte("d")},
		Put:           []Put{{Key: []byte("e"), Value: []byte("val")}},
		Add:           []Add{{Key: []byte("f"), Delta: 2}},
		DiscardEvents: []string{"t"},
		Emit:          []Event{{Stream: "s", PartitionKey: "k", Data: []byte("ev")}},
	}
	goldenBatch = rowform.Batch{
		Parts:    []rowform.Part{{Shard: 2, From: 9, Bytes: 134, Events: []uint64{5, 7}}},
		Producer: stream.ProducerID{0: 0xaa, 15: 0xbb}, Stream: 3,
	}
)

const goldenBatchHex = "01 02 09 8601 02 05 02 aa0000000000000000000000000000bb 03"

// These bytes are in logs and on disks, and in docs/internals/formats/kv.md. They must never change.
var (
	goldenCommands = []struct {
		command command
		hex     string
	}{
		{
			txnsCommand{outboxLimits{1000, 8}, [][]byte{encodeTxn("p", &goldenTxn)}},
			"01 01 e807 08 01 25  0170  01 0161 ac02  01 0162 0163  01 0164  01 0165 0376616c  01 0166 02  01 0174  01 0173 016b 026576",
		},
		{advanceCommand{outboxID{"p", "s"}, 4, []bool{true, false}, goldenBatch}, "01 02 0170 0173 04 02 01 00 " + goldenBatchHex},
		{raiseCommand{1 << 50}, "01 03 8080808080808002"},
		{
			slotCommand{slots.Command{Op: slots.Seal, Slot: 5, Epoch: 3, Source: slots.Mark{Opened: 2, Revision: 300, LastEvent: 9}, Rows: []byte("r")}},
			"01 04 02 05 03 02 ac02 09 0172",
		},
	}
	goldenRows = []struct {
		key []byte
		row rowform.Row
		hex string
	}{
		{rowform.GroupKey(7), &rowform.Group{Revision: 300, LastEvent: 7, Outboxes: 1}, "01 ac02 07 01 fffe2470"},
		{rowform.SlotKey(7, 5), &rowform.Slot{Phase: rowform.Fenced, Epoch: 3, Opened: 2}, "01 01 03 02 034616d4"},
		{key.KVItem(7, "p", []byte("e")), &rowform.Item{Revision: 300, Value: []byte("val")}, "01 ac02 76616c 702bd70b"},
		{key.KVEvent(7, "p", "s", 5), &rowform.Event{PartitionKey: "k", Data: []byte("ev")}, "01 016b 6576 9284733a"},
		{key.KVOutbox(7, "p", "s"), &rowform.Outbox{Revision: 4, Head: 5, Events: 2, Bytes: 134, Batch: goldenBatch}, "01 04 05 02 8601 " + goldenBatchHex + " 2f21e1fa"},
	}
)

func unhex(t testing.TB, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	check(t, err)
	return b
}

func TestGoldenCommands(t *testing.T) {
	for _, g := range goldenCommands {
		want := unhex(t, g.hex)
		if got := g.command.encode(); !bytes.Equal(got, want) {
			t.Errorf("%T is encoded as %x, want %x", g.command, got, want)
		}
		if got, err := decodeCommand(want); err != nil || !reflect.DeepEqual(got, g.command) {
			t.Errorf("%x is decoded as %+v, %v", want, got, err)
		}
		for n := range want {
			if _, err := decodeCommand(want[:n]); err == nil {
				t.Errorf("%x was accepted without its last %d bytes", want, len(want)-n)
			}
		}
	}
	if p, got, err := decodeTxn(encodeTxn("p", &goldenTxn)); err != nil || p != "p" || !reflect.DeepEqual(got, goldenTxn) {
		t.Errorf("the transaction is decoded as %q, %+v, %v", p, got, err)
	}
}

func TestUnknownCommandsAskForAnUpgrade(t *testing.T) {
	for _, c := range []string{"02 01 00", "01 63 00"} {
		if _, err := decodeCommand(unhex(t, c)); err == nil || !strings.Contains(err.Error(), "upgrade Runnel") {
			t.Errorf("%s: %v", c, err)
		}
	}
}

func emptyRowLike(r rowform.Row) rowform.Row {
	return reflect.New(reflect.TypeOf(r).Elem()).Interface().(rowform.Row)
}

func TestGoldenRows(t *testing.T) {
	for _, g := range goldenRows {
		want := unhex(t, g.hex)
		if got := rowform.Encode(&rowform.Encoder{}, g.key, g.row); !bytes.Equal(got, want) {
			t.Errorf("%T is encoded as %x, want %x", g.row, got, want)
		}
		got := emptyRowLike(g.row)
		if err := errors.Join(rowform.Decode(g.key, want, got), rowform.Check(g.key, want)); err != nil || !reflect.DeepEqual(got, g.row) {
			t.Errorf("%x is decoded as %+v, %v", want, got, err)
		}
	}
}

func TestEveryFlippedBitOfARowIsDetected(t *testing.T) {
	for _, g := range goldenRows {
		both := append(bytes.Clone(g.key), rowform.Encode(&rowform.Encoder{}, g.key, g.row)...)
		for bit := range 8 * len(both) {
			both[bit/8] ^= 1 << (bit % 8)
			if err := rowform.Check(both[:len(g.key)], both[len(g.key):]); !errors.Is(err, storage.ErrCorrupt) {
				t.Errorf("%T with bit %d flipped: %v", g.row, bit, err)
			}
			both[bit/8] ^= 1 << (bit % 8)
		}
	}
}

// Changing this mapping would hide every stored item.
func TestGoldenGroupOf(t *testing.T) {
	var got []uint32
	for _, p := range []Partition{"a", "b", "c", "tables", "123456789"} {
		got = append(got, slots.InitialTable(10, 4).Group(rowform.SlotOf(p)))
	}
	if want := []uint32{10, 10, 13, 13, 13}; !reflect.DeepEqual(got, want) {
		t.Errorf("got groups %v, want %v", got, want)
	}
}

func FuzzDecodeCommand(f *testing.F) {
	for _, g := range goldenCommands {
		f.Add(g.command.encode())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := decodeCommand(b)
		if err != nil {
			return
		}
		if again, err := decodeCommand(c.encode()); err != nil || !reflect.DeepEqual(again, c) {
			t.Fatalf("%+v is decoded again as %+v, %v", c, again, err)
		}
		if step, ok := c.(slotCommand); ok {
			_ = step.Check() // must not panic
		}
		txns, _ := c.(txnsCommand)
		for _, encoded := range txns.txns {
			p, txn, err := decodeTxn(encoded)
			if err != nil {
				continue
			}
			_ = checkTxn(p, &txn) // must not panic
			if q, again, err := decodeTxn(encodeTxn(p, &txn)); err != nil || q != p || !reflect.DeepEqual(again, txn) {
				t.Fatalf("%+v is decoded again as %+v, %v", txn, again, err)
			}
		}
	})
}

// The checksum would hide the decoders from the fuzzer, so this target calls them directly.
func FuzzDecodeRow(f *testing.F) {
	for _, g := range goldenRows {
		var e rowform.Encoder
		g.row.Encode(&e)
		f.Add(e.B)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, g := range goldenRows {
			_ = rowform.Check(g.key, b) // must not panic
			r, again, d := emptyRowLike(g.row), emptyRowLike(g.row), rowform.NewDecoder(b)
			if r.Decode(d); d.Finish() != nil {
				continue
			}
			first := rowform.Encode(&rowform.Encoder{}, g.key, r)
			if err := rowform.Decode(g.key, first, again); err != nil || !bytes.Equal(rowform.Encode(&rowform.Encoder{}, g.key, again), first) {
				t.Fatalf("%+v is decoded again as %+v, %v", r, again, err)
			}
		}
	})
}
