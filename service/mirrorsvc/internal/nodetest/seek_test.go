package nodetest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// seekable is a copy of one shard, whose records have the longest foreign numbers.
type seekable struct {
	broker  *broker.Broker
	name    string
	records int
	rng     *rand.Rand
}

func seekableNumber(n int) string { return fmt.Sprintf("1%0128d", 10*n) }

func newSeekable(t testing.TB, b *broker.Broker, records, perBlock int) *seekable {
	s, arrivedMs := &seekable{b, fmt.Sprint("s", records), records, rand.New(rand.NewPCG(1, 2))}, time.Now().UnixMilli()
	id, err := b.Mirrors().Create(t.Context(), mirror.Create{Mirror: "m", Stream: mirror.Stream{
		Name: s.name, Identity: "i", CreatedMs: arrivedMs, RetentionHours: 24,
		Shards: []mirror.Shard{{Range: stream.EvenRanges(1)[0], Parent: -1, Adjacent: -1, StartNumber: "0"}},
	}})
	a := mirror.Append{Shard: stream.ShardID{Stream: id}, Records: make([]mirror.Record, perBlock)}
	for first := 0; first < records && err == nil; first += perBlock {
		for i := range a.Records {
			a.Records[i] = mirror.Record{Record: stream.Record{PartitionKey: "k", Data: make([]byte, 100)}, Number: seekableNumber(first + i + 1), ArrivedMs: arrivedMs}
		}
		a.After, err = b.Mirrors().Append(t.Context(), a)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// seek finds the number of a random record.
func (s *seekable) seek(t testing.TB) {
	n := 1 + s.rng.IntN(s.records)
	sub, err := s.broker.Subscribe(t.Context(), s.name, "0", stream.From{Kind: stream.AtSequence, Sequence: seekableNumber(n)})
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	if at := sub.Idle().Next; at != stream.Position(n) {
		t.Fatalf("record %d is found at %d", n, at)
	}
}

func TestSeekInTenTimesTheRecordsReadsAtMostTwiceTheBlocks(t *testing.T) {
	b := testcluster.Start(t, broker.Config{}).Broker()
	blocksRead := func(records int) uint64 {
		s, before := newSeekable(t, b, records, 5), b.TailCacheStats()
		for range 100 {
			s.seek(t)
		}
		after := b.TailCacheStats() // every read of a block asks the cache first
		return after.Hits + after.Misses - before.Hits - before.Misses
	}
	few, many := blocksRead(250), blocksRead(2500)
	if t.Logf("100 searches read %d of 50 blocks, and %d of 500", few, many); few < 100 || many > 2*few {
		t.Fail()
	}
}

// BenchmarkSeekForeignNumber reports how much longer a search takes in ten times the records.
func BenchmarkSeekForeignNumber(b *testing.B) {
	node := testcluster.Start(b, broker.Config{}).Broker()
	sizes := []*seekable{newSeekable(b, node, 20_000, 200), newSeekable(b, node, 200_000, 200)}
	var took [2]time.Duration
	for b.Loop() {
		for i, s := range sizes {
			began := time.Now()
			s.seek(b)
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[0].Microseconds())/float64(b.N), "µs/seek-20k")
	b.ReportMetric(float64(took[1].Microseconds())/float64(b.N), "µs/seek-200k")
	b.ReportMetric(float64(took[1])/float64(took[0]), "ratio")
}
