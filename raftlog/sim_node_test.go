package raftlog_test

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
)

// simNode is a node with its disk; simLife is a process that runs on it.
type simNode struct {
	w    *world
	id   string
	disk *storage.MemFS
	life *simLife // the present one, nil while the node is down
}

type simLife struct {
	node   *simNode
	net    *simnet.Node
	store  *storage.Store
	host   *raftlog.Host
	groups map[raftlog.GroupID]*simGroup
	ops    atomic.Int64 // of the disk, until something happens amid one
	amid   atomic.Pointer[func()]
	dead   bool // nothing that it says or does counts; register.mu guards it

	ctx  context.Context
	stop context.CancelFunc
	load sync.WaitGroup
}

// simGroup is a group, which may be closed and opened again.
type simGroup struct {
	mu      sync.Mutex
	group   *raftlog.Group
	machine *simMachine
}

func (g *simGroup) get() *raftlog.Group {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.group
}

func (g *simGroup) state() *simMachine {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.machine
}

// start begins a life.
func (n *simNode) start() error {
	v := &simLife{node: n, net: n.w.net.Node(n.id), groups: map[raftlog.GroupID]*simGroup{}}
	v.ctx, v.stop = context.WithCancel(context.Background())
	n.life = v
	fs := faultfs.Hook(n.w.disk(n.disk), func(string) error { v.operate(); return nil })
	var err error
	v.store, err = storage.Open(storage.Config{Dir: "data", FS: fs, MemtableBytes: 256 << 10, BlockCacheBytes: 1 << 20, OnFatal: v.broken, Fault: v.reached})
	if err != nil {
		return err
	}
	v.host, err = raftlog.NewHost(raftlog.Config{
		NodeID: n.id, Store: v.store, FS: fs, Transport: v.net, OnFatal: v.broken,
		OnQuarantine: func(_ raftlog.GroupID, reason error) { v.broken(reason) },
		Truncation:   n.w.truncation,
	})
	if err != nil {
		return err
	}
	v.net.Spool = v.host.Spool
	for _, id := range simGroups {
		if n.id == simNodes[0] && n.w.fresh {
			if err := v.host.Bootstrap(id); err != nil {
				return err
			}
		}
		g := &simGroup{}
		v.groups[id] = g
		if err := v.open(id, g); err != nil {
			return err
		}
		v.load.Go(func() { v.propose(id, g) })
	}
	if n.w.fresh && n.id != simNodes[0] {
		return nil // this life uses Pebble's log, and the next switches with its groups running
	}
	return v.store.RaiseFormat(journalVersion)
}

func (v *simLife) open(id raftlog.GroupID, g *simGroup) error {
	m := &simMachine{v: v, id: id}
	group, err := v.host.Open(id, m)
	if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.group, g.machine = group, m
	return nil
}

// checkNoRollback fails the run if a replica believes in a rollback. No fault of the simulation is one.
func (v *simLife) checkNoRollback(g *raftlog.Group) {
	if r := g.Rollback(); r.Reason != "" {
		v.broken(errors.New("false alarm of a rollback: " + r.Reason))
	}
}

// broken is told of what must not happen to a node that lives.
func (v *simLife) broken(reason error) {
	r := v.node.w.register
	r.mu.Lock()
	defer r.mu.Unlock()
	if !v.dead && !errors.Is(reason, errDead) {
		r.fail("%s is broken: %w", v.node.id, reason)
	}
}

// operate is called before each operation of the disk.
func (v *simLife) operate() {
	if v.ops.Add(-1) == 0 {
		if f := v.amid.Load(); f != nil {
			(*f)()
		}
	}
}

// reached is told of points between steps: cuts may fall there, too.
func (v *simLife) reached(at fault.Point, _ uint32) {
	if at == fault.InstallRestored {
		v.node.w.register.installs.Add(1)
	}
	v.operate()
}

// end closes what is left of a life, whose disk does not count any more or was
// copied when it ended.
func (v *simLife) end() {
	v.stop()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if v.host != nil {
		_ = v.host.Close(ctx) // in a hurry
		v.load.Wait()
		_ = v.host.Close(context.Background())
	}
	if v.store != nil {
		_ = v.store.Close()
	}
}

// simMachine is a state machine that counts positions and keeps a hash of all
// entries. Like a leader of shards it gives each row the next position.
type simMachine struct {
	v  *simLife
	id raftlog.GroupID

	mu          sync.Mutex
	index       uint64
	next, hash  uint64
	published   uint64
	nextVisible uint64
}

func (m *simMachine) key() []byte { return key.GroupState(m.id, "simulated") }

func (m *simMachine) Restore(r storage.Reader) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.index, m.next, m.hash = 0, 1, 0
	v, closer, err := r.Get(m.key())
	if err != nil && !errors.Is(err, storage.ErrNotFound) {
		return err
	}
	if err == nil {
		m.index, m.next, m.hash = binary.BigEndian.Uint64(v), binary.BigEndian.Uint64(v[8:]), binary.BigEndian.Uint64(v[16:])
		_ = closer.Close()
	}
	m.published, m.nextVisible = m.index, m.next
	m.v.node.w.register.restored(m.v, m.id, m.index, m.hash)
	return nil
}

