package collector

import "time"

const (
	// settleDelay is how long a file must have had no deletion before much of it is
	// copied. The segments in a file usually expire within seconds of each other.
	settleDelay = time.Minute
	// minGain is the fewest bytes for which a file is rewritten: one disk block.
	minGain = 4 << 10

	// A journal file is closed early for the sake of its dead values. Files are
	// never merged, so that is rare if it gains little and leaves a file behind.
	retireDelay     = 15 * time.Second
	retireGain      = 1 << 20
	slowRetireDelay = time.Hour
)

// file is a closed file.
type file struct {
	number   uint32
	size     int64
	live     int64 // according to the stored counts
	overhead int64 // of a value file for the live bytes, as of the last scan
	changed  time.Time
	failed   time.Time
	marked   time.Time // when it was first seen to hold a deleted value; zero if it holds none

	missing, reported bool

	// Readers that began after barrier see at most the scanned bytes.
	scanned int64
	barrier uint64
}

func (f *file) dead() int64 { return max(f.size-f.live-f.overhead, 0) }

// tail counts the values in the journal files that are not closed.
type tail struct {
	floor      uint32
	live, dead int64
	since      time.Time // when the first dead value was seen
}

// policy decides when space is worth reclaiming.
type policy struct {
	now     time.Time
	crowded bool
	eager   bool
}

// shrinkIn returns the time until a file should be removed or rewritten.
func (p policy) shrinkIn(f *file) time.Duration { return min(p.reclaimIn(f), p.eraseIn(f)) }

// reclaimIn returns the time until a file should be shrunk for the sake of its space.
func (p policy) reclaimIn(f *file) time.Duration {
	retry, dead := p.left(f.failed, errorDelay), f.dead()
	switch {
	case f.live == 0 || f.missing && !f.reported:
		return retry
	case dead < minGain:
		return never
	case f.live <= f.size/16 || p.crowded && largeShare(dead, f.size):
		return retry
	case largeShare(dead, f.size) || p.crowded && dead >= f.size/16:
		return max(retry, p.left(f.changed, settleDelay))
	}
	return never
}

// retireIn returns the time until the journal's open files should be closed.
func (p policy) retireIn(t tail) time.Duration {
	switch worthwhile := largeShare(t.dead, t.dead+t.live); {
	case t.dead == 0:
		return never
	case t.live == 0 || t.dead >= retireGain && (worthwhile || p.crowded):
		return p.left(t.since, retireDelay)
	case worthwhile:
		return p.left(t.since, slowRetireDelay)
	}
	return max(t.since.Add(slowRetireDelay).Sub(p.now), 0) // only to erase, which an eager pass does not hasten
}

// largeShare is true from 40% on. That is below half, so that deleting one of
// two equally busy streams reliably frees its space.
func largeShare(dead, total int64) bool { return 5*dead >= 2*total }

func (p policy) left(since time.Time, delay time.Duration) time.Duration {
	if p.eager {
		return 0
	}
	return max(since.Add(delay).Sub(p.now), 0)
}
