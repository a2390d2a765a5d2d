package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
)

// Errors of snapshots. The sender tries again with a later one.
var (
	// ErrForeign: a snapshot is the live state; nothing else can be read out of or
	// written into this store.
	ErrForeign = errors.New("a snapshot refers to the live state and cannot be copied")
	// ErrOutdated: this node has more than the snapshot.
	ErrOutdated = errors.New("the snapshot is older than the local state")
	// ErrStopped: the group has stopped.
	ErrStopped = errors.New("the group has stopped")
	// ErrUnfinished: a snapshot is in the store, but could not be taken into
	// service. The group must not go on with what it had before.
	ErrUnfinished = errors.New("the snapshot was stored but could not be activated")
)

// Machine is a state machine as far as it is sent. Both may be called at any time.
type Machine interface {
	Export(r storage.Reader, each func(key, value []byte) error) error
	Spans() []storage.Span
}

// Log is the log of the group.
type Log interface {
	// Ends is the last entry; 0 if the log is empty.
	Ends() (index, term uint64, err error)
	// TermAt is the term of an entry; ok is false if the log does not know it.
	TermAt(index uint64) (term uint64, ok bool, err error)
	// Keep calls pin while nothing can leave the log, and from then on keeps the
	// entries from the index on that pin tells, until release, and if the state was
	// sent for a while after.
	Keep(pin func() (uint64, error)) (release func(sent bool), err error)
	// Unapplied tells the keys of the rows that entries have stored and that are not
	// applied.
	Unapplied(each func(key []byte)) error
	// Replace makes the log empty and begin after base, together with change, in a
	// way that survives a crash before, amid and after it.
	Replace(base logstore.Base, change func() error) error
}

// Config is what a Store needs. Machine and Log may be nil if nothing is sent or
// received.
type Config struct {
	Group   uint32
	Store   *storage.Store
	Machine Machine
	Log     Log
	InStore bool          // the log is in Store
	Applied func() uint64 // how far the group has applied
	Number  func() uint64 // is another one with every call of the node
	// Unreadable is told when the state can not be read for another node. It may be
	// nil.
	Unreadable func(error)
	// Unfit is told of every refusal with ErrUnfit. It may be nil.
	Unfit func(error)
}

// Store is the snapshot store of one group.
type Store struct {
	cfg Config

	changing sync.Mutex  // held while the log's beginning or everything is replaced
	wantsAll atomic.Bool // what is here did not fit a snapshot: none of it is offered

	mu      sync.Mutex
	latest  State
	sources map[*source]bool
	spools  map[string]*Spool
	stopped context.Context
	stop    context.CancelFunc
}

var _ raft.SnapshotStore = (*Store)(nil)

// NewStore makes the snapshot store of a group of which Load has told how far
// it has come. What is applied at start is a snapshot: it survived.
func NewStore(cfg Config, applied, snapshot State) *Store {
	s := &Store{cfg: cfg, latest: newest(applied, snapshot), sources: map[*source]bool{}, spools: map[string]*Spool{}}
	s.stopped, s.stop = context.WithCancel(context.Background())
	return s
}

func newest(applied, snapshot State) State {
	if snapshot.Index > applied.Index {
		return snapshot
	}
	return applied
}

func (s *Store) pass(at fault.Point) { s.cfg.Store.Pass(at, s.cfg.Group) }

// Latest is the snapshot that List would show at a start.
func (s *Store) Latest() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}

// List shows the live state as the only snapshot, once something is applied.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	l := s.Latest()
	if l.Index == 0 {
		applied, _, err := Load(s.cfg.Store, s.cfg.Group)
		if err != nil {
			return nil, err
		}
		l = applied
	}
	if l.Index == 0 {
		return nil, nil
	}
	return []*raft.SnapshotMeta{meta(id(l), l)}, nil
}