var errReused = errors.New("a position is used again")

func (m *simMachine) ApplyBatch(b *storage.Batch, entries []raftlog.Committed) ([]any, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	answers := make([]any, len(entries))
	for i, c := range entries {
		e := parseCommand(c)
		answers[i] = uint64(0)
		if !e.void {
			if e.first < m.next {
				return nil, errReused
			}
			m.next = e.first + uint64(e.rows)
			answers[i] = c.Index
		}
		m.index, m.hash = c.Index, chain(m.hash, c.Command)
		if err := m.v.node.w.register.apply(m.v, m.id, c.Index, e, m.hash); err != nil {
			return nil, err
		}
	}
	b.Set(m.key(), binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, m.index), m.next), m.hash))
	return answers, nil
}

// Spans are the state and the rows.
func (m *simMachine) Spans() []storage.Span {
	var spans [2]storage.Span
	spans[0].Lo, spans[0].Hi = key.GroupStateBounds(m.id)
	spans[1].Lo, spans[1].Hi = key.AllBlockBounds(m.id)
	return spans[:]
}

// Export leaves out the rows of positions that r has not reached.
func (m *simMachine) Export(r storage.Reader, each func(k, v []byte) error) error {
	v, closer, err := r.Get(m.key())
	if err != nil {
		return err
	}
	next := binary.BigEndian.Uint64(v[8:])
	if err := errors.Join(each(m.key(), v), closer.Close()); err != nil {
		return err
	}
	lo, hi := key.AllBlockBounds(m.id)
	it, err := r.NewIter(lo, hi)
	if err != nil {
		return err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		b, malformed := key.ParseBlock(it.Key())
		if malformed != nil {
			err = malformed
		} else if uint64(b.Shard.Index) < next {
			err = each(it.Key(), it.Value())
		}
	}
	return errors.Join(err, it.Error(), it.Close())
}

func (m *simMachine) Published(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.published, m.nextVisible = index, m.next
}

// seen is what readers see.
func (m *simMachine) seen() (index, next uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.published, m.nextVisible
}

func simKey(id raftlog.GroupID, position uint64) []byte {
	k := key.BlockKey{Group: id, Segment: position/100 + 1, First: 1}
	k.Shard.Index = uint32(position)
	return k.Append(nil)
}

func (e simEntry) encode(id raftlog.GroupID, term uint64) raftlog.Entry {
	c := binary.BigEndian.AppendUint64(nil, e.number)
	c = binary.BigEndian.AppendUint64(c, e.first)
	c = binary.BigEndian.AppendUint64(c, uint64(e.rows))
	c = binary.BigEndian.AppendUint64(c, uint64(e.size))
	out := raftlog.Entry{Term: term, Command: c}
	for i := range e.rows {
		out.Rows = append(out.Rows, raftlog.Row{Key: simKey(id, e.first+uint64(i)), Value: rowValue(e.number, i, e.size)})
	}
	return out
}

func parseCommand(c raftlog.Committed) simEntry {
	u := func(i int) uint64 { return binary.BigEndian.Uint64(c.Command[8*i:]) }
	return simEntry{number: u(0), term: c.Term, first: u(1), rows: int(u(2)), size: int(u(3)), void: len(c.Rows) == 0}
}

// propose puts entries into a group whenever this node leads it.
func (v *simLife) propose(id raftlog.GroupID, g *simGroup) {
	rng := v.node.w.rand()
	for v.ctx.Err() == nil {
		group, m := g.get(), g.state()
		v.checkNoRollback(group)
		_, before := group.Leadership()
		if err := group.Ready(v.ctx); err != nil {
			v.pause(100 * time.Millisecond)
			continue
		}
		if leads, term := group.Leadership(); leads && term == before {
			v.lead(rng, id, group, m, term)
		} else {
			v.pause(10 * time.Millisecond)
		}
	}
}

func (v *simLife) pause(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-v.ctx.Done():
	}
}

// lead proposes entries until one fails.
func (v *simLife) lead(rng *rand.Rand, id raftlog.GroupID, g *raftlog.Group, m *simMachine, term uint64) {
	r := v.node.w.register
	var failed atomic.Bool
	var flying sync.WaitGroup
	defer flying.Wait()
	_, next := m.seen()
	for v.ctx.Err() == nil && !failed.Load() {
		for range 1 + rng.IntN(4) {
			e := simEntry{number: r.propose(id), first: next, rows: 1 + rng.IntN(3), size: rng.IntN(300)}
			if rng.IntN(300) == 0 {
				e.size = 200 << 10
			}
			next += uint64(e.rows)
			p := g.Propose(e.encode(id, term))
			flying.Go(func() {
				answer, err := p.Wait(context.Background())
				r.told(v, id, e.number, answer, err)
				if err != nil || answer == uint64(0) {
					failed.Store(true)
				}
			})
		}
		if rng.IntN(4) == 0 {
			acked := r.acked(id)
			if err := g.VerifyLeader(v.ctx); err == nil {
				index, _ := m.seen()
				r.read(v, id, acked, index)
			}
		}
		v.pause(time.Duration(rng.IntN(int(150 * time.Millisecond))))
	}
}
