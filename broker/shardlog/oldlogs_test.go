package shardlog

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// During a rolling upgrade, replicas of different releases apply the same log and must store the
// same rows. The digests were computed by running this test in the first release.
func TestOldLogsGiveTheReleasedRows(t *testing.T) {
	testenv.SlowUnderRace(t)
	for seed, want := range []string{"fefc56e12921960b", "292453a3a72e3a07", "0f8fc65b6f0d2485"} {
		r, rng, digest := newReplica(t, 0), rand.New(rand.NewPCG(uint64(seed), 1)), sha256.New()
		at := Stamp{1, 1000}
		r.opened(at, spec(0, 24), spec(1, 24), spec(2, 24), spec(3, 24), untilReadSpec(5), untilReadSpec(6))
		r.do(at, Configure{SegmentBytes: 100 << (4 * seed)})
		for n := 1; n <= 1500; n++ {
			at.Ms += 2 * 60_000
			if r.applyOldEntry(rng, at); n%100 == 0 {
				digest.Write([]byte(r.dump()))
			}
		}
		if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
			t.Errorf("seed %d: the digest of the rows is %s, want %s", seed, got, want)
		}
	}
}

// applyOldEntry applies a random entry of format version 3. Shard 0 is only ever in packs, so that its
// runs fill up, and shard 4 is unknown.
func (r *replica) applyOldEntry(rng *rand.Rand, at Stamp) {
	one := []stream.ShardID{id([]uint32{2, 3, 5, 6}[rng.IntN(4)])}
	records := texts("p", 1+rng.IntN(3))
	switch n := rng.IntN(200); {
	case n == 0:
		r.do(at, SetRetention{Hours: 24 << rng.IntN(2), Shards: one})
	case n == 1:
		r.do(at, DeleteShards{Shards: []stream.ShardID{id(3)}})
		r.do(at, Purge{Shard: id(3), Segments: MaxPurgeSegments, Whole: true})
		r.opened(at, spec(3, 24))
	case n < 5:
		r.do(at, MoveCheckpoints{Of: ConsumerGroup{Stream: 7, Name: "g"}, To: []Place{{Shard: 5, Next: r.m.NextPosition()}}})
		r.do(at, Trim{Segments: idsOf(r.m.Segments())})
	case n < 35:
		r.do(at, Append{}, r.place(at, one[0], records))
	default:
		tip, class := r.m.Tip(), Packed(ClassDay)
		segment := tip.Current[class].Segment
		if tip.Current[class].Blocks == 0 || tip.Full(class) {
			segment++
		}
		var blocks []raftlog.Row
		for i := range uint32(5) {
			if i == 0 || rng.IntN(4) > 0 {
				blocks = append(blocks, blockRow(class, segment, id(i), tip.Next, at.Ms, records))
				tip.Next += stream.Position(len(records))
			}
		}
		r.do(at, Append{}, []func(...raftlog.Row) raftlog.Row{packRow, denseRow}[n%2](blocks...))
	}
}
