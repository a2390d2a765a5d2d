package storage

import (
	"context"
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
)

// sweeper gives back the space of blocks that were deleted from tables in which others stay. Pebble
// would leave the delete in a level above them for as long as that has tables that can move.
type sweeper struct {
	due     chan struct{}
	cancel  context.CancelFunc
	stopped chan struct{}
}

// tell says that there may be new deletes in tables. It does not wait.
func (w *sweeper) tell() {
	select {
	case w.due <- struct{}{}:
	default:
	}
}

func (s *Store) startSweeper() {
	ctx, cancel := context.WithCancel(context.Background())
	s.sweeper.cancel, s.sweeper.stopped = cancel, make(chan struct{})
	go func() {
		defer close(s.sweeper.stopped)
		for s.sweeper.await(ctx) {
			if err := s.sweep(ctx); err != nil && ctx.Err() == nil {
				s.cfg.Logger.Warn("deleted blocks still take space", "error", err)
				s.sweeper.tell()
			}
		}
	}()
}

func (w *sweeper) await(ctx context.Context) bool {
	select {
	case <-w.due:
	case <-ctx.Done():
		return false
	}
	select {
	case <-time.After(sweepAfter):
		return true
	case <-ctx.Done():
		return false
	}
}

// stop returns when Pebble is not asked for anything any more, or the store has failed.
func (w *sweeper) stop(failed <-chan struct{}) {
	if w.cancel == nil {
		return
	}
	w.cancel()
	select {
	case <-w.stopped:
	case <-failed:
	}
}

// sweep merges each table of blocks that deletes something with what is below it.
func (s *Store) sweep(ctx context.Context) error {
	levels, err := s.db.SSTables(pebble.WithKeyRangeFilter(key.BlocksOfAllBounds()))
	if err != nil {
		return err
	}
	for _, tables := range levels[:len(levels)-1] { // the last level is Pebble's own care
		for i := range tables {
			if t := &tables[i]; t.TableStats.RangeDeletionsBytesEstimate > 0 {
				if err := s.db.Compact(ctx, t.Smallest.UserKey, t.Largest.UserKey, false); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
