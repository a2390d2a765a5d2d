// Package collector returns the space of deleted values to the file system.
//
// Three kinds of rows let it work in proportion to what was deleted. The batch
// that first puts a value of a segment into a file records that pair under both
// the file and the segment, and a batch that deletes blocks records their segments:
//
//	deletion --> segments --> files --> all segments of those files --> live values
//
// The byte counts in these rows only select files. Before bytes are dropped from
// a file, four conditions hold:
//
//  1. The file is closed: it is not replayed, and no new row will refer to it.
//  2. A scan of all its segments has found no row that refers to those bytes.
//  3. The state that the scan saw is durable.
//  4. Every reader that may see an older state has been closed.
//
// docs/internals/design/storage.md#reclaiming-space gives the reasons.
package collector

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/internal/values"
	"github.com/runnel-io/runnel/storage/key"
)

const (
	gatherDelay = time.Second     // between a change and the pass, which then handles several
	readerDelay = 2 * time.Second // between checks for readers that keep a file
	errorDelay  = time.Minute     // before what has failed is tried again
)

// Config connects a Collector to its store.
type Config struct {
	Files  *values.Files
	Logger *slog.Logger
	// Commit applies rows, which may be none. When it returns, they and all
	// batches that were noted before are visible and durable.
	Commit func(rows []Row) error
	// Floor returns the lowest journal file that recovery may still need.
	Floor func() uint32
	// Retire raises the floor above the journal file that is being written.
	Retire func() error
	// Crowded reports whether disk space is short.
	Crowded func() bool
	// Room returns an error if writing so many bytes would endanger the journal.
	Room func(bytes int64) error
	// Missing is called with one row of each segment that refers to a missing file.
	Missing func(k []byte, ref values.Ref)
	// Pass is called at fault points.
	Pass fault.Hook
}

// Stats describes the closed files and the work done on them.
type Stats struct {
	Files, Bytes, DeadBytes        uint64
	RewrittenBytes, ReclaimedBytes uint64 // since the start
}

// Collector is safe for concurrent use.
type Collector struct {
	cfg   Config
	db    opaque.Reader
	notes notes
	pins  pins
	stats atomic.Pointer[Stats]

	wake    chan struct{}
	cancel  context.CancelFunc
	stopped chan struct{}

	passing              sync.Mutex       // guards the fields below
	files                map[uint32]*file // the closed files; nil before the first pass
	unseen               []uint32         // not yet in files
	nextJournal          uint32           // the lowest journal file that has never been in unseen
	firstCreated         uint32           // the first ingested file since the start
	tail                 tail
	rewritten, reclaimed uint64
}

// New returns a collector that only keeps track of readers until it is started.
func New(cfg Config) *Collector {
	c := &Collector{cfg: cfg, wake: make(chan struct{}, 1), stopped: make(chan struct{})}
	c.pins.open = map[*Pin]struct{}{}
	c.notes.usage, c.notes.held = map[key.SegmentPrefix]*usage{}, map[uint64]bool{}
	c.stats.Store(&Stats{})
	return c
}

// Start begins the background work. It must be called after recovery and before the first commit.
func (c *Collector) Start(db opaque.Reader) (err error) {
	c.db = db
	if c.unseen, err = c.cfg.Files.Recover(); err != nil {
		return err
	}
	lastUsed, lastEpoch, err := c.lastRows()
	if err != nil {
		return err
	}
	c.nextJournal = max(c.cfg.Floor(), 1)
	for _, n := range c.unseen {
		lastUsed = max(lastUsed, n)
		if n < values.FirstIngested {
			c.nextJournal = max(c.nextJournal, n+1)
		}
	}
	c.firstCreated = max(lastUsed+1, values.FirstIngested)
	c.notes.nextIngested = c.firstCreated
	c.notes.epoch = lastEpoch + 1
	c.notes.file.Store(c.nextJournal - 1)

	var ctx context.Context
	ctx, c.cancel = context.WithCancel(context.Background())
	c.Wake()
	go c.run(ctx)
	return nil
}

// Stop ends the background work. It gives up waiting when failed is closed,
// because a commit to a failed store may never return.
func (c *Collector) Stop(failed <-chan struct{}) {
	if c.cancel == nil {
		return
	}
	c.cancel()
	select {
	case <-c.stopped:
	case <-failed:
	}
}

// Wake schedules a pass. It does not block.
func (c *Collector) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Stats returns the figures as of the last pass.
func (c *Collector) Stats() Stats { return *c.stats.Load() }

// never is the delay until the next pass if nothing is waiting.
const never = time.Duration(math.MaxInt64)

func (c *Collector) run(ctx context.Context) {
	defer close(c.stopped)
	var warned time.Time
	for delay := never; c.await(ctx, delay); {
		var err error
		if delay, err = c.pass(ctx, false); err == nil || ctx.Err() != nil {
			continue
		}
		delay = min(delay, errorDelay)
		if time.Since(warned) >= errorDelay {
			warned = time.Now()
			c.cfg.Logger.Warn("cannot reclaim the space of deleted records", "error", err)
		}
	}
}

// await returns true when a pass is due, and false when the collector is stopped.
func (c *Collector) await(ctx context.Context, delay time.Duration) bool {
	var due, gathered <-chan time.Time
	if delay != never {
		due = time.After(delay)
	}
	for wake := c.wake; ctx.Err() == nil; {
		select {
		case <-wake:
			wake, gathered = nil, time.After(gatherDelay)
		case <-gathered:
			return true
		case <-due:
			return true
		case <-ctx.Done():
		}
	}
	return false
}

// Drain does at once what the background work would do over time, except for
// files that readers keep or that would free too little space.
// Tests use it to control the order of events.
func (c *Collector) Drain(ctx context.Context) error {
	for {
		if delay, err := c.pass(ctx, true); err != nil || delay > 0 {
			return err
		}
	}
}

// pass brings the counts up to date and shrinks a limited number of files. It
// returns the delay until more work is due. An eager pass ignores the delays
// before space is reclaimed.
func (c *Collector) pass(ctx context.Context, eager bool) (time.Duration, error) {
	c.passing.Lock()
	defer c.passing.Unlock()
	floor := c.cfg.Floor()
	if floor == 0 {
		return never, nil // the store has no journal
	}
	defer c.publish()
	ended := c.notes.endEpoch()
	c.unseen = append(c.unseen, ended.released...)
	if ended.deleted {
		// A deletion is noted before its batch is applied.
		if err := c.cfg.Commit(nil); err != nil {
			return never, err
		}
	}
	if err := c.discover(ctx, floor); err != nil {
		return never, err
	}
	countErr := c.recount(ctx, ended, floor)
	p := policy{now: time.Now(), crowded: c.cfg.Crowded(), eager: eager}
	shrinkDelay, shrinkErr := c.shrinkDue(ctx, p)
	retireDelay, retireErr := c.retireIfDue(p)
	return min(shrinkDelay, retireDelay), errors.Join(countErr, shrinkErr, retireErr)
}

func (c *Collector) publish() {
	s := Stats{Files: uint64(len(c.files)), RewrittenBytes: c.rewritten, ReclaimedBytes: c.reclaimed}
	for _, f := range c.files {
		s.Bytes += uint64(f.size)
		s.DeadBytes += uint64(f.dead())
	}
	c.stats.Store(&s)
}
