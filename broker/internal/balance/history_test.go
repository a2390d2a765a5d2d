package balance

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/balance/planner"
	"github.com/runnel-io/runnel/internal/core/spans"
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

func TestOnlyRecurringBurstsAreMeasuredInLongSamples(t *testing.T) {
	for name, c := range map[string]struct {
		flushes               func(sample int) bool
		intermittent, lasting bool
	}{
		"steady":      {func(int) bool { return true }, false, true},
		"ended":       {func(i int) bool { return i < 120 }, false, false},
		"one burst":   {func(i int) bool { return i == 120 || i == 121 }, false, false},
		"every 15 s":  {func(i int) bool { return i%3 == 0 }, true, true},
		"every 2 min": {func(i int) bool { return i%24 == 0 }, true, true},
		"every 5 min": {func(i int) bool { return i%60 == 0 }, true, false},
	} {
		var h histories
		var bytes uint64
		for i := range 150 {
			if c.flushes(i) {
				bytes += 100 << 20
			}
			h.add(time.Unix(1, 0).Add(time.Duration(i)*sampleEvery), []counter{{Group: 1, Bytes: bytes}}, 3)
		}
		if lasting := planner.Lasting(h.best().total, h.best().samples, 3); h.intermittent != c.intermittent || lasting != c.lasting {
			t.Errorf("%s: intermittent %t, lasting %t", name, h.intermittent, lasting)
		}
	}
}
