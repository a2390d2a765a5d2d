package damage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

// layout is a way in which a release stores records.
type layout struct {
	name    string
	version uint32
	packing coalesce.Packing
}

var (
	rows    = layout{"rows of version 3", metadata.VersionDense, coalesce.Packing{Many: 1 << 20, Enough: 1 << 20}}
	packs   = layout{"packs of version 3", metadata.VersionDense, coalesce.Packing{Many: 1, Enough: 1}}
	journal = layout{name: "journal of version 5", version: metadata.VersionJournal}
	current = layout{name: "current", version: metadata.ProgramVersion}
)

type cluster struct {
	t      *testing.T
	layout layout
	size   int
	change func(*node.Config)
	join   []string
	nodes  []*member
	log    logTail
	records
}

// member is a disk, and the process that runs on it.
type member struct {
	c          *cluster
	name, id   string
	peer, grpc string
	dir        string // absolute on the real disk
	disk       *storage.MemFS
	bad        faultfs.BadSectors
	links      sync.Mutex
	process    atomic.Pointer[node.Node]
	plug       *plug
	held       atomic.Pointer[chan struct{}] // see holdCompactions
	loss       crashLoss
}

// simulate runs test on a new cluster that has the stream "s" with three shards in one group.
func simulate(t *testing.T, size int, l layout, change func(*node.Config), test func(c *cluster)) {
	t.Helper()
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := &cluster{t: t, layout: l, size: size, change: change}
		t.Cleanup(func() {
			if t.Failed() {
				t.Log(c.log.String())
			}
			each(c.nodes, (*member).stop)
		})
		for range size {
			c.join = append(c.join, c.add().peer)
		}
		c.start(c.nodes...)
		c.check(c.nodes[0].broker().CreateStream(t.Context(), broker.StreamSpec{Name: "s", Shards: 3}))
		c.awaitVoters()
		test(c)
	})
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) eventually(what string, check func() error) {
	c.t.Helper()
	testenv.Within(c.t, 3*time.Minute, what, check)
}

func (c *cluster) add() *member {
	m := &member{c: c, name: fmt.Sprint(len(c.nodes)), peer: testnet.Addr(c.t), grpc: testnet.Addr(c.t), dir: "data", disk: storage.NewCrashableMem()}
	c.nodes = append(c.nodes, m)
	return m
}

func each(members []*member, f func(*member)) {
	var all sync.WaitGroup
	for _, m := range members {
		all.Go(func() { f(m) })
	}
	all.Wait()
}

// start returns when the members are ready.
func (c *cluster) start(members ...*member) {
	c.t.Helper()
	each(members, func(m *member) {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
		defer cancel()
		err := m.launch(ctx)
		if err == nil {
			err = m.process.Load().Ready(ctx)
		}
		if err != nil {
			c.t.Errorf("start node %s: %v", m.name, err)
		}
	})
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// awaitVoters waits until every group has all of its voters. A new group cannot lose a replica before that.
func (c *cluster) awaitVoters() {
	c.t.Helper()
	c.eventually("every group has its voters", func() error {
		time.Sleep(time.Second)
		status, err := c.nodes[0].broker().ClusterStatus(c.t.Context())
		for _, g := range status.Groups {
			if len(g.Members) != c.size || slices.ContainsFunc(g.Members, func(m raftlog.Member) bool { return !m.Voter }) {
				return fmt.Errorf("group %d has %v", g.ID, g.Members)
			}
		}
		if len(status.Groups) <= c.size {
			return errors.New("the cluster has not added its groups yet")
		}
		return err
	})
}

// restart stops all nodes, which empties their caches, calls meanwhile if it is not nil, and starts them.
func (c *cluster) restart(meanwhile func()) {
	c.t.Helper()
	time.Sleep(2 * time.Second) // followers apply the last entries
	each(c.nodes, (*member).stop)
	if meanwhile != nil {
		meanwhile()
	}
	c.start(c.nodes...)
}

// upgrade finalizes the newest format version.
func (c *cluster) upgrade() {
	c.t.Helper()
	c.layout.version = metadata.ProgramVersion
	c.restart(nil)
	c.operate(c.nodes[0], broker.Change{Op: broker.ChangeFinalize})
}

func (c *cluster) operate(via *member, change broker.Change) {
	c.t.Helper()
	c.eventually(change.Op, func() error { return via.broker().Change(c.t.Context(), change) })
}

// replace gives the replicas of a node that is down to a new node.
func (c *cluster) replace(lost *member) {
	c.t.Helper()
	spare := c.add()
	c.nodes = slices.DeleteFunc(c.nodes, func(m *member) bool { return m == lost })
	c.join = []string{c.nodes[0].peer, c.nodes[1].peer}
	spare.name = lost.name + "'"
	c.start(spare)
	c.operate(c.nodes[0], broker.Change{Op: broker.ChangeReplace, Node: lost.id})
	c.operate(c.nodes[0], broker.Change{Op: broker.ChangeRemove, Node: lost.id})
}

// leader returns the leader of the group of shards.
func (c *cluster) leader() (leader *member) {
	c.t.Helper()
	c.eventually("a leader", func() error {
		for _, leader = range c.nodes {
			if leader.process.Load() != nil && leader.group(1).State == "leader" {
				return nil
			}
		}
		return errors.New("there is none")
	})
	return leader
}

func (c *cluster) others(m *member) []*member {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(other *member) bool { return other == m })
}

