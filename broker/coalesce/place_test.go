package coalesce

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// rowsFor stores records of so many bytes, one for each shard in turn, and tells how many rows
// of the entry were packs and how many were not.
func (r *rig) rowsFor(sizes ...int) (packs, alone int) {
	r.Helper()
	var batches []Batch
	var shards []uint32
	for i, size := range sizes {
		batches, shards = append(batches, batch(uint32(i), "a", 1, size)), append(shards, uint32(i))
	}
	r.log()
	results, err := r.c.Append(r.Context(), batches)
	if err != nil {
		r.Fatal(err)
	}
	r.check("a", shards, results)
	for _, row := range r.log()[0].rows {
		k, _ := key.ParseBlock(row.Key)
		if !k.IsPack() {
			alone++
			continue
		}
		packs++
		if p, _ := stream.ParsePack(row.Value); k.Class == shardlog.Packed(shardlog.ClassDay) && p.Len() > 1 && p.Size() > packBytes {
			r.Errorf("a pack of %d blocks has %d bytes", p.Len(), p.Size())
		}
	}
	return packs, alone
}

func TestWhenBlocksArePacked(t *testing.T) {
	allowed := false
	bubble(t, Config{Packing: Packing{Many: 3, Enough: 6}, Version2: func() bool { return allowed }}, func(r *rig) {
		want := func(when string, packs, alone int, sizes ...int) {
			t.Helper()
			if p, a := r.rowsFor(sizes...); p != packs || a != alone {
				r.Errorf("%s: %d packs and %d other rows", when, p, a)
			}
		}
		want("before the cluster uses packs", 0, 3, 20, 20, 20)
		allowed = true
		want("few blocks", 0, 2, 20, 20)
		want("many, once", 0, 3, 20, 20, 20)
		time.Sleep(countedForMs * time.Millisecond)
		want("many, long after", 0, 3, 20, 20, 20)
		want("many again", 1, 0, 20, 20, 20)
		time.Sleep(2 * countedForMs * time.Millisecond)
		want("few, soon after", 1, 0, 20)
		want("a large one between", 3, 0, 20, packBytes, 20)
		time.Sleep(packedForMs * time.Millisecond)
		want("few, long after", 0, 2, 20, 20)
	})
}

func TestLayoutChangesOnceAtVersion5(t *testing.T) {
	finalized := false
	bubble(t, Config{Version5: func() bool { return finalized }}, func(r *rig) {
		if packs, alone := r.rowsFor(20, 20); packs != 0 || alone != 2 {
			r.Errorf("before version 5: %d packs and %d other rows", packs, alone)
		}
		finalized = true
		for _, sizes := range [][]int{{20}, {20, 20}, {20, 4 * packBytes, 20}} {
			if packs, alone := r.rowsFor(sizes...); packs != 1 || alone != 0 {
				r.Errorf("blocks of %v bytes: %d packs and %d other rows", sizes, packs, alone)
			}
		}
		successor := Coalescer{legacy: &legacy{}, tip: r.c.cfg.Machine.Tip()}
		if successor.chooseLayout(); successor.legacy != nil {
			r.Error("a leader with outdated metadata returns to the old layouts")
		}
	})
}

func TestWhenLargeBlocksArePacked(t *testing.T) {
	packing := Packing{Many: 48, Large: 4000, Enough: 20}
	bubble(t, Config{Packing: packing, Version2: func() bool { return true }}, func(r *rig) {
		for range 20 {
			if packs, _ := r.rowsFor(5000, 2000); packs != 0 {
				r.Fatal("blocks that are small on average are packed")
			}
		}
		if packs, _ := r.rowsFor(15_000, 15_000); packs != 0 {
			r.Error("30 KB are enough")
		}
		if packs, alone := r.rowsFor(15_000, 15_000); packs != 2 || alone != 0 {
			r.Errorf("after 60 KB: %d packs and %d other rows", packs, alone)
		}
	})
}
