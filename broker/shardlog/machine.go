package shardlog

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/broker/internal/contents"
	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/broker/internal/reread"
	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Config is what a Machine needs. Logger and OnCorrupt may be nil.
type Config struct {
	Group  uint32
	Store  storage.Reader   // the node's store: committed rows
	Cache  *tailcache.Cache // shared by all groups of the node
	Logger *slog.Logger

	// Reads schedules the reads of the store for all groups of the node. If it is nil, the machine has its own.
	Reads *replay.Scheduler
	// Attempts indexes the recent SDK calls of all groups of the node. If it is nil, the machine has its own.
	Attempts *attempts.Index

	// OnCorrupt is told of every block that failed its checksum when it was
	// read. The block is not served.
	OnCorrupt func(error)
	// AwaitRepair, if set, lets a read that has met damage wait for its repair.
	AwaitRepair reread.Await

	// Tier reads evicted records. If it is nil, reading them fails.
	Tier *tier.Client
}

// Machine is the state machine of one data group.
type Machine struct {
	cfg   Config
	group uint32
	store storage.Reader
	cache *tailcache.Cache
	log   *slog.Logger
	reads *replay.Scheduler

	// What Apply has done; touched by its goroutine alone.
	state    groupState
	shards   map[stream.ShardID]*shard
	segments map[SegmentID]*segment
	filling  [classes]*segment // the current ones, unless they were trimmed
	batch    pending
	moves    moves
	contents [classes]contents.Builder // of the entry that is being applied
	buf      []byte                    // of a row, used again
	outlines []stream.Outline          // of a pack, the same
	lookup   lookup

	producers dedup.Window
	attempts  attempts.Log

	// What is published.
	mu     sync.RWMutex
	seen   map[stream.ShardID]*shard
	dir    map[SegmentID]SegmentInfo
	public groupState
	epoch  uint64 // of retention: see RetentionEpoch
	rules  uint64 // see Tip

	recent    recency
	watermark atomic.Int64
	visible   atomic.Uint64                 // see VisiblePosition
	changed   atomic.Pointer[chan struct{}] // nil if nobody waits
	waiters   atomic.Int64                  // calls of Wait in progress
	asked     atomic.Bool                   // for records, since the last blocks came
}

// pending is what the batch under way has changed and not yet published.
type pending struct {
	shards    []*shard // to show
	counted   []*shard // whose tallies are to be shown
	stale     []*shard // of the entry that is being applied
	runs      []row    // the same
	segments  []*segment
	gone      []*shard // purged
	trimmed   []SegmentID
	rows      overlay
	retention bool // a shard's retention changed, or a shard was deleted
	commanded bool // a command was about shards
	tail      []tailcache.Entry
}

type segment struct {
	SegmentInfo
	dirty bool
}

const groupRow = "shardlog"

// New makes a machine that knows nothing before Restore.
func New(cfg Config) *Machine {
	log := cfg.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	m := &Machine{
		cfg: cfg, group: cfg.Group, store: cfg.Store, cache: cfg.Cache, log: log.With("group", cfg.Group),
		reads: cfg.Reads, attempts: attempts.Log{Group: cfg.Group, Index: cfg.Attempts},
	}
	if cfg.Attempts == nil {
		m.attempts.Index = attempts.NewIndex()
	}
	if m.reads == nil {
		m.reads = replay.NewScheduler()
	}
	m.reset()
	return m
}

func (m *Machine) reset() {
	m.state = groupState{next: 1, segmentBytes: defaultSegmentBytes}
	m.shards = map[stream.ShardID]*shard{}
	m.segments = map[SegmentID]*segment{}
	m.batch = pending{}
	m.moves, m.lookup = moves{}, lookup{}
	m.filling, m.contents = [classes]*segment{}, [classes]contents.Builder{}
	m.producers.Reset()
}

// Restore loads the small state. Readers see it when it returns.
func (m *Machine) Restore(r storage.Reader) error {
	m.reset()
	if err := m.restoreGroup(r); err != nil {
		return fmt.Errorf("restore group %d: %w", m.group, err)
	}
	lo, hi := key.ShardBounds(m.group)
	if err := scan(r, lo, hi, m.restoreShard); err != nil {
		return fmt.Errorf("restore shards of group %d: %w", m.group, err)
	}
	if err := m.restoreMoves(r); err != nil {
		return fmt.Errorf("restore shards of group %d: %w", m.group, err)
	}
	for class := range uint8(classes) {
		if err := m.restoreClass(r, class); err != nil {
			return fmt.Errorf("restore segments of group %d: %w", m.group, err)
		}
	}
	if err := m.producers.Restore(r, m.group); err != nil {
		return fmt.Errorf("restore producers of group %d: %w", m.group, err)
	}
	if err := m.attempts.Restore(r, m.state.livedMs); err != nil {
		return fmt.Errorf("restore put attempts of group %d: %w", m.group, err)
	}
	m.cache.DropGroup(m.group)
	m.publishAll()
	m.tell()
	return nil
}

