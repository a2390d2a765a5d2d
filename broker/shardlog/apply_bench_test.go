package shardlog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// BenchmarkApply reports the median time to apply and publish an entry, per block of 1 KiB. It evicts
// the core's caches between entries, as the payloads of a busy node do.
func BenchmarkApply(b *testing.B) {
	for _, c := range []struct{ shards, blocks int }{{1, 1}, {10_000, 250}} {
		b.Run(fmt.Sprintf("shards=%d", c.shards), func(b *testing.B) {
			r, rng, at := newReplica(b, 1<<20), rand.New(rand.NewPCG(1, 2)), Stamp{1, 1000}
			indexes := make([]uint32, c.shards)
			for i := range indexes {
				indexes[i] = uint32(i)
			}
			ids, records := r.openedMany(indexes...), []stream.Record{{Data: make([]byte, 1024)}}
			ballast := make([]byte, 8<<20)
			var took []time.Duration
			for b.Loop() {
				rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
				slices.SortFunc(ids[:c.blocks], compareShards)
				row := packIn(Indexed(ClassDay), r.m, at.Ms, records, ids[:c.blocks]...)
				entry := []raftlog.Committed{{Term: 1, Command: Encode(nil, at, Append{}), Rows: []raftlog.Row{row}}}
				for i := 0; i < len(ballast); i += 64 {
					ballast[i]++
				}
				batch, began := r.store.NewBatch(), time.Now()
				if results, err := r.m.ApplyBatch(batch, entry); err != nil || results[0] != nil {
					b.Fatal(results, err)
				}
				r.m.Published(0)
				took = append(took, time.Since(began))
				r.commit(batch, false)
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2])/float64(c.blocks), "ns/block")
		})
	}
}
