// Package meter measures the bytes that each stream stores in one data group.
//
// It derives them from the keys and lengths of block rows and from the rows of tiered objects, and
// remembers what it has counted. So it works on data of every format version. Only the bytes that
// compression saves are counted when blocks are written.
package meter

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

const (
	// scanTime is when a call stops counting further segments. The next call continues from there.
	scanTime = 200 * time.Millisecond
	// horizonStepMs rounds the time by which retention is measured, because each move of a stream's
	// horizon costs a few block reads.
	horizonStepMs = 60_000
)

// Size is the encoded size of one copy of a stream's unexpired records.
type Size struct {
	Bytes int64 `json:"Bytes"`
	// TieredBytes is the part of Bytes that is only in tiered storage.
	TieredBytes int64 `json:"TieredBytes"`
	// Partial means that some records have not been counted.
	Partial bool `json:"Partial"`
	// SavedBytes is how much larger Bytes would be without compression.
	SavedBytes int64 `json:"SavedBytes,omitempty"`
}

// Plus returns the sum of two sizes.
func (s Size) Plus(t Size) Size {
	return Size{s.Bytes + t.Bytes, s.TieredBytes + t.TieredBytes, s.Partial || t.Partial, s.SavedBytes + t.SavedBytes}
}

// Request selects the streams to measure.
type Request struct {
	Streams []stream.StreamID `json:"Streams"`
	// ExcessBytes, unless 0, asks for Reading.Steps. They resolve that many of each stream's oldest
	// bytes, beginning with steps of StepBytes.
	ExcessBytes int64 `json:"ExcessBytes"`
	StepBytes   int64 `json:"StepBytes"`
	// Yield omits the remaining streams once scanTime has passed, instead of counting a segment of each.
	Yield bool `json:"-"`
}

// Reading is the measurement of one stream in one group.
type Reading struct {
	Stream    stream.StreamID `json:"Stream"`
	Size      Size            `json:"Size"`
	HorizonMs int64           `json:"HorizonMs"` // earlier records have expired
	Steps     []Step          `json:"Steps"`
	// KeptBytes is what is stored only for undo: all of a deleted stream, or what a retention cut hides.
	KeptBytes int64 `json:"KeptBytes,omitempty"`
}

// Meter measures one replica. It is safe for concurrent use.
type Meter struct {
	store   storage.Reader
	machine *shardlog.Machine

	mu      sync.Mutex
	ledgers map[stream.StreamID]*ledger
}

// ledger is what has been counted of one stream.
type ledger struct {
	rows    rows
	counted map[uint8]stream.Position // by class, the last position
	local   map[shardlog.SegmentID]*piece
	tiered  []*piece
	totals  tierstate.Totals // of the group, when tiered was read
}

// New returns the meter of a replica whose rows are in store.
func New(store storage.Reader, machine *shardlog.Machine) *Meter {
	return &Meter{store: store, machine: machine, ledgers: map[stream.StreamID]*ledger{}}
}

// Measure returns a reading for each requested stream that has shards in the group.
func (m *Meter) Measure(req Request, nowMs int64) ([]Reading, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	deadline := time.Now().Add(scanTime)
	horizons, keeps := m.horizons(nowMs - nowMs%horizonStepMs)
	segments := m.machine.Segments()
	totals, err := tierstate.ReadTotals(m.store, m.machine.Group())
	if err != nil {
		return nil, err
	}
	var readings []Reading
	for _, id := range req.Streams {
		horizonMs, ok := horizons[id]
		if !ok {
			continue
		}
		l, r := m.ledger(id), Reading{Stream: id, HorizonMs: horizonMs}
		if r.Size.Partial, err = l.countNew(segments, deadline); err != nil {
			return nil, err
		}
		if err := cmp.Or(l.readTiered(totals), l.expire(m.machine, horizonMs)); err != nil {
			return nil, err
		}
		for _, p := range l.tiered {
			r.Size.TieredBytes += p.retained()
			r.Size.SavedBytes += p.retainedSavings()
		}
		r.Size.Bytes = r.Size.TieredBytes
		for _, p := range l.local {
			r.Size.Bytes += p.retained()
			r.Size.SavedBytes += p.retainedSavings()
		}
		if keeps[id].Hides() {
			r.KeptBytes = r.Size.Bytes
		}
		if keeps[id].Retains() {
			r.KeptBytes += l.expiredBytes()
		}
		if req.ExcessBytes > 0 {
			if r.Steps, err = l.steps(req); err != nil {
				return nil, err
			}
		}
		readings = append(readings, r)
		if req.Yield && time.Now().After(deadline) {
			break
		}
	}
	return readings, nil
}

