package trafficsvc

import (
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/stream"
)

const (
	minInterval = time.Second      // between two readings of the counters
	window      = 5 * time.Second  // that rates are averaged over
	idleAfter   = 30 * time.Second // an older reading says too little about the present
)

// The indexes of amounts. They are part of the peer protocol.
const (
	inRecords = iota
	inBytes
	outRecords
	outBytes
	writeThrottled
	readThrottled
	counterCount
)

// shardRates is one node's share of a shard's traffic.
type shardRates struct {
	ID            stream.ShardID        `json:"id"`
	PerSecond     [counterCount]float64 `json:"perSecond"`
	IteratorAgeMs int64                 `json:"iteratorAgeMs,omitempty"`
}

type amounts [counterCount]uint64

// interval holds the growth of the counters between two readings, for the shards that had any.
type interval struct {
	start  time.Time
	growth map[stream.ShardID]amounts
}

// sampler turns one node's counters into rates. It is safe for concurrent use.
type sampler struct {
	stats func() []stream.ShardStats
	age   func(stream.ShardID) time.Duration // since the shard was opened

	mu        sync.Mutex
	readAt    time.Time
	last      map[stream.ShardID]stream.ShardStats
	intervals []interval // the oldest first
	result    []shardRates
}

// rates returns the rates of the shards with traffic, in no order. Callers must not change the result.
// Without a recent reading to compare with, it takes one and waits for minInterval.
func (s *sampler) rates() []shardRates {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch since := time.Since(s.readAt); {
	case since < minInterval:
		return s.result
	case since > idleAfter:
		s.read()
		s.intervals = nil
		time.Sleep(minInterval)
	}
	stats := s.read()
	for len(s.intervals) > 1 && s.readAt.Sub(s.intervals[1].start) >= window {
		s.intervals = s.intervals[1:]
	}
	seconds := s.readAt.Sub(s.intervals[0].start).Seconds()
	s.result = nil
	for _, st := range stats {
		one := shardRates{ID: st.ID}
		// A former leader still has the age of its last read.
		if slices.ContainsFunc(st.Parts, func(p stream.ShardPartStats) bool { return p.Leads }) {
			one.IteratorAgeMs = st.IteratorAgeMs
		}
		for _, past := range s.intervals {
			for i, n := range past.growth[st.ID] {
				one.PerSecond[i] += float64(n)
			}
		}
		for i := range one.PerSecond {
			one.PerSecond[i] /= seconds
		}
		if one != (shardRates{ID: st.ID}) {
			s.result = append(s.result, one)
		}
	}
	return s.result
}

// read reads the counters and appends the interval since the last reading.
func (s *sampler) read() []stream.ShardStats {
	stats, now := s.stats(), time.Now()
	next, growth := make(map[stream.ShardID]stream.ShardStats, len(stats)), map[stream.ShardID]amounts{}
	for _, st := range stats {
		next[st.ID] = st
		if grown := s.growth(st, now.Sub(s.readAt)); grown != (amounts{}) {
			growth[st.ID] = grown
		}
	}
	s.intervals = append(s.intervals, interval{s.readAt, growth})
	s.last, s.readAt = next, now
	return stats
}

// growth returns this node's share of a shard's traffic in the time since the last reading.
func (s *sampler) growth(st stream.ShardStats, elapsed time.Duration) (grown amounts) {
	// A part that appears in a group which this node has led all along belongs to a shard that has just
	// moved in. Any other new part of an old shard came with its replica, and its counters include the past.
	startedAtZero := func(p stream.ShardPartStats) bool {
		return p.LedForMs >= elapsed.Milliseconds() || s.age(st.ID) <= elapsed
	}
	before, known := s.last[st.ID]
	if !known && !slices.ContainsFunc(st.Parts, startedAtZero) {
		return grown
	}
	increase := func(from, to uint64) uint64 { return to - min(from, to) } // a rebuilt replica counts from 0 again
	grown = amounts{
		outRecords:     increase(before.OutRecords, st.OutRecords),
		outBytes:       increase(before.OutBytes, st.OutBytes),
		writeThrottled: increase(before.WriteThrottles, st.WriteThrottles),
		readThrottled:  increase(before.ReadThrottles, st.ReadThrottles),
	}
	for _, part := range st.Parts {
		var was stream.ShardPartStats
		if i := slices.IndexFunc(before.Parts, func(p stream.ShardPartStats) bool { return p.Group == part.Group }); i >= 0 {
			was = before.Parts[i]
		} else {
			was.Leads = part.Leads && startedAtZero(part)
		}
		// Every replica counts writes. Only the one that led at the interval's start reports them: it had
		// no backlog to catch up on, and it keeps counting after a handover.
		if was.Leads {
			grown[inRecords] += increase(was.InRecords, part.InRecords)
			grown[inBytes] += increase(was.InBytes, part.InBytes)
		}
	}
	return grown
}
