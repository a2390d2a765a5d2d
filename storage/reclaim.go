package storage

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/runnel-io/runnel/storage/key"
)

const (
	// reclaimAfter is how long a range delete may stay in memory, where it gives no
	// space back: on a full disk nothing else would flush it, because nothing may be
	// written.
	reclaimAfter = 30 * time.Second
	// sweepAfter is how long after a flush the tables are looked at. By then Pebble has dropped those that
	// are deleted whole, and has estimated what else is.
	sweepAfter = 10 * time.Second
	// sweepAgain is when deletes are looked at again that a sweep has left.
	sweepAgain = time.Minute
	// sweptBytes is what a delete must free for its segment to be written again, unless the disk is crowded:
	// about a quarter.
	sweptBytes = 1 << 20
)

// sweeper gives back the space of blocks that were deleted from tables in which others stay. Pebble
// would leave the delete in a level above them for as long as that has tables that can move.
type sweeper struct {
	store   *Store
	rounds  *rounds
	due     chan struct{}
	ending  chan struct{}
	stopped chan struct{}   // nil if it never ran
	damaged map[string]bool // by their first key: deletes whose blocks can not be read
}

func newSweeper(s *Store) *sweeper {
	return &sweeper{store: s, due: make(chan struct{}, 1), ending: make(chan struct{}), damaged: map[string]bool{}}
}

// tell says that there may be new deletes in tables. It does not wait.
func (w *sweeper) tell() {
	select {
	case w.due <- struct{}{}:
	default:
	}
}

func (w *sweeper) start() {
	w.stopped = make(chan struct{})
	go func() {
		defer close(w.stopped)
		for left := false; w.await(left); {
			var err error
			if left, err = w.sweep(); err != nil {
				w.store.cfg.Logger.Warn("cannot reclaim the space of deleted blocks", "error", err)
			}
		}
	}()
}

// await returns when a sweep is due, or with false when the store is closed.
func (w *sweeper) await(left bool) bool {
	var again <-chan time.Time
	if left {
		again = time.After(sweepAgain)
	}
	select {
	case <-w.due:
	case <-again:
	case <-w.ending:
		return false
	}
	select {
	case <-time.After(sweepAfter):
		return true
	case <-w.ending:
		return false
	}
}

// stop returns when Pebble is not asked for anything any more, or the store has failed. A segment that
// is being merged is finished: Pebble panics if a compaction is called off that it has picked.
func (w *sweeper) stop() {
	close(w.ending)
	if w.stopped != nil {
		select {
		case <-w.stopped:
		case <-w.store.gone:
		}
	}
}

// sweep merges tables of blocks that delete something with what is below them, and tells whether it has
// left any that a later one may want.
func (w *sweeper) sweep() (left bool, err error) {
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
		t, crowded := &deletes[i], w.store.Crowded()
		if !crowded && t.TableStats.RangeDeletionsBytesEstimate < sweptBytes {
			left = true
			continue
		}
		if w.store.snaps.any() { // all would be copied, and nothing freed
			return true, nil
		}
		if err := w.room(); err != nil {
			return true, err
		}
		if err := w.merge(t, crowded); err != nil {
			return true, err
		}
	}
	return left, nil
}

// room tells whether a new log, a flush and a merge fit on the disk, or the store would stop. They may use the reserve.
func (w *sweeper) room() error {
	free, _, err := w.store.cfg.FreeBytes(w.store.cfg.Dir)
	if need := 3 * uint64(w.store.cfg.MemtableBytes); err == nil && free < need { //nolint:gosec // a size
		return fmt.Errorf("%w: compaction needs %d more free bytes", ErrDiskFull, need-free)
	}
	return err
}

// deletes are the tables that may delete blocks of one segment. What deletes more drops tables whole.
func (w *sweeper) deletes() (found []pebble.SSTableInfo, err error) {
	levels, err := w.store.db.SSTables(pebble.WithKeyRangeFilter(key.BlocksOfAllBounds()))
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

func (w *sweeper) merge(t *pebble.SSTableInfo, crowded bool) error {
	lo, hi := t.Smallest.UserKey, t.Largest.UserKey
	if crowded && mixed(t) { // by itself it would only move: it is given the delete of a key that no block has to merge with
		b := w.store.NewBatch()
		defer b.Close()
		b.Delete(append(slices.Clone(lo), 0))
		if err := b.Commit(false); err != nil {
			return err
		}
	} else if used, err := w.store.db.EstimateDiskUsage(lo, hi); err != nil || used <= t.Size { // dropped since the estimate
		return w.note(lo, err)
	}
	defer w.rounds.hurry()()
	return w.note(lo, w.store.db.Compact(context.Background(), lo, hi, false))
}

// note remembers where damage was met, which no later sweep tries again.
func (w *sweeper) note(lo []byte, err error) error {
	if pebble.IsCorruptionError(err) {
		w.damaged[string(lo)] = true
	}
	return err
}
