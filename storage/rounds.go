package storage

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// A round of compactions begins after so many full memtables, or so long after the first of them.
const (
	roundFlushes  = 8
	roundPatience = 10 * time.Second
)

const holdPatience = 5 * time.Second

// rounds has Pebble compact in rounds. Left to itself it merges the small rows of each flush with
// all that are there, because it is always behind with moving tables of blocks down and takes
// what overlaps first; in a round it does that once for several flushes
// (docs/decisions/0003-write-amplification.md). Tables that a range delete covers whole are
// dropped at once: Pebble does not ask for that.
//
// Pebble calls with its mutex held, so those methods only leave word for one goroutine, which
// gives all permissions.
type rounds struct {
	fullBytes uint64 // from which on a flush is of a full memtable

	db       pebble.DBForCompaction
	flushes  atomic.Int64 // since the last round began
	hurried  atomic.Bool
	held     atomic.Int64 // by so many
	running  atomic.Int64
	word     chan struct{}
	stop     chan struct{}
	stopping sync.Once
	granting sync.WaitGroup
}

func newRounds(memtableBytes int64) *rounds {
	return &rounds{
		fullBytes: uint64(memtableBytes) / 4, //nolint:gosec // a size
		word:      make(chan struct{}, 1), stop: make(chan struct{}),
	}
}

// flushed hears of each flush. One that was not for want of room begins a round: writes have
// stopped, or somebody waits for space or for an ingestion.
func (r *rounds) flushed(bytes uint64) {
	if bytes < r.fullBytes {
		r.flushes.Add(roundFlushes)
	} else {
		r.flushes.Add(1)
	}
	r.tell()
}

// hurry has compactions begin at once until done is called: somebody waits for them.
func (r *rounds) hurry() (done func()) {
	r.hurried.Store(true)
	r.tell()
	return func() { r.hurried.Store(false) }
}

// hold lets no compaction begin until done is called, but for no longer than holdPatience: if level 0 is
// full, whoever holds may be waiting for one.
func (r *rounds) hold() (done func()) {
	r.held.Add(1)
	release := sync.OnceFunc(func() {
		r.held.Add(-1)
		r.tell()
	})
	late := time.AfterFunc(holdPatience, release)
	return func() {
		late.Stop()
		release()
	}
}

func (r *rounds) tell() {
	select {
	case r.word <- struct{}{}:
	default:
	}
}

func (r *rounds) run() {
	for r.await() {
		r.flushes.Store(0)
		for r.grant() {
			select {
			case <-r.word:
			case <-r.stop:
				return
			}
		}
	}
}

// await returns when a round is due, or with false when the store is closed.
func (r *rounds) await() bool {
	var late <-chan time.Time
	for {
		select {
		case <-r.word:
		case <-late:
			return true
		case <-r.stop:
			return false
		}
		if n := r.flushes.Load(); n == 0 || n >= roundFlushes || r.hurried.Load() { // with 0 no flush is the reason
			return true
		}
		if late == nil {
			late = time.After(roundPatience)
		}
	}
}

// grant starts as many compactions as may run, and tells whether any does. If none does, Pebble
// has none that waits, and asks when it has.
func (r *rounds) grant() (busy bool) {
	for {
		running := r.running.Load() // first: one that ends meanwhile may call for the next
		if r.held.Load() > 0 || running >= int64(r.db.GetAllowedWithoutPermission()) && running > 0 {
			return true
		}
		if waits, _ := r.db.GetWaitingCompaction(); !waits {
			return running > 0
		}
		if r.running.Add(1); !r.db.Schedule(r) {
			r.running.Add(-1)
		}
	}
}

// What follows is pebble.CompactionScheduler and pebble.CompactionGrantHandle.

func (r *rounds) Register(_ int, db pebble.DBForCompaction) {
	r.db = db
	r.granting.Go(r.run)
}

func (r *rounds) Unregister() {
	r.stopping.Do(func() { close(r.stop) })
	r.granting.Wait()
}

func (r *rounds) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	r.tell()
	return false, nil
}

func (r *rounds) UpdateGetAllowedWithoutPermission() { r.tell() }

func (r *rounds) Done() {
	r.running.Add(-1)
	r.tell()
}

func (*rounds) Started()                                          {}
func (*rounds) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*rounds) CumulativeStats(pebble.CompactionGrantHandleStats) {}