func (m *Machine) restoreGroup(r storage.Reader) error {
	v, ok, err := get(r, key.GroupState(m.group, groupRow))
	if err != nil || !ok {
		return err
	}
	m.state, err = decodeGroup(v)
	return err
}

func (m *Machine) restoreShard(k, v []byte) error {
	_, id, err := key.ParseShard(k)
	if err != nil {
		return err
	}
	row, err := shardstate.DecodeRow(v)
	if err != nil {
		return err
	}
	if row.ID != id {
		return fmt.Errorf("row of shard %v says %v", id, row.ID)
	}
	s := m.seen[id] // somebody may wait for it, and shall not wait for a shard of the past
	if s == nil {
		s = &shard{}
	}
	s.restore(row)
	m.shards[id] = s
	return nil
}

func (m *Machine) restoreClass(r storage.Reader, class uint8) error {
	lo, hi := key.SegmentsBounds(m.group, class)
	if err := scan(r, lo, hi, m.restoreSegment); err != nil {
		return err
	}
	current := SegmentID{Class: class, Segment: m.state.current[class]}
	if m.filling[class] = m.segments[current]; !isPacked(class) || planted.On(planted.OpenRunsLost) {
		return nil
	}
	return m.restoreContents(r, current)
}

func (m *Machine) restoreSegment(k, v []byte) error {
	_, class, number, err := key.ParseSegment(k)
	if err != nil {
		return err
	}
	info, err := runindex.DecodeSegment(SegmentID{Class: class, Segment: number}, v)
	if err != nil {
		return err
	}
	m.segments[info.SegmentID] = &segment{SegmentInfo: info}
	return nil
}

// publishAll shows readers the restored state.
func (m *Machine) publishAll() {
	m.producers.Publish()
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.seen
	m.seen = maps.Clone(m.shards)
	for _, s := range m.seen {
		s.publish()
	}
	for id, o := range old {
		if m.seen[id] == nil {
			o.withdraw()
		}
	}
	m.dir = make(map[SegmentID]SegmentInfo, len(m.segments))
	for id, s := range m.segments {
		m.dir[id] = s.SegmentInfo
	}
	m.public = m.state
	m.visible.Store(uint64(m.state.next))
	m.recent.advance(uint64(m.state.next), m.state.timeMs)
	m.epoch++
	m.rules++
}

// Published shows readers everything up to the last batch, and wakes who waits
// for it.
func (m *Machine) Published(uint64) {
	p := &m.batch
	m.producers.Publish() // first: who sees a shard closed sees what was stored before
	m.attempts.Publish()
	m.noteWrites(p.tail)
	m.cacheTail(p.tail)
	m.mu.Lock()
	for _, s := range p.shards {
		if m.shards[s.ID] == s { // otherwise it has been purged
			m.seen[s.ID] = s
		}
	}
	for _, s := range p.gone {
		if m.seen[s.ID] == s {
			delete(m.seen, s.ID)
		}
	}
	for _, s := range p.segments {
		m.dir[s.SegmentID] = s.SegmentInfo
	}
	for _, id := range p.trimmed {
		delete(m.dir, id)
	}
	m.public = m.state
	if p.retention {
		m.epoch++
	}
	m.mu.Unlock()
	for _, s := range p.shards {
		if s.Phase == Deleting || s.Keep.Hides() {
			m.cache.DropShard(m.group, s.ID)
		}
		s.publish()
	}
	for _, s := range p.counted { // after those: a list may be that of another run
		s.publishTally()
	}
	for _, s := range p.gone {
		s.withdraw()
	}
	if p.commanded { // last: who sees it finds the shards changed
		m.mu.Lock()
		m.rules++
		m.mu.Unlock()
	}
	p.clear()
	m.watermark.Store(m.state.timeMs)
	m.visible.Store(uint64(m.state.next))
	m.tell()
}

func (m *Machine) cacheTail(tail []tailcache.Entry) {
	switch {
	case len(tail) == 0:
	case m.asked.Swap(false) || m.waiters.Load() > 0:
		m.cache.Add(m.group, tail)
	default:
		m.cache.AddUnread(m.group, tail)
	}
}