func (m *member) broker() *broker.Broker { return m.process.Load().Broker() }

func (m *member) store() *storage.Store { return m.broker().Cluster().Store() }

func (m *member) group(id uint32) raftlog.GroupStatus {
	if g := m.broker().Cluster().Raft(id); g != nil {
		return g.Status()
	}
	return raftlog.GroupStatus{}
}

func (m *member) launch(ctx context.Context) error {
	c, p := m.c, &plug{}
	peer, peerErr := testnet.ListenAt(c.t, m.peer)
	grpc, grpcErr := testnet.ListenAt(c.t, m.grpc)
	if err := errors.Join(peerErr, grpcErr); err != nil {
		return err
	}
	dial := testnet.Dialer(c.t)
	cfg := node.Config{
		DataDir: m.dir, FS: faultfs.HookReads(m.bad.Wrap(faultfs.LinkUnder(m.disk, &m.links)), m.compactionHook), Join: c.join, Expect: c.size, GRPC: grpc, Peer: pluggedListener{peer, p},
		Dial:       func(ctx context.Context, addr string) (net.Conn, error) { return p.add(dial(ctx, addr)) },
		Logger:     slog.New(slog.NewTextHandler(&c.log, nil)).With("at", m.name),
		Truncation: raftlog.Truncation{Trailing: 32, Threshold: 32, Interval: 5 * time.Second},
		Broker: broker.Config{
			DataGroups: 1, Replication: c.size, Supports: c.layout.version, Packing: c.layout.packing, TailCacheBytes: 1,
			Advertised: broker.Addresses{Peer: m.peer, GRPC: m.grpc},
		}.WithClock(nil, testnet.Elapsed(c.t)),
	}
	if c.change != nil {
		c.change(&cfg)
	}
	p.closers = append(p.closers, peer)
	started, err := node.Start(ctx, cfg)
	if err == nil {
		m.id, m.dir, m.plug = started.ID(), cfg.DataDir, p
		m.process.Store(started)
	}
	return err
}

func (m *member) stop() {
	if p := m.process.Swap(nil); p != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := p.Close(ctx); err != nil && !errors.Is(err, storage.ErrCorrupt) {
			m.c.t.Errorf("stop node %s: %v", m.name, err)
		}
	}
}

// kill silences the node, and keeps on its disk what was synced and a percentage of the rest.
func (m *member) kill(rng *rand.Rand, keptPercent int) {
	p := m.process.Swap(nil)
	m.plug.pull()
	m.links.Lock()
	before := m.disk
	m.disk = m.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: keptPercent, RNG: rng})
	m.links.Unlock()
	m.loss = crashLoss{staleGroups: m.staleWatermarks(before)}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = p.Close(ctx) // it has no network, and writes to a disk that is gone
}

// plug holds a process's connections to its peers.
type plug struct {
	mu      sync.Mutex
	closers []interface{ Close() error }
	pulled  bool
}

func (p *plug) add(conn net.Conn, err error) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if p.closers = append(p.closers, conn); p.pulled {
		_ = conn.Close()
	}
	return conn, nil
}

func (p *plug) pull() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pulled = true
	for _, c := range p.closers {
		_ = c.Close()
	}
}

type pluggedListener struct {
	net.Listener
	plug *plug
}

func (l pluggedListener) Accept() (net.Conn, error) { return l.plug.add(l.Listener.Accept()) }

type logTail struct {
	mu    sync.Mutex
	lines []string
}

func (l *logTail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)-2000):], string(line))
	return len(line), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "")
}