// horizons returns the arrival time before which each stream's records have expired, and forgets
// the streams that have left the group. The highest floor applies to the whole stream: a shard
// with a lower one was created later, and has no older records.
// It also returns what the streams keep for undo.
func (m *Meter) horizons(nowMs int64) (horizons map[stream.StreamID]int64, keeps map[stream.StreamID]*shardstate.Keep) {
	horizons, keeps = map[stream.StreamID]int64{}, map[stream.StreamID]*shardstate.Keep{}
	for _, s := range m.machine.Shards() {
		if s.UntilRead && s.Move != nil {
			s.FloorMs = 0 // raised when this shard's span had been delivered, which says nothing about other shards
		}
		if s.Phase != shardlog.Deleting {
			horizons[s.ID.Stream] = max(horizons[s.ID.Stream], s.HorizonMs(nowMs))
			keeps[s.ID.Stream] = cmp.Or(s.Keep, keeps[s.ID.Stream])
		}
	}
	for id := range m.ledgers {
		if _, ok := horizons[id]; !ok {
			delete(m.ledgers, id)
		}
	}
	return horizons, keeps
}

// expiredBytes returns the bytes before the horizon that have not been removed.
func (l *ledger) expiredBytes() (bytes int64) {
	for _, p := range slices.AppendSeq(slices.Clone(l.tiered), maps.Values(l.local)) {
		bytes += p.expired
	}
	return bytes
}

func (m *Meter) ledger(id stream.StreamID) *ledger {
	if m.ledgers[id] == nil {
		m.ledgers[id] = &ledger{
			rows:    rows{m.store, m.machine.Group(), id},
			counted: map[uint8]stream.Position{}, local: map[shardlog.SegmentID]*piece{},
		}
	}
	return m.ledgers[id]
}

// countNew counts the rows that were added since the last call, and reports whether it ran out of time.
func (l *ledger) countNew(segments []shardlog.SegmentInfo, deadline time.Time) (partial bool, err error) {
	progressed := false // every stream gets a turn, even behind one with a long history
	for _, seg := range segments {
		if seg.LastPosition <= l.counted[seg.Class] {
			continue
		}
		if progressed && time.Now().After(deadline) {
			return true, nil
		}
		p := cmp.Or(l.local[seg.SegmentID], &piece{segment: seg.SegmentID, firstMs: seg.FirstArrivalMs})
		if err := p.grow(l.rows, seg); err != nil {
			return false, err
		}
		if p.bytes > 0 {
			l.local[seg.SegmentID] = p
		}
		l.counted[seg.Class], progressed = seg.LastPosition, true
	}
	return false, nil
}

func (l *ledger) readTiered(totals tierstate.Totals) error {
	if totals == l.totals {
		return nil
	}
	var tiered []*piece
	err := tierstate.EachEvictedOf(l.rows.store, l.rows.group, l.rows.stream, func(o tierstate.Object) {
		p := &piece{segment: shardlog.SegmentID(o.Segment), lastMs: o.LastArrivalMs, bytes: o.Bytes, saved: o.SavedBytes()}
		if n := len(tiered); n > 0 && tiered[n-1].segment.Class == p.segment.Class {
			p.firstMs = min(tiered[n-1].lastMs+1, p.lastMs)
		}
		tiered = append(tiered, p)
		delete(l.local, p.segment) // the store shows an eviction before the machine does
	})
	if err == nil {
		l.tiered, l.totals = tiered, totals
	}
	return err
}

// expire moves every piece to the horizon, and forgets those that have been removed.
func (l *ledger) expire(machine *shardlog.Machine, horizonMs int64) (err error) {
	for _, p := range l.tiered {
		p.expireWhole(horizonMs)
	}
	for id, p := range l.local {
		_, exists := machine.Segment(id)
		// Only expired or delivered records leave a segment that stays.
		if exists && (p.lastMs < horizonMs || shardlog.Retention(id.Class) == shardlog.ClassRead) {
			if exists, err = l.rows.exist(id); err != nil {
				return err
			}
		}
		if !exists {
			delete(l.local, id)
		} else if err := p.expire(l.rows, horizonMs); err != nil {
			return err
		}
	}
	return nil
}

// BytesBefore returns how much of a stream's last measured size would expire at a later horizon.
func (m *Meter) BytesBefore(id stream.StreamID, horizonMs int64) (bytes int64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.ledger(id)
	for _, p := range slices.AppendSeq(slices.Clone(l.tiered), maps.Values(l.local)) {
		after := *p
		if err := after.expire(l.rows, horizonMs); err != nil {
			return bytes, err
		}
		bytes += max(p.retained()-after.retained(), 0)
	}
	return bytes, nil
}

// Waste is a stream's expired bytes that are still in a local segment.
type Waste struct {
	Segment shardlog.SegmentID
	Bytes   int64
	// Whole means that the stream has no other records in the segment.
	Whole bool
}

// Waste returns a stream's waste at its last measurement, in the order of the segments.
func (m *Meter) Waste(id stream.StreamID) (all []Waste) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.ledgers[id]; l != nil {
		for _, p := range l.local {
			if p.expired > 0 {
				all = append(all, Waste{p.segment, p.expired, p.lastMs < p.horizonMs})
			}
		}
	}
	sorting.Sort(all, func(a, b Waste) int { return compareSegments(a.Segment, b.Segment) })
	return all
}

func compareSegments(a, b shardlog.SegmentID) int {
	return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Segment, b.Segment))
}
