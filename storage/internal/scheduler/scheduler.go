// Package scheduler decides when Pebble's compactions start.
package scheduler

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// maxHold limits a pause of compactions: if level 0 is full, the holder may be waiting for one.
const maxHold = 5 * time.Second

// While memtables keep filling, compactions wait for this many of them, or for this long.
const (
	GatherFlushes = 8
	GatherTimeout = 10 * time.Second
)

// Scheduler decides when Pebble may compact. Key-value rows arrive in no order, so each flush overlaps
// all earlier ones, and merging several flushes at once writes far less than merging each
// (docs/internals/design/storage.md#compactions). Unlike Pebble's own scheduler, it can also be paused,
// and it has no ticker that wakes an idle node.
//
// Pebble calls it with its mutex held, so those methods only wake the goroutine that grants.
type Scheduler struct {
	db       pebble.DBForCompaction
	flushes  atomic.Int64 // since compactions last started
	holders  atomic.Int64
	backoff  atomic.Pointer[func()] // ends the hold of Failed
	stall    stallLimit
	running  atomic.Int64
	woken    chan struct{}
	stop     chan struct{}
	stopping sync.Once
	granting sync.WaitGroup
}

// New returns a Scheduler for one call of pebble.Open.
func New() *Scheduler {
	return &Scheduler{woken: make(chan struct{}, 1), stop: make(chan struct{})}
}

// Hold lets no compaction start until done is called, or for maxHold.
func (c *Scheduler) Hold() (done func()) {
	c.holders.Add(1)
	release := sync.OnceFunc(func() {
		c.holders.Add(-1)
		c.wake()
	})
	late := time.AfterFunc(maxHold, release)
	return func() {
		late.Stop()
		release()
	}
}

// Failed is called when a compaction has met a damaged table. It holds compactions until the next flush, because
// Pebble would repeat one of level 0 at once, and lets writes continue without them. Pebble's mutex must be held.
func (c *Scheduler) Failed() {
	c.stall.lift(c.db)
	c.setBackoff(new(c.Hold()))
}

func (c *Scheduler) setBackoff(done *func()) {
	if earlier := c.backoff.Swap(done); earlier != nil {
		(*earlier)()
	}
}

// Flushed is called after each flush. A memtable that was not full ends the wait: writes have
// stopped, or someone is waiting for space or for an ingestion. Pebble's mutex must be held.
func (c *Scheduler) Flushed(full bool) {
	c.stall.restoreIfDue(c.db)
	c.setBackoff(nil)
	if !full {
		c.Hurry()
		return
	}
	c.flushes.Add(1)
	c.wake()
}

// Hurry ends the wait for more flushes.
func (c *Scheduler) Hurry() {
	c.flushes.Add(GatherFlushes)
	c.wake()
}

func (c *Scheduler) wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

func (c *Scheduler) run() {
	var timeout <-chan time.Time
	for busy := false; ; {
		select {
		case <-c.woken:
		case <-timeout:
			c.flushes.Add(GatherFlushes)
		case <-c.stop:
			return
		}
		if !busy {
			if n := c.flushes.Load(); n > 0 && n < GatherFlushes {
				if timeout == nil {
					timeout = time.After(GatherTimeout)
				}
				continue
			}
			c.flushes.Store(0)
		}
		timeout, busy = nil, c.grant()
	}
}

// grant starts as many compactions as may run, and reports whether any is running or held back.
func (c *Scheduler) grant() (busy bool) {
	for {
		running := c.running.Load() // first: one that ends meanwhile may call for the next
		if c.holders.Load() > 0 || running >= int64(max(1, c.db.GetAllowedWithoutPermission())) {
			return true
		}
		if waits, _ := c.db.GetWaitingCompaction(); !waits {
			return running > 0
		}
		if c.running.Add(1); !c.db.Schedule(c) {
			c.running.Add(-1)
		}
	}
}

// The methods below implement pebble.CompactionScheduler and pebble.CompactionGrantHandle.

func (c *Scheduler) Register(_ int, db pebble.DBForCompaction) {
	c.db = db
	c.granting.Go(c.run)
}

func (c *Scheduler) Unregister() {
	c.stopping.Do(func() { close(c.stop) })
	c.granting.Wait()
}

func (c *Scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	c.wake()
	return false, nil
}

func (c *Scheduler) UpdateGetAllowedWithoutPermission() { c.wake() }

func (c *Scheduler) Done() {
	c.running.Add(-1)
	c.wake()
}

func (*Scheduler) Started()                                          {}
func (*Scheduler) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (*Scheduler) CumulativeStats(pebble.CompactionGrantHandleStats) {}
