package shardlog

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/stream"
)

// shard is one shard: as Apply has it, and as readers see it. Of thousands of shards hardly one is in the
// processor's cache, so all that a block in a pack needs is here, in two cache lines, and the rest
// apart.
type shard struct {
	*standing

	// Apply's.
	ShardTally
	packs      []inPack  // of its open run; only appended to
	takes      blockKind // of blocks that it is known to take; touch forgets it
	runRecords uint32    // of its open run
	runClass   uint8     // of its open run, which is in the current segment of that
	counted    bool      // its tally is shown when the batch under way is published

	// Published, under mu.
	shownPacks uint16 // how many of them
	shownTally ShardTally
	wake       chan struct{} // closed when anything changes; nil if nobody waits
	mu         sync.Mutex
}

// standing is what of a shard seldom changes, or only with blocks that have rows of their own.
type standing struct {
	// Apply's.
	ShardLife
	last       SegmentID       // that holds its last block, zero if it never had one
	open       run             // its last run, while that is in packs and may get more; without the list
	opensAfter stream.Position // it has no record between this position and the open run
	hadPacks   int             // in its last run that was closed
	dirty      bool            // all of it is shown when the batch under way is published
	stale      bool            // its row is written with the entry that is being applied
	seen       bool            // readers find it
	movedBy    uint64          // the latest entry that gave it records, as the group counts them

	outRecords, outBytes atomic.Uint64

	// Published, under mu.
	shownLife ShardLife
	shownRun  openRun // whose list has room for shownPacks
}

// blockKind is all that a shard looks at when it takes a block or not, but for the stamp, which never
// goes back. The zero kind is none.
type blockKind struct {
	keyNumber uint32
	class     uint8
	known     bool
}

// openRun is what readers need of a run that is open; zero if there is none.
type openRun struct {
	first, after stream.Position // the shard has no record between them
	packs        []inPack
}

// state is the shard as Apply has it.
func (s *shard) state() ShardState { return ShardState{s.ShardLife, s.ShardTally} }

func (s *shard) row() shardRow { return shardRow{s.state(), s.last} }

// restore has Apply go on from a row.
func (s *shard) restore(row shardRow) {
	s.ShardLife, s.ShardTally, s.last = row.ShardLife, row.ShardTally, row.last
	s.takes, s.counted, s.dirty, s.stale, s.movedBy = blockKind{}, false, false, false, 0
	s.dropRun()
}

func (s *shard) dropRun() { s.open, s.packs, s.runRecords = run{}, nil, 0 }

// view is the shard as it is published.
func (s *shard) view() ShardState {
	state, _ := s.viewPacked()
	return state
}

// viewPacked is view, and the open run then.
func (s *shard) viewPacked() (ShardState, openRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.shownRun
	open.packs = open.packs[:s.shownPacks]
	return ShardState{s.shownLife, s.shownTally}, open
}

// publish shows readers all of the shard.
func (s *shard) publish() {
	s.dirty = false
	s.mu.Lock()
	s.shownLife, s.shownRun = s.ShardLife, openRun{s.open.first, s.opensAfter, s.packs}
	s.showLocked(s.ShardTally, len(s.packs))
}

// publishTally shows readers the blocks that the shard has taken, if nothing else has changed since it
// was published; not even the place of its list.
func (s *shard) publishTally() {
	s.counted = false
	s.mu.Lock()
	s.showLocked(s.ShardTally, len(s.packs))
}

// withdraw ends the shard for its readers.
func (s *shard) withdraw() {
	s.mu.Lock()
	s.shownLife, s.shownRun = ShardLife{ShardSpec: ShardSpec{ID: s.ID}}, openRun{}
	s.showLocked(ShardTally{}, 0)
}

// showLocked ends a change of what is published: it unlocks, and wakes who waits.
func (s *shard) showLocked(tally ShardTally, packs int) {
	s.shownTally, s.shownPacks = tally, uint16(packs)
	wake := s.wake
	if wake == nil {
		s.mu.Unlock()
		return
	}
	s.wake = nil
	s.mu.Unlock()
	close(wake)
}

// changed returns the published state and a channel that is closed when it is
// no longer the latest.
func (s *shard) changed() (ShardState, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wake == nil {
		s.wake = make(chan struct{})
	}
	return ShardState{s.shownLife, s.shownTally}, s.wake
}

// Wait returns when a record at or after from may be read, or when there will
// never be one because the shard is closed. It costs no polling. The error is
// the context's, or CodeNotFound if the shard is unknown or being deleted.
func (m *Machine) Wait(ctx context.Context, id stream.ShardID, from stream.Position) error {
	for {
		s := m.find(id)
		if s == nil {
			return errUnknownShard(id)
		}
		state, changed := s.changed()
		switch {
		case state.Phase == 0 || state.Phase == Deleting:
			return errUnknownShard(id)
		case state.LastPosition >= from && state.LastPosition > 0, state.Phase == Closed:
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
