package awsmodel

import (
	"crypto/md5" //nolint:gosec // Kinesis hashes partition keys with it
	"fmt"
	"math/big"
	"slices"
	"time"
)

// Record is a record as GetRecords returns it.
type Record struct {
	Shard        int
	Number       string
	PartitionKey string
	Data         []byte
	Arrived      time.Time // in whole milliseconds
}

// Shard is the state of a shard at one moment.
type Shard struct {
	ID         string
	Parents    []int
	Start, End string // End is empty while the shard is open
	Expired    bool   // it is no longer listed
	// Records has all that were ever put. The first Trimmed of them have expired.
	Records []Record
	Trimmed int
	// Continuations are the numbers that subscriptions give out as ContinuationSequenceNumber.
	Continuations []string
}

// Stream is a stream of a Service. Its methods stand for producers and operators, and name shards by index.
// It is safe for concurrent use.
type Stream struct {
	service   *Service
	name      string
	created   time.Time
	retention time.Duration
	shards    []*shard
	consumers map[string]time.Time // when each was registered, by name
}

type shard struct {
	index      int
	parents    []int
	low, high  *big.Int // hash keys
	numbers    *numbering
	start, end *big.Int
	closed     time.Time
	expired    bool
	log        []entry
	trimmed    int // entries

	reads        []time.Time // in the last second
	blockedUntil time.Time
	subscribed   map[string]time.Time // by consumer
}

// entry is a record, or a stretch without records that takes a page to cross.
type entry struct {
	record               *Record
	stored               time.Time
	number, continuation *big.Int
}

// ShardID returns the ID of the shard with an index.
func ShardID(index int) string { return fmt.Sprintf("shardId-%012d", index) }

// CreateStream creates a stream with a retention of 24 hours. It replaces any other of that name.
func (s *Service) CreateStream(name string, shards int) *Stream {
	defer s.lock()()
	st := &Stream{service: s, name: name, created: s.now(), retention: 24 * time.Hour, consumers: map[string]time.Time{}}
	bound := func(i int) *big.Int {
		b := new(big.Int).Lsh(big.NewInt(int64(i)), 128)
		return b.Div(b, big.NewInt(int64(shards)))
	}
	for i := range shards {
		st.open(bound(i), before(bound(i+1)))
	}
	s.streams[name] = st
	return st
}

// DeleteStream deletes a stream at once.
func (s *Service) DeleteStream(name string) {
	defer s.lock()()
	delete(s.streams, name)
}

func before(n *big.Int) *big.Int { return new(big.Int).Sub(n, big.NewInt(1)) }

func (st *Stream) open(low, high *big.Int, parents ...int) int {
	s := st.service
	sh := &shard{index: len(st.shards), parents: parents, low: low, high: high, subscribed: map[string]time.Time{}}
	sh.numbers = newNumbering(s.options.Numbers, s.history, sh.index, s.now())
	sh.start, st.shards = sh.numbers.last, append(st.shards, sh)
	for _, index := range parents {
		if parent := st.shards[index]; parent.end == nil {
			parent.end, parent.closed = parent.numbers.ending(s.now()), s.now()
		}
	}
	return sh.index
}

// Split closes an open shard, and returns the two that share its hash keys.
func (st *Stream) Split(index int) (lower, upper int) {
	defer st.service.lock()()
	parent := st.shards[index]
	middle := new(big.Int).Add(parent.low, parent.high)
	middle.Rsh(middle, 1).Add(middle, big.NewInt(1))
	return st.open(parent.low, before(middle), index), st.open(middle, parent.high, index)
}

// Merge closes two neighbors in the list that Open returns, and returns their child.
func (st *Stream) Merge(lower, upper int) int {
	defer st.service.lock()()
	parents := []int{lower, upper}
	if st.service.history.IntN(2) == 0 { // either can be the adjacent one
		slices.Reverse(parents)
	}
	return st.open(st.shards[lower].low, st.shards[upper].high, parents...)
}

