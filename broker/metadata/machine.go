package metadata

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Config is what a Machine needs. It influences answers only, never the state.
type Config struct {
	Account Account
	Logger  *slog.Logger // nil: none
	// Changed is told the streams that have an operation, after they were
	// published. It must not block. May be nil.
	Changed func(ids []stream.StreamID)
}

// Machine is the metadata of the cluster: raftlog.StateMachine of group 0.
type Machine struct {
	cfg Config

	// Owned by the goroutine that applies.
	sys      system
	topology *Topology
	freeze   freeze
	streams  map[stream.StreamID]*Stream
	names    map[string]stream.StreamID
	tombs    []tombstone // by name
	charged  int         // shards that count for the account's limit
	creating int
	onDemand int
	loads    []int // open and planned shards, by group
	batch    *storage.Batch
	changed  []stream.StreamID // since the last Published
	gone     []*Stream

	deleted        map[stream.StreamID]*Stream // kept or being purged; they are not in streams
	deletedChanged bool                        // since the last Published

	commitment  Commitment
	keys        map[string]*AccessKey
	changedKeys []string // since the last Published

	deliveries        map[string]*Delivery // by full name
	deliveriesChanged bool                 // since the last Published

	documents        map[string]*Document
	documentBytes    int
	accountBytes     map[string]int // of documents, by whose they are
	changedDocuments []string       // since the last Published

	view view
}

type tombstone struct {
	name string
	sec  int64
}

// view is what was published.
type view struct {
	index atomic.Uint64
	sys   atomic.Pointer[systemView]
	loads atomic.Pointer[[]int]

	freeze atomic.Pointer[freeze]
	open   atomic.Int64
	byName sync.Map // string -> *Stream
	byID   sync.Map // stream.StreamID -> *Stream

	deleted atomic.Pointer[[]*Stream]
	moving  sync.RWMutex // held while streams pass between byID and deleted

	commitment atomic.Pointer[Commitment]
	onDemand   atomic.Int64
	keys       sync.Map // string -> *AccessKey
	deliveries atomic.Pointer[Deliveries]
	documents  sync.Map // string -> *Document

	queuesChanged atomic.Pointer[chan struct{}]

	mu    sync.RWMutex
	names []string // sorted
}

// systemView is published in one step, because each part describes the other's groups: a reader that
// sees a group bootstrapped must also see its maker.
type systemView struct {
	system
	topology *Topology
}

// New makes a Machine; Restore fills it.
func New(cfg Config) *Machine {
	m := &Machine{cfg: cfg}
	m.reset()
	m.view.sys.Store(&systemView{topology: m.topology})
	m.view.loads.Store(&[]int{})
	m.view.deleted.Store(&[]*Stream{})
	m.view.freeze.Store(&freeze{})
	m.view.commitment.Store(&Commitment{})
	m.view.deliveries.Store(&Deliveries{superseded: make(chan struct{})})
	m.view.queuesChanged.Store(new(make(chan struct{})))
	return m
}

func (m *Machine) reset() {
	m.sys = system{nextStream: 1}
	m.topology = &Topology{superseded: make(chan struct{})}
	m.freeze = freeze{}
	m.streams = make(map[stream.StreamID]*Stream)
	m.names = make(map[string]stream.StreamID)
	m.deleted, m.deletedChanged = make(map[stream.StreamID]*Stream), true
	m.tombs = nil
	m.charged, m.creating, m.onDemand, m.loads = 0, 0, 0, nil
	m.commitment, m.keys = Commitment{}, make(map[string]*AccessKey)
	m.deliveries = make(map[string]*Delivery)
	m.documents, m.documentBytes, m.accountBytes = make(map[string]*Document), 0, make(map[string]int)
	m.changed, m.gone = nil, nil
}

// Restore implements raftlog.StateMachine.
func (m *Machine) Restore(r storage.Reader) error {
	m.reset()
	if err := m.restoreSystem(r); err != nil {
		return err
	}
	if err := m.restoreTopology(r); err != nil {
		return err
	}
	if err := m.restoreFreeze(r); err != nil {
		return err
	}
	if err := m.restoreStreams(r); err != nil {
		return err
	}
	if err := m.restoreShards(r); err != nil {
		return err
	}
	for _, restore := range []func(storage.Reader) error{
		m.restoreAuth, m.restoreUndoPeriod, m.restoreGroupKinds, m.restoreSettings, m.restoreConsumers, m.restoreCommitment, m.restoreKeys, m.restoreTombstones, m.restoreDeliveries, m.restoreDocuments,
	} {
		if err := restore(r); err != nil {
			return err
		}
	}
	return m.replaceView()
}

