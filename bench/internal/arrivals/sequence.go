package arrivals

import (
	"iter"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// sweepEvery is how often BySequence forgets the records that no put has claimed.
const sweepEvery = time.Second

// BySequence matches records by their sequence numbers. It is safe for concurrent use.
type BySequence struct {
	*Puts
	copies  int32
	limit   Limit
	arrived func([]Arrival)
	origin  time.Time // times are stored as offsets from it, which take less memory

	mu        sync.Mutex
	waiting   map[place]waitingRecord
	early     map[place][]time.Duration // arrivals that no response has claimed yet
	readUpTo  map[uint32]stream.Position
	lastSweep time.Time
	counts    Counts
	scratch   []Arrival
}

// Limit bounds the memory for records that are on their way.
type Limit struct {
	Waiting int
	// Reached is called, perhaps more than once, when more than that are waiting. It must stop the load.
	Reached func()
}

// place identifies a record in its stream.
type place struct {
	shard    uint32
	position stream.Position
}

type waitingRecord struct {
	due    time.Duration
	bytes  int32
	copies int32 // that have yet to arrive
}

// Counts describes what did not arrive exactly once. It is meaningful if one copy is expected.
type Counts struct {
	Duplicates int64 // deliveries of a record after the first
	Others     int64 // records of other writers, or of puts whose outcome is unknown
	Skipped    int64 // stored records that have not arrived, although a later one of their shard has
}

// NewBySequence returns a matcher that expects each stored record so many times. It calls arrived
// from one goroutine at a time; the slice is valid during the call.
func NewBySequence(source load.Source, copies int, limit Limit, arrived func([]Arrival)) *BySequence {
	m := &BySequence{
		copies: int32(copies), limit: limit, arrived: arrived, origin: time.Now(),
		waiting: map[place]waitingRecord{}, early: map[place][]time.Duration{}, readUpTo: map[uint32]stream.Position{},
	}
	m.Puts = newPuts(source, m.store)
	return m
}

func (m *BySequence) store(b *load.Batch, results []client.PutResult, due time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, result := range results {
		if result.Err != nil {
			continue
		}
		at := place{result.Sequence.Shard, result.Sequence.Position}
		w := waitingRecord{due.Sub(m.origin), int32(b.Records[i].Size()), m.copies}
		for _, arrived := range m.early[at] {
			if w.copies > 0 {
				m.match(at, &w, arrived)
			}
		}
		delete(m.early, at)
		if w.copies > 0 {
			m.waiting[at] = w
		}
	}
	m.report()
	if len(m.waiting) > m.limit.Waiting {
		m.limit.Reached()
	}
}

// Read notes records that a reader has just received.
func (m *BySequence) Read(records iter.Seq[stream.Sequence]) {
	now := time.Now()
	offset := now.Sub(m.origin)
	m.mu.Lock()
	defer m.mu.Unlock()
	for sequence := range records {
		at := place{sequence.Shard, sequence.Position}
		isNew := at.position >= m.readUpTo[at.shard]
		if isNew {
			m.readUpTo[at.shard] = at.position + 1
		}
		switch w, waiting := m.waiting[at]; {
		case waiting && w.copies == 1:
			m.match(at, &w, offset)
			delete(m.waiting, at)
		case waiting:
			m.match(at, &w, offset)
			m.waiting[at] = w
		case isNew || m.copies > 1:
			m.early[at] = append(m.early[at], offset)
		default:
			m.counts.Duplicates++
		}
	}
	m.report()
	if now.Sub(m.lastSweep) >= sweepEvery {
		m.lastSweep = now
		m.sweep()
	}
}

func (m *BySequence) match(at place, w *waitingRecord, arrived time.Duration) {
	w.copies--
	m.scratch = append(m.scratch, Arrival{Shard: at.shard, Bytes: int(w.bytes), Due: m.origin.Add(w.due), At: m.origin.Add(arrived)})
}

func (m *BySequence) report() {
	if len(m.scratch) > 0 {
		m.arrived(m.scratch)
		m.scratch = m.scratch[:0]
	}
}

// sweep forgets the arrivals that no put can claim any more.
func (m *BySequence) sweep() {
	since, open := m.unanswered()
	for at, arrivals := range m.early {
		if !open || arrivals[0] < since.Sub(m.origin) {
			m.counts.Others++
			delete(m.early, at)
		}
	}
}

// Counts returns the counts so far.
func (m *BySequence) Counts() Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sweep()
	counts := m.counts
	for at := range m.waiting {
		if at.position < m.readUpTo[at.shard] {
			counts.Skipped++
		}
	}
	return counts
}
