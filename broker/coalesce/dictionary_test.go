package coalesce

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

const wideShards = 40

func wideBubble(t *testing.T, cfg Config, f func(r *rig)) {
	t.Helper()
	bubble(t, cfg, func(r *rig) {
		for i := uint32(3); i < wideShards; i++ {
			r.open(i)
		}
		f(r)
	})
}

// similar returns one record for each shard. None shrinks alone, but all have most of their bytes in common.
func similar(name string) (batches []Batch) {
	for i := range uint32(wideShards) {
		data := append(testenv.Noise("common", 450), testenv.Noise(fmt.Sprint(name, i), 50)...)
		batches = append(batches, Batch{Shard: shard(i), Codec: frames.Fast, Records: []stream.Record{{PartitionKey: "k", Data: data}}})
	}
	return batches
}

// readsBack checks that the shards' newest blocks come from the state machine in a form that needs no pack.
func (r *rig) readsBack(stored []stream.Block, batches []Batch) {
	r.Helper()
	for i, b := range batches {
		blocks, _, err := r.machine.Read(b.Shard, stored[i].Header().First, 0, 1000, 1<<20)
		if err != nil || len(blocks) != 1 {
			r.Fatalf("shard %d has %d blocks: %v", i, len(blocks), err)
		}
		r.holds(blocks[0], b)
	}
}

func TestSmallBlocksShareADictionary(t *testing.T) {
	wideBubble(t, Config{Version7: always}, func(r *rig) {
		batches := similar("a")
		blocks, stored := r.entryOf(batches...), 0
		for _, b := range blocks {
			stored += len(b.Encoded())
		}
		if plain := wideShards * 501; stored > plain/3 {
			r.Errorf("records of %d bytes are stored in %d", plain, stored)
		}
		if got := r.c.tip.Segment(shardlog.Indexed(shardlog.ClassDay)).Bytes; got != uint64(stored) {
			r.Errorf("the leader counts %d bytes in the segment, but it has %d", got, stored)
		}
		r.readsBack(blocks, batches)
	})
}

func TestDictionaryAmongOtherBlocks(t *testing.T) {
	wideBubble(t, Config{Version7: always}, func(r *rig) {
		rng := testenv.Rand(t)
		for round := range 100 {
			batches := similar(fmt.Sprint(round))
			for range rng.IntN(wideShards / 2) {
				switch i := uint32(rng.IntN(wideShards)); rng.IntN(4) {
				case 0:
					batches[i] = compressed(batch(i, "large", 7+rng.IntN(3), 1000), frames.Fast)
				case 1:
					batches[i] = compressed(noisy(batch(i, "noise", 1+rng.IntN(9), 1000)), frames.Fast)
				case 2:
					batches[i] = compressed(batch(i, "", 1+rng.IntN(3), 0), frames.Fast)
				default:
					batches[i].Codec = frames.None
				}
			}
			r.readsBack(r.entryOf(batches...), batches)
		}
	})
}

func TestNoDictionaryWhereItIsNotAllowed(t *testing.T) {
	seal, err := stream.NewDataKey(1, [stream.DataKeySize]byte{1}, rand.Reader).Seal()
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		version7 func() bool
		change   func(*Batch)
	}{
		"before version 7":    {nil, func(*Batch) {}},
		"without compression": {always, func(b *Batch) { b.Codec = frames.None }},
		"encrypted":           {always, func(b *Batch) { b.Seal = seal }},
	} {
		wideBubble(t, Config{Version7: c.version7}, func(r *rig) {
			batches := similar("a")
			for i := range batches {
				c.change(&batches[i])
			}
			for _, b := range r.entryOf(batches...) {
				if b.Compressed() {
					r.Fatalf("%s: a small block is compressed", name)
				}
			}
		})
	}
}

func TestVectorCodecIsForLargeBlocksOfVersion7(t *testing.T) {
	for _, version7 := range []bool{false, true} {
		bubble(t, Config{Version7: func() bool { return version7 }}, func(r *rig) {
			batches := []Batch{
				compressed(batch(0, "large", 140, 1000), frames.Fast),
				compressed(batch(1, "medium", 100, 1000), frames.Fast),
				compressed(batch(2, "large", 140, 1000), frames.Small),
			}
			for i, b := range r.entryOf(batches...) {
				if got := compression.UsesVector(b); got != (version7 && i == 0) || !b.Compressed() {
					r.Errorf("version 7 is %v, block %d: vector is %v, compressed is %v", version7, i, got, b.Compressed())
				}
				r.holds(b, batches[i])
			}
		})
	}
}

func TestEntriesGrowWithTheirCompression(t *testing.T) {
	bubble(t, Config{}, func(r *rig) {
		spread := func(records int) (batches []Batch) {
			for i := range uint32(3) {
				batches = append(batches, compressed(batch(i, "text", records, 1000), frames.Fast))
			}
			return batches
		}
		r.entryOf(spread(10)...)
		r.entryOf(spread(650)...)

		r.stored(r.start(r.Context(), compressed(batch(0, "one shard", 1900, 1000), frames.Fast)))
		for _, entry := range r.log() {
			if size := entry.blocks[0].ExpandedSize(); size > maxBlockBytes {
				r.Errorf("a block expands to %d bytes", size)
			}
		}

		r.entryOf(compressed(noisy(batch(0, "noise", 10, 1000)), frames.Fast))
		r.stored(r.start(r.Context(), compressed(noisy(batch(0, "noise", 1900, 1000)), frames.Fast)))
		for _, entry := range r.log() {
			if entry.bytes > DefaultEntryBytes+1000 {
				r.Errorf("an entry that did not shrink has %d bytes", entry.bytes)
			}
		}
	})
}
