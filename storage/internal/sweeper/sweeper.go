// Package sweeper reclaims the space of blocks that were deleted from tables in which
// other blocks stay. It matters for blocks that were stored inline, before format
// version 5. Pebble would leave the deletion in a level above them for as long as
// that level has tables that can move.
package sweeper

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/internal/opaque"
	"github.com/runnel-io/runnel/storage/key"
)

const (
	// Delay is how long after a flush the tables are looked at. By then Pebble has dropped those that
	// are deleted whole, and has estimated what else is.
	Delay = 10 * time.Second
	// RetryDelay is when deletes are looked at again that a sweep has left.
	RetryDelay = time.Minute
	// sweptBytes is what a delete must free for its segment to be written again, unless the disk is crowded:
	// about a quarter.
	sweptBytes = 1 << 20
)

// Config connects a Sweeper to its store.
type Config struct {
	Logger       *slog.Logger
	Failed       <-chan struct{} // closed when the store has failed
	Crowded      func() bool     // reports whether disk space is short
	HasSnapshots func() bool
	Room         func() error // fails if a compaction would fill the disk
	Hurry        func()       // lets the next compaction start at once
	Delete       func(k []byte) error
}

// Sweeper compacts tables in the background.
type Sweeper struct {
	cfg     Config
	db      opaque.DB
	due     chan struct{}
	ending  chan struct{}
	stopped chan struct{}   // nil if it never ran
	damaged map[string]bool // by their first key: deletes whose blocks can not be read
}

// New returns a Sweeper that has not started.
func New(cfg Config) *Sweeper {
	return &Sweeper{cfg: cfg, due: make(chan struct{}, 1), ending: make(chan struct{}), damaged: map[string]bool{}}
}

// Wake says that there may be new deletes in tables. It does not wait.
func (w *Sweeper) Wake() {
	select {
	case w.due <- struct{}{}:
	default:
	}
}

// Start begins the background work.
func (w *Sweeper) Start(db opaque.DB) {
	w.db = db
	w.stopped = make(chan struct{})
	go func() {
		defer close(w.stopped)
		for left := false; w.await(left); {
			var err error
			if left, err = w.Sweep(); err != nil {
				w.cfg.Logger.Warn("cannot reclaim the space of deleted blocks", "error", err)
			}
		}
	}()
}

// await returns when a sweep is due, or with false when the store is closed.
func (w *Sweeper) await(left bool) bool {
	var again <-chan time.Time
	if left {
		again = time.After(RetryDelay)
	}
	select {
	case <-w.due:
	case <-again:
	case <-w.ending:
		return false
	}
	select {
	case <-time.After(Delay):
		return true
	case <-w.ending:
		return false
	}
}

// Stop returns when Pebble is not asked for anything any more, or the store has failed. A segment that
// is being merged is finished: Pebble panics if a compaction is called off that it has picked.
func (w *Sweeper) Stop() {
	close(w.ending)
	if w.stopped != nil {
		select {
		case <-w.stopped:
		case <-w.cfg.Failed:
		}
	}
}

// Sweep merges tables of blocks that delete something with what is below them, and reports whether it has
// left any that a later one may want. It must not run concurrently with itself.
func (w *Sweeper) Sweep() (left bool, err error) {
	deletes, err := w.deletes()
	if err != nil || len(deletes) == 0 {
		return err != nil, err
	}
	for i := range deletes {
		select {
		case <-w.ending:
			return false, nil
		default:
		}
		t, crowded := &deletes[i], w.cfg.Crowded()
		if !crowded && t.TableStats.RangeDeletionsBytesEstimate < sweptBytes {
			left = true
			continue
		}
		if w.cfg.HasSnapshots() { // all would be copied, and nothing freed
			return true, nil
		}
		if err := w.cfg.Room(); err != nil {
			return true, err
		}
		if err := w.merge(t, crowded); err != nil {
			return true, err
		}
	}
	return left, nil
}

// deletes are the tables that may delete blocks of one segment. What deletes more drops tables whole.
func (w *Sweeper) deletes() (found []pebble.SSTableInfo, err error) {
	levels, err := opaque.UnwrapDB(w.db).SSTables(pebble.WithKeyRangeFilter(key.BlocksOfAllBounds()))
	if err != nil {
		return nil, err
	}
	for level, tables := range levels {
		for i := range tables {
			t := &tables[i]
			below := t.TableStats.RangeDeletionsBytesEstimate > 0 && level < len(levels)-1
			if (below || mixed(t)) && key.InOneSegment(t.Smallest.UserKey, t.Largest.UserKey) && !w.damaged[string(t.Smallest.UserKey)] {
				found = append(found, *t)
			}
		}
	}
	return found, nil
}

// mixed tells whether a table has both blocks and deletes. If it was made beside a snapshot these may be of its
// own blocks, which no estimate counts unless it was made in the last level.
func mixed(t *pebble.SSTableInfo) bool {
	return t.TableStats.NumDeletions > 0 && t.TableStats.NumEntries > t.TableStats.NumDeletions &&
		t.SmallestSeqNum < t.LargestSeqNum && // those of a table that was ingested hide none of its own
		!bytes.Equal(t.Smallest.UserKey, t.Largest.UserKey) // one key is no range to merge
}

func (w *Sweeper) merge(t *pebble.SSTableInfo, crowded bool) error {
	lo, hi := t.Smallest.UserKey, t.Largest.UserKey
	if crowded && mixed(t) { // by itself it would only move: it is given the delete of a key that no block has to merge with
		if err := w.cfg.Delete(append(slices.Clone(lo), 0)); err != nil {
			return err
		}
	} else if used, err := opaque.UnwrapDB(w.db).EstimateDiskUsage(lo, hi); err != nil || used <= t.Size { // dropped since the estimate
		return w.note(lo, err)
	}
	w.cfg.Hurry()
	return w.note(lo, opaque.UnwrapDB(w.db).Compact(context.Background(), lo, hi, false))
}

// note remembers where damage was met, which no later sweep tries again.
func (w *Sweeper) note(lo []byte, err error) error {
	if pebble.IsCorruptionError(err) {
		w.damaged[string(lo)] = true
	}
	return err
}