func (p *pending) clear() {
	clear(p.shards)
	clear(p.counted)
	clear(p.gone)
	clear(p.tail)
	*p = pending{
		shards: p.shards[:0], counted: p.counted[:0], stale: p.stale, runs: p.runs,
		segments: p.segments[:0], gone: p.gone[:0], trimmed: p.trimmed[:0], tail: p.tail[:0],
	}
}

// Shard tells what is known of a shard.
func (m *Machine) Shard(id stream.ShardID) (ShardState, bool) {
	s := m.find(id)
	if s == nil {
		return ShardState{}, false
	}
	st := s.view()
	return st, st.Phase != 0
}

// find returns a shard that shows all that is published.
func (m *Machine) find(id stream.ShardID) *shard {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.seen[id]
}

// Shards lists all shards of the group in the order of their ids.
func (m *Machine) Shards() []ShardState {
	m.mu.RLock()
	all := make([]*shard, 0, len(m.seen))
	for _, s := range m.seen {
		all = append(all, s)
	}
	m.mu.RUnlock()
	out := make([]ShardState, 0, len(all))
	for _, s := range all {
		if st := s.view(); st.Phase != 0 {
			out = append(out, st)
		}
	}
	slices.SortFunc(out, func(a, b ShardState) int { return compareShards(a.ID, b.ID) })
	return out
}

// EachShardOf calls f for each of a stream's shards in the group, in no particular order.
func (m *Machine) EachShardOf(id stream.StreamID, f func(ShardState)) {
	var all []*shard
	m.mu.RLock()
	for key, s := range m.seen {
		if key.Stream == id {
			all = append(all, s)
		}
	}
	m.mu.RUnlock()
	for _, s := range all {
		if st := s.view(); st.Phase != 0 {
			f(st)
		}
	}
}

// Segments lists the segment directory by class and number.
func (m *Machine) Segments() []SegmentInfo {
	m.mu.RLock()
	out := slices.Collect(maps.Values(m.dir))
	m.mu.RUnlock()
	slices.SortFunc(out, func(a, b SegmentInfo) int { return compareSegments(a.SegmentID, b.SegmentID) })
	return out
}

// NextPosition is the least position that was never given in the group.
func (m *Machine) NextPosition() stream.Position {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.public.next
}

// GroupTimeMs is the latest stamp of the group.
func (m *Machine) GroupTimeMs() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.public.timeMs
}

// WatermarkMs returns a time before which all records are visible to readers. GroupTimeMs makes no
// such promise, because it is published before the shards. It is 0 until an entry is applied.
func (m *Machine) WatermarkMs() int64 { return m.watermark.Load() }

// VisiblePosition returns a position before which all records are visible to readers. NextPosition
// makes no such promise.
func (m *Machine) VisiblePosition() stream.Position { return stream.Position(m.visible.Load()) }

// Hash is a running hash over everything applied, and how many entries that
// was. Replicas that have applied the same entries have the same hash.
func (m *Machine) Hash() (hash, entries uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.public.hash, m.public.entries
}

// markEvery is after how many entries the hash is remembered, for comparison.
const markEvery = 10_000

// Mark is the running hash after a round number of entries. Replicas that differ
// at the same one have not the same state.
type Mark = raftlog.Mark

// Mark is the latest, zero if there was none since the start.
func (m *Machine) Mark() Mark {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.public.mark
}

// Group is the group's number.
func (m *Machine) Group() uint32 { return m.group }

// Segment tells what the directory says of a segment.
func (m *Machine) Segment(id SegmentID) (SegmentInfo, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	info, ok := m.dir[id]
	return info, ok
}

// Accepts returns the shard if it takes records that are sealed with the data key of this
// number, or with 0 not, or why it does not.
func (m *Machine) Accepts(id stream.ShardID, keyNumber uint32) (ShardState, error) {
	s, ok := m.Shard(id)
	if !ok {
		return s, errUnknownShard(id)
	}
	return s, errNotTaken(&s.ShardLife, keyNumber)
}

// RetentionEpoch changes whenever what Expiry has told may have changed.
func (m *Machine) RetentionEpoch() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.epoch
}

// Expiry is the time after which the segment may be trimmed, as its shards'
// retention stands: 0 if all its shards were deleted. It reads the store.
func (m *Machine) Expiry(id SegmentID) (int64, error) {
	info, ok := m.Segment(id)
	if !ok {
		return 0, nil
	}
	holds, err := m.holders(id, nil)
	if err != nil {
		return 0, err
	}
	var expiry int64
	for _, h := range holds {
		if s, ok := m.Shard(h.shard); ok && s.Phase != Deleting && !belowKeptFloor(s.ShardLife, &info) {
			expiry = max(expiry, info.LastArrivalMs+shardstate.Stored(s.ShardLife).RetentionMs())
		}
	}
	return expiry, nil
}
