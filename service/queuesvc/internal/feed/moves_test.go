package feed

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/stream"
)

// withNeighbour starts a node whose streams "s" and "other" each have one shard in group 1.
func withNeighbour(t *testing.T) *testbroker.Node {
	n := testbroker.Start(t)
	Serve(n.Broker)
	n.Must(testbroker.RaisePositions(t.Context(), n.Broker, 3))
	for _, name := range []string{"s", "other"} {
		n.Create(name, 1)
		n.Move(name, 0, 1)
	}
	return n
}

func firstShard(n *testbroker.Node) *metadata.Shard {
	s, _ := n.Broker.Cluster().Metadata().Stream("s")
	return s.Shards()[0]
}

func latestSource(t *testing.T, n *testbroker.Node) Source {
	id := n.Broker.Incarnation("s")
	start, err := Latest(t.Context(), n.Broker, id)
	n.Must(err)
	return Source{
		Broker: n.Broker, Stream: id, Start: start, CreatedMs: time.Now().UnixMilli(),
		OnExpired: func(e Expired) { t.Errorf("nothing has expired, but the feed reports %+v", e) },
	}
}

func follow(t *testing.T, source Source) *Feed {
	f, err := New(t.Context(), source, nil, &Budget{Limit: 32 << 20}, func() {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	f.ReadAhead()
	return f
}

// wantData checks what a feed delivers within half a second, in any order.
func wantData(t *testing.T, f *Feed, want ...string) (all []Record) {
	t.Helper()
	var got []string
	for range 10 {
		time.Sleep(50 * time.Millisecond)
		for _, r := range take(f, 100) {
			all, got = append(all, r), append(got, string(r.Data))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Fatalf("delivered %q, want %q; problem: %q", got, want, f.Problem())
	}
	return all
}

func TestStartHoldsAcrossMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, data := withNeighbour(t), []string{"a", "b", "c", "d", "e", "f", "g"}
		live := follow(t, latestSource(t, n))
		var sources []Source // one from before each record
		for i, group := range []uint32{1, 2, 2, 3, 1, 2} {
			n.Move("s", 0, group)
			n.Put("other", "x", "y", "z")
			time.Sleep(time.Second)
			sources = append(sources, latestSource(t, n))
			n.Put("s", data[i])
			wantData(t, live, data[i])
		}
		_, err := n.Broker.UpdateShardCount(t.Context(), "s", 2)
		n.Must(err)
		n.Put("s", "g")
		wantData(t, live, "g")
		for i, source := range sources {
			atTime := source
			atTime.Start, atTime.StartMs = nil, source.CreatedMs
			for _, source := range []Source{source, atTime} {
				if b, err := source.Backlog(t.Context(), nil); err != nil || int(b.Records) != len(data)-i || b.Problem != "" {
					t.Errorf("the backlog from %q is %+v, %v", data[i], b, err)
				}
				wantData(t, follow(t, source), data[i:]...)
			}
		}
	})
}

func TestQueueCreatedDuringAMove(t *testing.T) {
	for _, point := range []fault.Point{fault.MovePrepared, fault.MoveFenced, fault.MoveAdopted} {
		synctest.Test(t, func(t *testing.T) {
			n := withNeighbour(t)
			n.Put("s", "old")
			var f *Feed
			n.MovePausing("s", 0, 2, point, func() {
				n.Put("other", "x", "y", "z")
				f = follow(t, latestSource(t, n))
				wantData(t, f)
				if end, err := f.source.emptyUntil(t.Context(), firstShard(n), 2); end != 2 || err != nil {
					t.Errorf("%s: a moving shard is said to get no record before %d: %v", point, end, err)
				}
			})
			n.Put("s", "new")
			wantData(t, f, "new")
			wantData(t, follow(t, f.source), "new")
		})
	}
}

func TestRecordsOfEarlierSpansAreRetainedAndRedelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := withNeighbour(t)
		f := follow(t, latestSource(t, n))
		for i, group := range []uint32{2, 1, 3} {
			n.Put("s", "abc"[i:i+1])
			n.Move("s", 0, group)
		}
		records := wantData(t, f, "a", "b", "c")
		if first, _, err := f.source.Retained(t.Context(), firstShard(n)); first != records[0].Sequence.Position || err != nil {
			t.Errorf("retained from %d, %v; want %d", first, err, records[0].Sequence.Position)
		}
		for _, r := range records {
			at := r.Sequence.Position
			f.Reread(0, at, true)
			time.Sleep(100 * time.Millisecond)
			if c := f.Reread(0, at, true); c == nil || c.At(at) == nil {
				t.Errorf("%q cannot be read again: %+v", r.Data, c)
			}
		}
	})
}

func TestStartAfterASpanHasExpired(t *testing.T) {
	const last = 1 << 51
	sh := &metadata.Shard{Group: 2, History: &spans.History{Moves: 1, Head: 2, DroppedLast: last, Former: []uint32{1}}}
	for name, c := range map[string]struct {
		start Start
		want  stream.Position
	}{
		"its records precede the queue": {Start{1: last + 5, 2: 7}, last + 1},
		"the queue has missed some":     {Start{1: last, 2: 7}, 7},
		"created after the move":        {Start{2: last + 9}, last + 9},
		"from the trim horizon":         {nil, 0},
	} {
		if got, final := (Source{Start: c.start}).position(sh, nil); got != c.want || !final {
			t.Errorf("%s: starts at %d (final: %t), want %d", name, got, final, c.want)
		}
	}
}
