package tier

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/frames"
)

// BenchmarkEvents measures objects of JSON events in a store in memory. Rates are in bytes put.
func BenchmarkEvents(b *testing.B) {
	for _, c := range []struct{ shards, puts, records int }{
		{1000, 100_000, 1}, {10_000, 100_000, 1}, {10_000, 5000, 1}, {1000, 10_000, 5}, {1000, 4000, 12}, {1000, 2000, 25}, {8, 200, 200},
	} {
		b.Run(fmt.Sprintf("shards=%d,puts=%d,records=%d", c.shards, c.puts, c.records), func(b *testing.B) {
			plain, putBytes := eventBlocks(c.shards, c.puts, c.records)
			for _, codec := range codecs {
				blocks := slices.Clone(plain)
				if c.records > 1 { // the log compresses these
					allInForm(blocks, codec, false)
				}
				b.Run(codec.String(), func(b *testing.B) { benchmarkObject(b, codec, blocks, putBytes) })
			}
		})
	}
}

func BenchmarkNoise(b *testing.B) {
	blocks := withNoise(evenBlocks(1000, 50, 1000))
	for _, codec := range codecs {
		b.Run(codec.String(), func(b *testing.B) { benchmarkObject(b, codec, blocks, int64(len(blocks))*1000) })
	}
}

func benchmarkObject(b *testing.B, codec frames.Codec, blocks []storedBlock, putBytes int64) {
	store, ref := uploadedWith(b, codec, blocks)
	blockBytes := 0
	for _, stored := range blocks {
		blockBytes += len(stored.block.Encoded())
	}
	b.Run("write", func(b *testing.B) {
		b.SetBytes(putBytes)
		for b.Loop() {
			w := NewWriter(io.Discard)
			w.Compress(codec)
			if err := adding(blocks)(w); err != nil {
				b.Fatal(err)
			}
			must(w.Finish(objectName))
		}
		b.ReportMetric(float64(blockBytes)/float64(putBytes), "blocks/put")
		b.ReportMetric(float64(ref.Bytes)/float64(putBytes), "object/put")
	})
	b.Run("replay", func(b *testing.B) {
		b.SetBytes(putBytes)
		for b.Loop() {
			c := NewClient(store, 0)
			for shard := range blocks[len(blocks)-1].shard + 1 {
				must(readShard(b.Context(), c, ref, shard, 1<<20))
			}
			b.ReportMetric(float64(c.Stats().Gets.Total), "requests")
			c.Close()
		}
	})
	b.Run("seek", func(b *testing.B) {
		c := NewClient(store, 2*int64(ref.IndexBytes)+4*chunkBytes) // little more than the index stays cached
		defer c.Close()
		for i := 0; b.Loop(); i++ {
			at := blocks[i*7919%len(blocks)]
			must(c.Read(b.Context(), ref, Query{Shard: shardID(at.shard), From: at.block.Last(), MaxRecords: 1}))
		}
		b.ReportMetric(float64(c.Stats().ReadBytes-uint64(ref.IndexBytes))/float64(b.N), "downloaded-B/op")
	})
}
