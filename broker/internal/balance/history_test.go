package balance

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
	"github.com/runnel-io/runnel/internal/domain/spans"
	"github.com/runnel-io/runnel/stream"
)

func TestHistoryFollowsAShardThroughMovesAndElections(t *testing.T) {
	var h history
	id, now := stream.ShardID{Stream: 1}, time.Unix(1, 0)
	for _, counters := range [][]counter{
		{{1, id, 9000, 90}},
		{{1, id, 9500, 95}},
		{{1, id, 9700, 97}, {2, id, 300, 3}}, // it has moved
		{{1, id, 9600, 96}, {2, id, 800, 8}}, // group 1 has a new leader, which lags
		{{1, id, 9700, 97}, {2, id, 1300, 13}},
	} {
		now = now.Add(sampleEvery)
		h.add(now, counters)
	}
	if got := h.shards[id]; h.usable(now) != 4 || got.bytes != (planner.Series{100, 100, 100, 100}) || got.records != (planner.Series{1, 1, 1, 1}) {
		t.Errorf("%d samples: %+v", h.usable(now), got)
	}
	now = now.Add(2 * staleAfter)
	if h.usable(now) != 0 {
		t.Error("stale samples are used")
	}
	if h.add(now, nil); h.usable(now) != 1 || len(h.shards)+len(h.counters) > 0 {
		t.Errorf("after a gap and the stream's deletion: %+v", h)
	}
}

func TestShardsInManyPiecesRest(t *testing.T) {
	for pieces, hours := range []int64{0, 0, 0, 0, 1, 4, 16} {
		h, endMs := &spans.History{Spans: make([]spans.Span, pieces)}, hours*time.Hour.Milliseconds()
		if resting(h, endMs) || resting(h, endMs-1) != (hours > 0) {
			t.Errorf("a shard with %d earlier pieces does not rest for %d hours", pieces, hours)
		}
	}
}
