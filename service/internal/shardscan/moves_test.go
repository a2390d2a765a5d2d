package shardscan

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/stream"
)

const movedRecords = 80

// putAcrossMoves takes both shards of "s" through all groups and back, and then splits them. Some moves
// take no time, and others pause after the fence.
func putAcrossMoves(t *testing.T, n *testbroker.Node, afterPut func()) {
	n.Must(testbroker.RaisePositions(t.Context(), n.Broker, 3))
	for i := range movedRecords {
		n.Put("s", strconv.Itoa(i))
		afterPut()
		index := uint32(i / 8 % 2)
		switch to := (lookup(n).Shards()[index].Group+1)%3 + 1; {
		case i == 70:
			_, err := n.Broker.UpdateShardCount(t.Context(), "s", 4)
			n.Must(err)
		case i > 70:
		case i%24 == 7:
			n.MovePausing("s", index, to, fault.MoveFenced, func() { time.Sleep(2 * idleAfter) })
		case i%8 == 7:
			n.Move("s", index, to)
		}
	}
}

func TestFollowerKeepsItsOrderAcrossMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 2)
		readAll := func() (all []stream.Stamp) {
			f := Follower[stream.Stamp]{
				Broker: n.Broker, Now: time.Now, BufferBytes: 1 << 20, Ordered: true,
				Lookup:  func() (*metadata.Stream, error) { return lookup(n), nil },
				Convert: func(_ stream.Record, s stream.Stamp) stream.Stamp { return s },
			}
			for len(all) < movedRecords {
				watermarkMs := f.WatermarkMs()
				some, err := f.Read(t.Context(), 3, math.MaxInt64, time.Now().Add(5*time.Second))
				if err != nil || len(some) == 0 || some[0].ArrivedMs < watermarkMs {
					t.Errorf("after %d records and watermark %d: %v, %v", len(all), watermarkMs, some, err)
					break
				}
				all = append(all, some...)
			}
			return all
		}
		done := make(chan []stream.Stamp, 1)
		go func() { done <- readAll() }()
		putAcrossMoves(t, n, synctest.Wait)
		live, replayed := <-done, readAll()
		ordered := slices.IsSortedFunc(live, func(a, b stream.Stamp) int {
			return cmp.Or(cmp.Compare(a.ArrivedMs, b.ArrivedMs), cmp.Compare(a.Sequence.Shard, b.Sequence.Shard), cmp.Compare(a.Sequence.Position, b.Sequence.Position))
		})
		if !ordered || !slices.Equal(live, replayed) || len(slices.Compact(replayed)) != movedRecords {
			t.Errorf("live: %v\nreplayed: %v", live, replayed)
		}
	})
}

func TestWatermarkOfAnIdleShardAdvancesAfterAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 1)
		f := Follower[stream.Stamp]{Broker: n.Broker, Now: time.Now, Ordered: true, Lookup: func() (*metadata.Stream, error) { return lookup(n), nil }}
		for _, group := range []uint32{1, 2, 1} {
			n.Move("s", 0, group)
			untilMs := time.Now().UnixMilli() + 100
			if _, err := f.Read(t.Context(), 1, untilMs, time.Now().Add(time.Second)); err != nil || f.WatermarkMs() < untilMs {
				t.Fatalf("in group %d the watermark is %d ms short: %v", group, untilMs-f.WatermarkMs(), err)
			}
		}
	})
}

func TestCursorsHoldAcrossMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 2)
		take := func(from Cursor) *Snapshot {
			s, err := Take(t.Context(), n.Broker, from)
			n.Must(err)
			return s
		}
		// scan resumes from a cursor after each record.
		scan := func(s *Snapshot, at Cursor) (all []stream.Sequence) {
			for {
				scanner := s.Scan(at)
				r, err := scanner.Next(t.Context())
				if n.Must(err); r == nil {
					return all
				}
				all, at = append(all, r.Sequence), scanner.Cursor()
			}
		}
		start := Cursor{Stream: lookup(n).ID, Shard: AllShards}
		tail, tailed := start, []stream.Sequence(nil)
		putAcrossMoves(t, n, func() {
			s := take(tail)
			tail = s.End()
			added := scan(s, tail.Reversed())
			if len(added) != 1 || s.Records() != 1 {
				t.Fatalf("after %d records, a tail finds %v and counts %d; want one", len(tailed), added, s.Records())
			}
			tailed = append(tailed, added...)
		})
		whole := take(start)
		forward, backward := scan(whole, start), scan(whole, whole.End().Reversed())
		if slices.Reverse(backward); !slices.Equal(forward, backward) {
			t.Errorf("forward: %v\nbackward, reversed: %v", forward, backward)
		}
		byShard := func(a, b stream.Sequence) int { return cmp.Compare(a.Shard, b.Shard) }
		slices.SortStableFunc(forward, byShard)
		if slices.SortStableFunc(tailed, byShard); !slices.Equal(forward, tailed) {
			t.Errorf("scanned: %v\nput: %v", forward, tailed)
		}
	})
}
