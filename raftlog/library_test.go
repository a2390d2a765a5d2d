package raftlog

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/simnet"
)

// The tests of library_*_test.go are schedules in which the library does harm
// unless one of our rules holds. Each runs with the rule and without it: without
// it the harm must show, or the schedule proves nothing.

// rule tells whether a test keeps the rule that it is about.
type rule bool

const (
	kept    rule = true
	removed rule = false
)

// member is the library on a log and a state in memory, as one of three.
type member struct {
	id    string
	raft  *raft.Raft
	log   *memoryLog
	state *memoryState
	net   *simnet.Node
	edit  func(*raft.Config) // may be nil

	running atomic.Pointer[raft.Raft] // raft, for those who may ask before it has started
}

// trio makes three members that know each other. wire gives each its transport.
func trio(t *testing.T, n *simnet.Net, wire func(m *member, tr raft.Transport) raft.Transport) map[string]*member {
	t.Helper()
	n.SetWeather(simnet.Weather{MinDelay: time.Millisecond, MaxDelay: time.Millisecond})
	members := map[string]*member{}
	var servers []raft.Server
	for _, id := range []string{"a", "b", "c"} {
		m := &member{id: id, log: &memoryLog{InmemStore: raft.NewInmemStore()}, state: &memoryState{}, net: n.Node(id)}
		members[id] = m
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	for _, m := range members {
		tr, err := m.net.Group(1)
		if err != nil {
			t.Fatal(err)
		}
		m.start(t, raft.Configuration{Servers: servers}, wire(m, tr))
	}
	return members
}

func (m *member) start(t *testing.T, c raft.Configuration, tr raft.Transport) {
	t.Helper()
	h := &Host{cfg: Config{NodeID: m.id, Truncation: Truncation{Interval: time.Hour}.withDefaults(true), Logger: slog.New(slog.DiscardHandler)}}
	g := newGroup(h, 1)
	g.follower.stop()
	cfg, snaps := g.raftConfig(), raft.NewInmemSnapshotStore()
	if m.edit != nil {
		m.edit(cfg)
	}
	if err := raft.BootstrapCluster(cfg, m.log, m.log, snaps, tr, c); err != nil {
		t.Fatal(err)
	}
	var err error
	if m.raft, err = raft.NewRaft(cfg, m.state, m.log, m.log, snaps, tr); err != nil {
		t.Fatal(err)
	}
	m.running.Store(m.raft)
}

func (m *member) committed() uint64 {
	if r := m.running.Load(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// stop ends all members.
func stop(t *testing.T, members map[string]*member) {
	t.Helper()
	for _, m := range members {
		if err := m.raft.Shutdown().Error(); err != nil {
			t.Error(err)
		}
	}
}

// leader waits for the one that leads.
func leader(t *testing.T, members map[string]*member) *member {
	t.Helper()
	for range 100 {
		time.Sleep(300 * time.Millisecond)
		var leads []*member
		for _, m := range members {
			if m.raft.State() == raft.Leader {
				leads = append(leads, m)
			}
		}
		if len(leads) == 1 {
			return leads[0]
		}
	}
	t.Fatal("there is no leader")
	return nil
}

// lead makes a member the leader.
func lead(t *testing.T, members map[string]*member, id string) *member {
	t.Helper()
	for range 20 {
		l := leader(t, members)
		if l.id == id {
			return l
		}
		_ = l.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)).Error()
	}
	t.Fatalf("%s does not become the leader", id)
	return nil
}

func (m *member) apply(t *testing.T, command string) {
	t.Helper()
	if err := m.raft.Apply([]byte(command), 0).Error(); err != nil {
		t.Fatalf("%s: %v", m.id, err)
	}
}

// memoryLog is a log whose writes can be hung or made to fail.
type memoryLog struct {
	*raft.InmemStore

	mu    sync.Mutex
	hang  chan struct{} // writes wait until it is closed; nil: they do not
	fail  error
	begun time.Time // of the write under way

	stored func([]*raft.Log) // is told of what was written; may be nil
}

func (l *memoryLog) set(hang chan struct{}, fail error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hang, l.fail = hang, fail
}

func (l *memoryLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

func (l *memoryLog) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	hang, fail := l.hang, l.fail
	l.begun = time.Now()
	l.mu.Unlock()
	if hang != nil {
		<-hang
	}
	defer l.written()
	if fail != nil {
		return fail
	}
	if l.stored != nil {
		l.stored(logs)
	}
	return l.InmemStore.StoreLogs(logs)
}

func (l *memoryLog) written() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.begun = time.Time{}
}

// stuck is what guard asks.
func (l *memoryLog) stuck() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begun.IsZero() {
		return 0
	}
	return time.Since(l.begun)
}

// memoryState is the list of commands that were applied.
type memoryState struct {
	mu       sync.Mutex
	hang     chan struct{} // applying waits until it is closed
	commands []string
	index    uint64
}

func (s *memoryState) last() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index
}

func (s *memoryState) set(hang chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hang = hang
}

func (s *memoryState) Apply(l *raft.Log) any {
	s.mu.Lock()
	hang := s.hang
	s.mu.Unlock()
	if hang != nil {
		<-hang
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands = append(s.commands, fmt.Sprintf("%d: %.20s", l.Index, l.Data))
	s.index = l.Index
	return nil
}

func (s *memoryState) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprint(s.commands)
}

// Snapshot has no content: what was applied before is of no interest then.
func (s *memoryState) Snapshot() (raft.FSMSnapshot, error) { return emptySnapshot{}, nil }

func (s *memoryState) Restore(r io.ReadCloser) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands = append(s.commands, "restored")
	return r.Close()
}

type emptySnapshot struct{}

func (emptySnapshot) Persist(to raft.SnapshotSink) error {
	if _, err := io.Copy(to, bytes.NewReader([]byte("x"))); err != nil {
		return err
	}
	return to.Close()
}

func (emptySnapshot) Release() {}

func network(t *testing.T) *simnet.Net {
	n := simnet.New(rand.New(rand.NewPCG(1, 1)))
	t.Cleanup(n.Close)
	return n
}

// guarding is guard for a member.
func guarding(t *testing.T, m *member, tr raft.Transport) raft.Transport {
	t.Helper()
	g, err := guard(tr, m.log.stuck, func() bool { return false }, logstore.Place{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return g
}