// Open returns the open shards in the order of their hash keys.
func (st *Stream) Open() (indexes []int) {
	defer st.service.lock()()
	for _, sh := range st.shards {
		if sh.end == nil {
			indexes = append(indexes, sh.index)
		}
	}
	slices.SortFunc(indexes, func(a, b int) int { return st.shards[a].low.Cmp(st.shards[b].low) })
	return indexes
}

// Put adds a record to the open shard that has its key.
func (st *Stream) Put(key string, data []byte) Record {
	s := st.service
	defer s.lock()()
	sum := md5.Sum([]byte(key)) //nolint:gosec // see the import
	hash := new(big.Int).SetBytes(sum[:])
	sh := st.shards[slices.IndexFunc(st.shards, func(sh *shard) bool { return sh.end == nil && sh.low.Cmp(hash) <= 0 && hash.Cmp(sh.high) <= 0 })]
	if s.options.EmptyRun > 0 && s.history.IntN(8) == 0 {
		sh.idle(s.now(), 1+s.history.IntN(s.options.EmptyRun))
	}
	arrived := s.now().Add(-time.Duration(s.history.Int64N(int64(s.options.Disorder) + 1)))
	r := &Record{Shard: sh.index, PartitionKey: key, Data: data, Arrived: time.UnixMilli(arrived.UnixMilli())}
	e := entry{record: r, stored: s.now()}
	if len(sh.log) == 0 {
		e.number = sh.numbers.first(e.stored)
	} else {
		e.number = sh.numbers.next(e.stored)
	}
	r.Number, e.continuation = e.number.String(), sh.numbers.between(e.stored)
	sh.log = append(sh.log, e)
	return *r
}

// Idle adds a stretch to an open shard that readers cross in some empty pages.
func (st *Stream) Idle(index, pages int) {
	defer st.service.lock()()
	st.shards[index].idle(st.service.now(), pages)
}

func (sh *shard) idle(now time.Time, pages int) {
	for range pages {
		number := sh.numbers.between(now)
		sh.log = append(sh.log, entry{stored: now, number: number, continuation: number})
	}
}

// SetRetention changes the retention period. What has expired stays so.
func (st *Stream) SetRetention(hours int) {
	defer st.service.lock()()
	st.retention = time.Duration(hours) * time.Hour
}

// Drop loses the records of a shard up to and including one, which AWS never does within the retention period.
func (st *Stream) Drop(last Record) {
	defer st.service.lock()()
	sh := st.shards[last.Shard]
	sh.trimmed = 1 + slices.IndexFunc(sh.log, func(e entry) bool { return e.record != nil && e.record.Number == last.Number })
}

// Block throttles the reads of a shard for a time, as after another reader's large response.
func (st *Stream) Block(index int, d time.Duration) {
	defer st.service.lock()()
	st.shards[index].blockedUntil = st.service.now().Add(d)
}

func (st *Stream) expire(now time.Time) {
	horizon := now.Add(-st.retention)
	for _, sh := range st.shards {
		for sh.trimmed < len(sh.log) && sh.log[sh.trimmed].stored.Before(horizon) {
			sh.trimmed++
		}
		sh.expired = sh.expired || sh.end != nil && sh.closed.Before(horizon)
	}
}

// Shards returns all shards that the stream has ever had, by index.
func (st *Stream) Shards() (all []Shard) {
	defer st.service.lock()()
	for _, sh := range st.shards {
		out := Shard{ID: ShardID(sh.index), Parents: sh.parents, Start: sh.start.String(), Expired: sh.expired}
		if sh.end != nil {
			out.End = sh.end.String()
		}
		for i, e := range sh.log {
			out.Continuations = append(out.Continuations, e.continuation.String())
			if e.record == nil {
				continue
			}
			if out.Records = append(out.Records, *e.record); i < sh.trimmed {
				out.Trimmed++
			}
		}
		all = append(all, out)
	}
	return all
}
