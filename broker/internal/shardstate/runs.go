package shardstate

import (
	"slices"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/stream"
)

// Run is a range of a shard's records in one group, all of which were copied. The shard's other records were put.
//
// A new copy has one run, which begins with its first record. A former primary that rejoins a mirror begins
// another after the records that it has, so each switch of sites can add one:
//
//	group's positions     1..40    41..55      900..930    931..960
//	                      put      run         put         run
//	readers' positions    1..40    500..610    900..930    1500..1570
//
// Invariant: both rows rise. A run continues the other cluster's records, whose promotion skipped past all earlier
// ones, and a promotion here skips past both positions of the run's last record.
type Run struct {
	// The run has the group's positions after StoredAfter, up to and including StoredLast.
	StoredAfter stream.Position `json:"StoredAfter,omitempty"`
	StoredLast  stream.Position `json:"StoredLast"`
	// First and Last are its records as readers see them. While it is empty, Last is the record that it follows.
	First stream.Position `json:"First"`
	Last  mirror.Place    `json:"Last"`
	// Expired marks a run that stands for all of the shard's records up to StoredLast, put or copied. They have
	// expired, and must not be read.
	Expired bool `json:"Expired,omitempty"`
}

// Empty reports whether the run has no record. Only the latest can be empty.
func (r Run) Empty() bool { return r.StoredLast == r.StoredAfter }

// EarlierRuns has the runs before the latest, oldest first. It is immutable and not empty.
type EarlierRuns struct {
	All []Run `json:"All"`
}

func (m *Mirror) earlier() []Run {
	if m.Earlier == nil {
		return nil
	}
	return m.Earlier.All
}

func (m *Mirror) latest() Run {
	return Run{StoredAfter: m.StoredAfter, StoredLast: m.StoredLast, First: m.First, Last: m.Last}
}

// Runs iterates over the runs, oldest first. m may be nil.
func (m *Mirror) Runs(yield func(Run) bool) {
	if m == nil {
		return
	}
	for _, r := range m.earlier() {
		if !yield(r) {
			return
		}
	}
	yield(m.latest())
}

// Oldest returns the first run. Only that can have foreign sequence numbers.
func (m *Mirror) Oldest() Run {
	if m.Earlier != nil {
		return m.Earlier.All[0]
	}
	return m.latest()
}

// HasCopies reports whether the shard has ever had a copied record in this group. m may be nil.
func (m *Mirror) HasCopies() bool { return m != nil && (m.Earlier != nil || !m.latest().Empty()) }

// RunAt returns the run that has a position of the group. ok is false for a record that was put. m may be nil.
func (m *Mirror) RunAt(stored stream.Position) (_ Run, ok bool) {
	for r := range m.Runs {
		if r.StoredAfter < stored && stored <= r.StoredLast {
			return r, true
		}
	}
	return Run{}, false
}

// Rejoin makes an open shard take the copies that follow its last record. A closed shard only notes that the
// other cluster has all its records. nowMs is the group's time.
func Rejoin(s *ShardState, epoch uint32, nowMs int64) {
	m := s.Mirror.Get()
	if epoch <= m.Epoch || s.Phase != Open && s.Phase != Closed {
		return
	}
	if last := s.Total(); last.LastPosition != m.Last.Position {
		if !m.latest().Empty() {
			m.Earlier = &EarlierRuns{append(mergeExpired(m.earlier(), Stored(s.ShardLife).HorizonMs(nowMs)), m.latest())}
		}
		m.StoredAfter, m.StoredLast = s.LastPosition, s.LastPosition
		m.First, m.Last = 0, mirror.Place{Position: last.LastPosition, ArrivedMs: last.LastArrivalMs}
	}
	if m.Epoch = epoch; s.Phase == Open {
		m.State = mirror.Copying
	}
	s.Mirror = &m
}

// keptRuns is the number of earlier runs that are never merged. A clock that is far ahead for one entry thus
// hides nothing, unless sites have been switched that often within the retention period.
const keptRuns = 8

// mergeExpired returns a copy of runs, in which the oldest that have expired are one. That keeps the shard's
// row, which is written with each copied block, from growing with every switch of sites.
func mergeExpired(runs []Run, horizonMs int64) []Run {
	runs = slices.Clone(runs)
	for len(runs) > keptRuns && runs[1].Last.ArrivedMs < horizonMs {
		first := runs[0].First
		if runs[0].StoredAfter != 0 {
			first = 1 // it began with records that were put
		}
		runs[1].StoredAfter, runs[1].First, runs[1].Expired = 0, first, true
		runs = runs[1:]
	}
	return runs
}

// rejoined reports whether the state needs the part of a row that putRuns writes.
func (m *Mirror) rejoined() bool { return m != nil && (m.StoredAfter != 0 || m.Earlier != nil) }

func putRuns(dst []byte, m *Mirror) []byte {
	dst = varint.Append(dst, uint64(m.StoredAfter), uint64(len(m.earlier())))
	for _, r := range m.earlier() {
		dst = putPlace(varint.Append(dst, uint64(r.StoredAfter), uint64(r.StoredLast), uint64(r.First), uint64(bit(r.Expired))), r.Last)
	}
	return dst
}

func readRuns(r *staterows.Reader, m *Mirror) {
	const minRunBytes = 7
	m.StoredAfter = r.Position()
	for range r.Count(minRunBytes) {
		run := Run{StoredAfter: r.Position(), StoredLast: r.Position(), First: r.Position(), Expired: r.AtMost(1) == 1, Last: readPlace(r)}
		m.Earlier = &EarlierRuns{append(m.earlier(), run)}
	}
	r.Require(m.rejoined())
}
