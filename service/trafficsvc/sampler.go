package trafficsvc

import (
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

type reading struct {
	counters amounts
	leads    bool
}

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
	last      map[stream.ShardID]reading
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
		if st.Leads { // a former leader still has the age of its last read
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
	next, growth := make(map[stream.ShardID]reading, len(stats)), map[stream.ShardID]amounts{}
	for _, st := range stats {
		counters := amounts{st.InRecords, st.InBytes, st.OutRecords, st.OutBytes, st.WriteThrottles, st.ReadThrottles}
		next[st.ID] = reading{counters, st.Leads}
		before, known := s.last[st.ID]
		if !known {
			if s.age(st.ID) > now.Sub(s.readAt) {
				continue // the replica has moved here, and its counters include the shard's past
			}
			before.leads = st.Leads
		}
		var grown amounts
		for i, n := range counters {
			grown[i] = n - min(n, before.counters[i]) // a rebuilt replica counts from 0 again
		}
		// Every replica counts writes. Only the one that led at the interval's start reports them: it had
		// no backlog to catch up on, and it keeps counting after a handover.
		if !before.leads {
			grown[inRecords], grown[inBytes] = 0, 0
		}
		if grown != (amounts{}) {
			growth[st.ID] = grown
		}
	}
	s.intervals = append(s.intervals, interval{s.readAt, growth})
	s.last, s.readAt = next, now
	return stats
}