func (m *Machine) restoreStreams(r storage.Reader) error {
	lo, hi := key.MetaStreamBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		id, err := key.ParseMetaStream(k)
		if err != nil {
			return err
		}
		s, err := decodeStream(id, v)
		if err != nil {
			return err
		}
		if m.streams[id] = s; s.isSetAside() { // replaceView moves it when its other rows have been read
			return nil
		}
		if other, ok := m.names[s.Name]; ok {
			return fmt.Errorf("stream incarnations %d and %d are both named %q", other, id, s.Name)
		}
		m.names[s.Name] = id
		return nil
	})
}

func (m *Machine) restoreShards(r storage.Reader) error {
	lo, hi := key.MetaShardsBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		id, err := key.ParseMetaShard(k)
		if err != nil {
			return err
		}
		sh, err := decodeShard(id, v)
		if err != nil {
			return err
		}
		s, ok := m.streams[id.Stream]
		if !ok {
			return fmt.Errorf("shard %s belongs to no stream", id)
		}
		s.shards = append(s.shards, sh)
		return nil
	})
}

func (m *Machine) restoreTombstones(r storage.Reader) error {
	lo, hi := key.MetaNameBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		name, err := key.ParseMetaName(k)
		if err != nil {
			return err
		}
		sec, err := decodeTombstone(name, v)
		if err != nil {
			return err
		}
		m.tombs = append(m.tombs, tombstone{name, sec})
		return nil
	})
}

// replaceView checks what was restored and publishes all of it.
func (m *Machine) replaceView() error {
	m.view.byName.Range(func(_, v any) bool {
		// A stream that continues is replaced in one step, or a concurrent put would find it deleted.
		s := v.(*Stream)
		if now, ok := m.streams[s.ID]; !ok || now.Name != s.Name || now.isSetAside() {
			m.gone = append(m.gone, s)
		}
		return true
	})
	m.view.name(m.names)
	for _, id := range m.ids() {
		s := m.streams[id]
		s.remap()
		if s.isSetAside() {
			m.deleted[id] = s
			delete(m.streams, id)
			continue
		}
		if s.Status != Creating && s.Status != Deleting && !s.tiles() {
			return fmt.Errorf("the open shards of stream incarnation %d do not tile the hash space", id)
		}
		m.count(nil, s)
		m.changed = append(m.changed, id)
	}
	m.view.keys.Range(func(id, _ any) bool {
		m.changedKeys = append(m.changedKeys, id.(string))
		return true
	})
	for id := range m.keys {
		m.changedKeys = append(m.changedKeys, id)
	}
	m.view.documents.Range(func(name, _ any) bool {
		m.changedDocuments = append(m.changedDocuments, name.(string))
		return true
	})
	m.publish()
	return nil
}

func (m *Machine) ids() []stream.StreamID {
	ids := make([]stream.StreamID, 0, len(m.streams))
	for id := range m.streams {
		ids = append(ids, id)
	}
	sort.Slice(ids, func(i, j int) bool { return ids[i] < ids[j] })
	return ids
}

// ApplyBatch implements raftlog.StateMachine. The answers are nil, a *stream.Error
// or the answer that the command names.
func (m *Machine) ApplyBatch(b *storage.Batch, entries []raftlog.Committed) ([]any, error) {
	m.batch = b
	defer func() { m.batch = nil }()
	results := make([]any, len(entries))
	for i, e := range entries {
		c, ms, err := Decode(e.Command)
		if err != nil {
			return nil, fmt.Errorf("metadata entry %d: %w", e.Index, err)
		}
		m.sys.timeMs = max(m.sys.timeMs, ms)
		if refused := m.apply(c, &results[i]); refused != nil {
			results[i] = refused
		}
	}
	m.setSystem()
	return results, nil
}

// apply changes the state, or refuses and changes nothing.
func (m *Machine) apply(c Command, answer *any) *stream.Error {
	spec := specOf(c)
	if err := m.topology.requireVersion(minVersionOf(c)); err != nil {
		return err
	}
	if spec.blockedByBackup && m.freeze.holds(m.sys.timeMs) {
		return stream.Errorf(stream.CodeUnavailable, "stream changes are briefly blocked while a backup starts; retry shortly")
	}
	return spec.apply(m, c, answer)
}

// put replaces a stream (old is nil for a new one) and writes its row and the
// rows of the shards at these places.
func (m *Machine) put(old, s *Stream, places ...int) {
	m.count(old, s)
	m.streams[s.ID] = s
	m.changed = append(m.changed, s.ID)
	m.batch.Set(key.MetaStream(s.ID), s.encode())
	for _, i := range places {
		m.batch.Set(key.MetaShard(s.shards[i].ID), encodeShard(s.shards[i]))
	}
}

