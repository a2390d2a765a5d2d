package trafficsvc

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

type perSecond = [counterCount]float64

// inOneGroup gives the shards without parts the single part of a shard that has never moved.
func inOneGroup(all ...stream.ShardStats) []stream.ShardStats {
	for i, s := range all {
		if s.Parts == nil {
			all[i].Parts = []stream.ShardPartStats{{Leads: s.Leads, InRecords: s.InRecords, InBytes: s.InBytes}}
		}
	}
	return all
}

func TestSampler(t *testing.T) {
	type stats = []stream.ShardStats
	type parts = []stream.ShardPartStats
	for name, c := range map[string]struct {
		before, after stats // two seconds apart
		age           time.Duration
		want          []shardRates
	}{
		"leader": {
			before: stats{{Leads: true, InRecords: 100}},
			after:  stats{{Leads: true, InRecords: 102, InBytes: 4, OutRecords: 6, OutBytes: 8, WriteThrottles: 10, ReadThrottles: 12, IteratorAgeMs: 7}},
			want:   []shardRates{{PerSecond: perSecond{1, 2, 3, 4, 5, 6}, IteratorAgeMs: 7}},
		},
		"shard moved in": {
			after: stats{{Leads: true, InRecords: 1e9, Parts: parts{{Leads: true, LedForMs: 5000, InRecords: 8}}}},
			age:   time.Hour, want: []shardRates{{PerSecond: perSecond{4}}},
		},
		"shard moved to a group that another node leads": {
			before: stats{{Leads: true, InRecords: 100}},
			after:  stats{{InRecords: 150, Parts: parts{{Leads: true, InRecords: 108}, {Group: 2, InRecords: 42}}}},
			age:    time.Hour, want: []shardRates{{PerSecond: perSecond{4}}},
		},
		"follower counts only reads": {
			before: stats{{}}, after: stats{{InRecords: 2, InBytes: 2, OutRecords: 2, IteratorAgeMs: 7}},
			want: []shardRates{{PerSecond: perSecond{outRecords: 1}}},
		},
		"handed over":           {before: stats{{Leads: true}}, after: stats{{InRecords: 8}}, want: []shardRates{{PerSecond: perSecond{4}}}},
		"follower of new shard": {after: stats{{InRecords: 8}}, age: time.Second},
		"new shard":             {after: stats{{Leads: true, InRecords: 8}}, age: time.Second, want: []shardRates{{PerSecond: perSecond{4}}}},
		"idle":                  {before: stats{{Leads: true, InRecords: 5}}, after: stats{{Leads: true, InRecords: 5}}},
		"caught up and elected": {before: stats{{}}, after: stats{{Leads: true, InRecords: 1e9}}},
		"moved here":            {after: stats{{Leads: true, InRecords: 1e9}}, age: time.Hour},
		"rebuilt":               {before: stats{{OutRecords: 9}}, after: stats{{}}},
		"deleted":               {before: stats{{Leads: true, InRecords: 9}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			current := c.before
			s := &sampler{stats: func() stats { return inOneGroup(current...) }, age: func(stream.ShardID) time.Duration { return c.age }}
			if got := s.rates(); got != nil {
				t.Errorf("%s: the past counts as traffic: %v", name, got)
			}
			current = c.after
			time.Sleep(time.Second)
			if got := s.rates(); !slices.Equal(got, c.want) {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestSamplerCachesAndForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shard, readings := stream.ShardStats{Leads: true}, 0
		s := &sampler{age: func(stream.ShardID) time.Duration { return time.Hour }, stats: func() []stream.ShardStats {
			readings++
			return inOneGroup(shard)
		}}
		run := func(seconds int, rate uint64) (last []shardRates) {
			for range 10 * seconds {
				shard.InRecords += rate / 10
				time.Sleep(time.Second / 10)
				last = s.rates()
			}
			return last
		}
		s.rates()
		if got := run(20, 100); got[0].PerSecond[inRecords] != 100 || readings != 22 {
			t.Errorf("steady traffic: %v after %d readings", got, readings)
		}
		if got := run(4, 0); got[0].PerSecond[inRecords] != 20 {
			t.Errorf("4 s after the last record: %v", got)
		}
		if got := run(1, 0); got != nil {
			t.Errorf("5 s after the last record: %v", got)
		}
		shard.InRecords += 1000
		time.Sleep(2 * idleAfter)
		if got := s.rates(); got != nil {
			t.Errorf("records from a pause count as current: %v", got)
		}
	})
}

func TestMerge(t *testing.T) {
	first, second := stream.ShardID{Stream: 1}, stream.ShardID{Stream: 1, Index: 1}
	shards := merge([]shardRates{
		{second, perSecond{inRecords: 1, inBytes: 1 << 19, outRecords: 2}, 9},
		{stream.ShardID{Stream: 2, Index: 1}, perSecond{inRecords: 999}, 0},
		{first, perSecond{inRecords: 250}, 3},
		{second, perSecond{outRecords: 3}, 0},
	})[1]
	if len(shards) != 2 || shards[0].WriteLoad != 0.25 || shards[1].Rates.OutRecords != 5 {
		t.Errorf("shards: %v", shards)
	}
	if sum := total("s", shards); sum.Rates.InRecords != 251 || sum.PeakWriteLoad != 0.5 || sum.IteratorAgeMs != 9 {
		t.Errorf("total: %v", sum)
	}
}

func TestPeerMessagesArePinned(t *testing.T) {
	id := stream.ShardID{Stream: 1, Index: 2}
	for want, message := range map[string]any{
		`{"id":{"Stream":1,"Index":2},"perSecond":[1,2,3,4,5,6],"iteratorAgeMs":7}`: shardRates{
			id, perSecond{inRecords: 1, inBytes: 2, outRecords: 3, outBytes: 4, writeThrottled: 5, readThrottled: 6}, 7,
		},
		`{"group":3,"places":[{"id":{"Stream":1,"Index":2},"next":4}]}`: lagRequest{3, []place{{id, 4}}},
		`{"records":1,"ageMs":2}`: lag{1, 2},
	} {
		if got, err := json.Marshal(message); err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