// meta describes a snapshot to the library. What it carries from node to node as
// the size is that of the name of a spool, which is what the receiver hands it.
func meta(id string, s State) *raft.SnapshotMeta {
	return &raft.SnapshotMeta{
		Version: 1, ID: id, Index: s.Index, Term: s.Term, Size: NameBytes,
		Configuration: s.Configuration.Clone(), ConfigurationIndex: s.ConfigurationIndex,
	}
}

func id(s State) string { return fmt.Sprintf("%d-%d", s.Term, s.Index) }

// Open opens a snapshot that was received, by its name, or the state as it is
// now, whatever else is asked for.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if !strings.HasPrefix(id, namePrefix) {
		return s.send()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.spools[id]
	if p == nil {
		return nil, nil, fmt.Errorf("open snapshot %s: %w", id, ErrForeign)
	}
	return meta(id, p.state), &claim{Reader: strings.NewReader(id), spool: p}, nil
}

// claim is what the library reads of a spool that it installs.
type claim struct {
	io.Reader
	spool *Spool
}

func (c *claim) Close() error { return c.spool.discard() }

// Create begins a snapshot. Point.Persist says how far the state machine is; or
// the name of a spool is written to it.
func (s *Store) Create(_ raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &sink{store: s, state: State{Index: index, Term: term, Configuration: c, ConfigurationIndex: configIndex}}, nil
}

// Take makes everything that was committed to the store before durable, and
// remembers that the log is not needed up to s.Index.
func (s *Store) Take(state State) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	if l := s.Latest(); state.Index < l.Index { // one was installed since it was begun
		return fmt.Errorf("snapshot of group %d at entry %d, but one exists at entry %d: %w", s.cfg.Group, state.Index, l.Index, ErrOutdated)
	}
	s.pass(fault.SnapshotBegun)
	b := s.cfg.Store.NewBatch()
	defer b.Close()
	PutSnapshot(b, s.cfg.Group, state)
	if err := b.Commit(true); err != nil {
		return fmt.Errorf("snapshot of group %d at %d: %w", s.cfg.Group, state.Index, err)
	}
	s.setLatest(state)
	s.pass(fault.SnapshotTaken)
	return nil
}

func (s *Store) setLatest(state State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = state
}

// Stop ends what is being sent and received, and lets nothing begin. What is
// being installed goes on.
func (s *Store) Stop() {
	s.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.sources {
		_ = c.r.CloseWithError(ErrStopped)
	}
}

// Close removes what was received and not installed. The group must have stopped.
func (s *Store) Close() error {
	s.Stop()
	s.mu.Lock()
	left := make([]*Spool, 0, len(s.spools))
	for _, p := range s.spools {
		left = append(left, p)
	}
	s.mu.Unlock()
	var err error
	for _, p := range left {
		err = errors.Join(err, p.discard())
	}
	return err
}

// sink is a snapshot being taken, or one being installed.
type sink struct {
	store *Store
	state State
	spool *Spool
}

func (k *sink) ID() string {
	if k.spool != nil {
		return k.spool.name
	}
	return id(k.state)
}

// Write takes the name of a spool, whole. The library's main loop calls it and
// does nothing else until the snapshot is installed, so that no entry can come
// between the look at the log and that.
func (k *sink) Write(name []byte) (int, error) {
	p, err := k.store.claim(string(name), k.state)
	if err != nil {
		return 0, err
	}
	k.spool = p
	return len(name), nil
}

// Cancel forgets what was written.
func (k *sink) Cancel() error {
	if k.spool != nil {
		return k.spool.discard()
	}
	return nil
}

// Close ends the writing.
func (k *sink) Close() error { return nil }

// Point is a moment of a state machine: what it had applied.
type Point struct{ Applied uint64 }

var _ raft.FSMSnapshot = Point{}

// Persist copies nothing: it syncs what is applied.
func (p Point) Persist(to raft.SnapshotSink) error {
	k, ok := to.(*sink)
	if !ok {
		return ErrForeign
	}
	k.state.Applied = p.Applied
	return k.store.Take(k.state)
}

// Release does nothing: a point holds nothing.
func (Point) Release() {}