// count keeps the sums that limits and placement need. Either may be nil.
func (m *Machine) count(old, s *Stream) {
	add := func(s *Stream, sign int) {
		if s == nil {
			return
		}
		if !logstore.Managed(s.Name) {
			m.charged += sign * s.charged()
		}
		if s.Status == Creating && !s.Restoring() && !logstore.Managed(s.Name) {
			m.creating += sign
		}
		if s.settings.Mode == OnDemand && !stream.BehindDelivery(s.Name) {
			m.onDemand += sign
		}
		for _, sh := range s.shards {
			if sh.Phase == Closed {
				continue
			}
			for int(sh.Group) >= len(m.loads) {
				m.loads = append(m.loads, 0)
			}
			m.loads[sh.Group] += sign
		}
	}
	add(old, -1)
	add(s, 1)
}

// Published implements raftlog.StateMachine.
func (m *Machine) Published(index uint64) {
	m.publish()
	m.view.index.Store(index)
}

func (m *Machine) publish() {
	frozen := m.freeze
	m.view.freeze.Store(&frozen)
	if old := m.view.sys.Swap(&systemView{m.sys, m.topology}).topology; old != m.topology {
		close(old.superseded)
	}
	loads := append([]int(nil), m.loads...)
	m.view.loads.Store(&loads)
	m.view.open.Store(int64(m.charged))
	m.view.onDemand.Store(int64(m.onDemand))
	commitment := m.commitment
	m.view.commitment.Store(&commitment)
	m.publishKeys()
	m.publishDocuments() // first: a reader that sees a delivery stream must also see that it is paused
	m.publishDeliveries()
	m.view.moving.Lock()
	m.publishDeleted()
	for _, s := range m.gone {
		m.view.remove(s)
	}
	var pending []stream.StreamID
	for _, id := range m.changed {
		s, ok := m.streams[id]
		if !ok {
			continue // made or changed, and removed, in one batch
		}
		m.view.set(s)
		if s.Op != nil {
			pending = append(pending, id)
		}
	}
	m.view.moving.Unlock()
	m.changed, m.gone = m.changed[:0], nil
	if len(pending) > 0 && m.cfg.Changed != nil {
		m.cfg.Changed(pending)
	}
}

// name adds many names at once; set would move them all for each.
func (v *view) name(names map[string]stream.StreamID) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for name := range names { // sorted below
		v.names = append(v.names, name)
	}
	slices.Sort(v.names)
	v.names = slices.Compact(v.names)
}

func (v *view) set(s *Stream) {
	prev, replaced := v.byID.Swap(s.ID, s)
	if replaced && prev == any(s) {
		return // listed twice
	}
	v.byName.Store(s.Name, s)
	if replaced {
		close(prev.(*Stream).superseded)
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	i := sort.SearchStrings(v.names, s.Name)
	if i < len(v.names) && v.names[i] == s.Name {
		return
	}
	v.names = append(v.names, "")
	copy(v.names[i+1:], v.names[i:])
	v.names[i] = s.Name
}

func (v *view) remove(s *Stream) {
	prev, ok := v.byID.LoadAndDelete(s.ID)
	if !ok {
		return
	}
	v.byName.CompareAndDelete(s.Name, prev)
	v.mu.Lock()
	i := sort.SearchStrings(v.names, s.Name)
	if i < len(v.names) && v.names[i] == s.Name {
		v.names = append(v.names[:i], v.names[i+1:]...)
	}
	v.mu.Unlock()
	close(prev.(*Stream).superseded)
}

// readRow passes the value of a single row to use. A missing row is not an error.
func readRow(r storage.Reader, k []byte, name string, use func(v []byte) error) error {
	v, closer, err := r.Get(k)
	if errors.Is(err, storage.ErrNotFound) {
		return nil
	}
	if err == nil {
		err = errors.Join(use(v), closer.Close())
	}
	if err != nil {
		return fmt.Errorf("read metadata %s row: %w", name, err)
	}
	return nil
}

func scan(r storage.Reader, lo, hi []byte, each func(k, v []byte) error) (err error) {
	it, err := r.NewIter(lo, hi)
	if err != nil {
		return fmt.Errorf("read metadata: %w", err)
	}
	defer func() {
		if cerr := it.Close(); err == nil && cerr != nil {
			err = fmt.Errorf("read metadata: %w", cerr)
		}
	}()
	for ok := it.First(); ok; ok = it.Next() {
		if err := each(it.Key(), it.Value()); err != nil {
			return err
		}
	}
	if err := it.Error(); err != nil {
		return fmt.Errorf("read metadata: %w", err)
	}
	return nil
}
