package shardlog

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/stream"
)

// shard is one shard: as Apply has it, and as readers see it. It has an odd number of cache lines, or the
// first ones of all shards would compete for a few places in the cache.
type shard struct {
	// Apply's. All that a block in a pack changes is in one cache line.
	packs []inPack // of its open run; only appended to
	ShardTally
	runRecords  uint32 // of its open run
	counted     bool   // its tally is yet to be shown
	dirty       bool   // all of it is shown when the batch under way is published
	stale       bool   // its row is written with the entry that is being applied
	lastRunSize uint8  // the blocks of its last closed run, divided by runSizeUnit

	// Published, under mu.
	mu         sync.Mutex
	shownTally ShardTally
	shownPacks []inPack
	shownOpen  *opening
	watchers   *watchers // nil if nobody has waited

	// Apply's. Every block reads the first two, which prefetchShards expects here.
	last SegmentID // that holds its last block, zero if it never had one
	ShardLife
	open    *opening // of its last run, while that is in packs and may get more
	movedBy uint64   // the latest entry that gave it records, as the group counts them

	shownLife            ShardLife // under mu
	outRecords, outBytes atomic.Uint64
}

// opening is how a run began. It does not change once it is published.
type opening struct {
	first, after stream.Position // the shard has no record between them
	arrivalMs    int64
	before       uint64 // records that the shard had
}

// openRun is what readers need of a run that is open; zero if there is none.
type openRun struct {
	packs        []inPack
	first, after stream.Position // the shard has no record between them
}

// state is the shard as Apply has it.
func (s *shard) state() ShardState {
	return ShardState{ShardLife: s.ShardLife, ShardTally: s.ShardTally}
}

func (s *shard) row() shardstate.Row { return shardstate.Row{ShardState: s.state(), Last: s.last} }

// restore has Apply go on from a row.
func (s *shard) restore(row shardstate.Row) {
	s.ShardLife, s.ShardTally, s.last = row.ShardLife, row.ShardTally, row.Last
	s.counted, s.dirty, s.stale, s.movedBy = false, false, false, 0
	s.dropRun()
}

func (s *shard) dropRun() { s.open, s.packs, s.runRecords = nil, nil, 0 }

// among adds the shard to those whose tallies are to be shown, unless it is there.
func (s *shard) among(counted []*shard) []*shard {
	if s.counted {
		return counted
	}
	s.counted = true
	return append(counted, s)
}

// view is the shard as it is published.
func (s *shard) view() ShardState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return ShardState{ShardLife: s.shownLife, ShardTally: s.shownTally}
}

// viewPacked is view, and the open run then.
func (s *shard) viewPacked() (ShardState, openRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	run := openRun{packs: s.shownPacks}
	if s.shownOpen != nil {
		run.first, run.after = s.shownOpen.first, s.shownOpen.after
	}
	return ShardState{ShardLife: s.shownLife, ShardTally: s.shownTally}, run
}

// publish shows readers all of the shard.
func (s *shard) publish() {
	s.dirty = false
	s.mu.Lock()
	s.shownLife, s.shownOpen = s.ShardLife, s.open
	s.showLocked(s.ShardTally, s.packs)
}

// publishTally shows readers the blocks that the shard has taken, if nothing else has changed since it
// was published.
func (s *shard) publishTally() {
	s.counted = false
	s.mu.Lock()
	s.showLocked(s.ShardTally, s.packs)
}

// withdraw ends the shard for its readers.
func (s *shard) withdraw() {
	s.mu.Lock()
	s.shownLife, s.shownOpen = ShardLife{ShardSpec: ShardSpec{ID: s.ID}}, nil
	s.showLocked(ShardTally{}, nil)
}

// showLocked ends a change of what is published: it unlocks, and wakes who waits.
func (s *shard) showLocked(tally ShardTally, packs []inPack) {
	s.shownTally, s.shownPacks = tally, packs
	if s.watchers == nil {
		s.mu.Unlock()
		return
	}
	w := *s.watchers
	s.watchers.wake = nil
	s.mu.Unlock()
	if w.wake != nil {
		close(w.wake)
	}
	for _, l := range w.listeners {
		l.changed()
	}
}

// changed returns the published state and a channel that is closed when it is
// no longer the latest.
func (s *shard) changed() (ShardState, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watched()
	if w.wake == nil {
		w.wake = make(chan struct{})
	}
	return ShardState{ShardLife: s.shownLife, ShardTally: s.shownTally}, w.wake
}

// Wait returns when a record at or after from may be read, or when there will
// never be one because the shard is closed, or when it is in another group. It costs no polling. The error is
// the context's, or CodeNotFound if the shard is unknown or being deleted.
func (m *Machine) Wait(ctx context.Context, id stream.ShardID, from stream.Position) error {
	m.waiters.Add(1)
	defer m.waiters.Add(-1)
	for {
		s := m.find(id)
		if s == nil {
			return errUnknownShard(id)
		}
		state, changed := s.changed()
		switch state = shardstate.Visible(state); {
		case state.Phase == 0 || state.Phase == Deleting || state.Keep.Hides():
			return errUnknownShard(id)
		case state.LastPosition >= from && state.LastPosition > 0, state.Phase == Closed:
			return nil
		case state.Phase == Moved, state.History().Last() >= max(from, 1):
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// ShardStats are the counters of one shard.
type ShardStats struct {
	ID                   stream.ShardID
	Phase                Phase
	InRecords, InBytes   uint64 // ever stored
	OutRecords, OutBytes uint64 // served by this node since it started
	LastArrivalMs        int64
}

// Served counts records that were given to a reader.
func (m *Machine) Served(id stream.ShardID, records int, bytes int) {
	if s := m.find(id); s != nil {
		s.outRecords.Add(uint64(records))
		s.outBytes.Add(uint64(bytes))
	}
}

// Stats lists the counters of all shards, in no order.
func (m *Machine) Stats() []ShardStats {
	m.mu.RLock()
	defer m.mu.RUnlock()
	out := make([]ShardStats, 0, len(m.seen))
	for _, s := range m.seen {
		st := s.view()
		if st.Phase == 0 {
			continue
		}
		out = append(out, ShardStats{
			ID: st.ID, Phase: st.Phase, InRecords: st.Records, InBytes: st.Bytes,
			OutRecords: s.outRecords.Load(), OutBytes: s.outBytes.Load(), LastArrivalMs: st.LastArrivalMs,
		})
	}
	return out
}

func compareShards(a, b stream.ShardID) int {
	return cmp.Or(cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Index, b.Index))
}

func compareSegments(a, b SegmentID) int {
	return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Segment, b.Segment))
}
