package coalesce

import (
	"slices"
	"testing"
	"time"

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
		if k, _ := key.ParseBlock(row.Key); !k.IsPack() {
			alone++
			continue
		}
		packs++
		if p, _ := stream.ParsePack(row.Value); p.Len() > 1 && p.Size() > packBytes {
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

func TestWhichPacksAreDense(t *testing.T) {
	plain := func(size int) block { return block{packed: true, size: size} }
	sealed := plain(100)
	sealed.seal = &stream.Seal{}
	for name, c := range map[string]struct {
		blocks []block
		want   row
	}{
		"one":            {[]block{plain(100)}, row{1, 124, false}},
		"two":            {[]block{plain(100), plain(100)}, row{2, 172, true}},
		"large ones":     {[]block{plain(5000), plain(5000)}, row{2, 10_036, false}},
		"one is sealed":  {[]block{plain(100), sealed, plain(100)}, row{3, 348, false}},
		"before a large": {[]block{plain(100), plain(100), plain(packBytes)}, row{2, 172, true}},
		"too many":       {slices.Repeat([]block{plain(1028)}, 20), row{16, 16_028, true}},
	} {
		if got := firstRow(c.blocks, true); got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestPacksAreDenseFromVersion3On(t *testing.T) {
	version3 := false
	cfg := Config{Packing: Packing{Many: 1, Enough: 1}, Version2: func() bool { return true }, Version3: func() bool { return version3 }}
	bubble(t, cfg, func(r *rig) {
		for _, want := range []byte{1, 2} {
			results, err := r.c.Append(r.Context(), []Batch{batch(2, "a", 2, 20), batch(0, "a", 1, 20)})
			if err != nil {
				r.Fatal(err)
			}
			r.check("a", []uint32{2, 0}, results)
			if rows := r.log()[0].rows; len(rows) != 1 || rows[0].Value[len(rows[0].Value)-8] != want {
				r.Errorf("want one pack of version %d: %x", want, rows)
			}
			version3 = true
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
