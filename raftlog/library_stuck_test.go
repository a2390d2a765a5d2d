package raftlog

import (
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/simnet"
)

// TestLeaderWithAHangingDisk is issue 503 of the library. What sends heartbeats
// goes on while the log hangs: the leader can do nothing and keeps its followers.
func TestLeaderWithAHangingDisk(t *testing.T) {
	replaced := func(t *testing.T, r rule) (another bool) {
		synctest.Test(t, func(t *testing.T) {
			members := trio(t, network(t), func(m *member, tr raft.Transport) raft.Transport {
				g, err := guard(tr, func() time.Duration {
					if r == kept {
						return m.log.stuck()
					}
					return 0
				}, func() bool { return false }, logstore.Place{}, nil)
				if err != nil {
					t.Fatal(err)
				}
				return g
			})
			defer stop(t, members)
			l := leader(t, members)
			hang := make(chan struct{})
			l.log.set(hang, nil)
			l.raft.Apply([]byte("x"), 0)
			time.Sleep(10 * time.Second)
			for _, m := range members {
				another = another || m != l && m.raft.State() == raft.Leader
			}
			l.log.set(nil, nil)
			close(hang)
			time.Sleep(10 * time.Second)
			leader(t, members).apply(t, "y")
		})
		return another
	}
	if !replaced(t, kept) {
		t.Error("nobody else leads after 10 s")
	}
	if replaced(t, removed) {
		t.Error("without the rule another leads, too: the schedule proves nothing")
	}
}

// TestFollowersWithAHangingState has both followers stop applying while large
// entries come. The library queues a fixed number of batches, however large, and
// then answers nothing any more, not even heartbeats: the leader is unseated,
// though every log is fine.
func TestFollowersWithAHangingState(t *testing.T) {
	unseated := func(t *testing.T, r rule) (lost bool) {
		synctest.Test(t, func(t *testing.T) {
			members := trio(t, network(t), func(m *member, tr raft.Transport) raft.Transport {
				b := &backlog{applied: m.state.last, committed: m.committed}
				m.log.stored = b.count
				full := b.full
				if r == removed {
					full = func() bool { return false }
				}
				g, err := guard(tr, m.log.stuck, full, logstore.Place{}, nil)
				if err != nil {
					t.Fatal(err)
				}
				return g
			})
			defer stop(t, members)
			l := leader(t, members)
			hang := make(chan struct{})
			for _, m := range members {
				if m != l {
					m.state.set(hang)
				}
			}
			term := l.raft.CurrentTerm()
			for range 200 {
				l.raft.Apply(make([]byte, maxUnapplied/50), 0)
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(10 * time.Second)
			lost = l.raft.State() != raft.Leader || l.raft.CurrentTerm() != term
			for _, m := range members {
				m.state.set(nil)
			}
			close(hang)
			time.Sleep(10 * time.Second)
			leader(t, members).apply(t, "y")
			time.Sleep(10 * time.Second)
			for _, m := range members {
				if got, want := m.state.last(), l.state.last(); got != want {
					t.Errorf("%s has applied %d, the leader %d", m.id, got, want)
				}
			}
		})
		return lost
	}
	if unseated(t, kept) {
		t.Error("the leader was unseated")
	}
	if !unseated(t, removed) {
		t.Error("without the rule the leader stays, too: the schedule proves nothing")
	}
}

// TestMessagesStayBelowTheirBound lets a follower miss large entries. The library
// counts entries, not bytes, and would send 64 of them at once.
func TestMessagesStayBelowTheirBound(t *testing.T) {
	largest := func(t *testing.T, r rule) (most int) {
		synctest.Test(t, func(t *testing.T) {
			n := network(t)
			var mu sync.Mutex
			members := trio(t, n, func(m *member, tr raft.Transport) raft.Transport {
				s := sized{Transport: tr, WithPreVote: tr.(raft.WithPreVote), WithClose: tr.(raft.WithClose), sent: func(bytes int) {
					mu.Lock()
					defer mu.Unlock()
					most = max(most, bytes)
				}}
				if r == removed {
					return s
				}
				return guarding(t, m, s)
			})
			defer stop(t, members)
			l := lead(t, members, "a")
			n.Isolate("c", simnet.Refused)
			for range 60 {
				if err := l.raft.Apply(make([]byte, maxAppendBytes/3), 0).Error(); err != nil {
					t.Fatal(err)
				}
			}
			n.Heal()
			time.Sleep(20 * time.Second)
			if got := members["c"].state.String(); got != l.state.String() {
				t.Errorf("the follower has not caught up: %s", got)
			}
		})
		return most
	}
	if n := largest(t, kept); n > maxAppendBytes {
		t.Errorf("a message of %d bytes", n)
	}
	if n := largest(t, removed); n < 10*maxAppendBytes {
		t.Errorf("without the rule the largest message has %d bytes: the schedule proves nothing", n)
	}
}

// sized is a transport that tells how large its messages are.
type sized struct {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
	sent func(bytes int)
}

func (s sized) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	n := 0
	for _, e := range args.Entries {
		n += len(e.Data)
	}
	s.sent(n)
	return s.Transport.AppendEntries(id, to, args, resp)
}

// TestFollowerIsNotForgotten is issue 612 of the library. When a follower refuses
// an entry, say because its disk has failed for a moment, the goroutine that
// sends through the library's pipeline may wait for ever for one that has ended.
// The follower gets heartbeats and never an entry again.
func TestFollowerIsNotForgotten(t *testing.T) {
	testenv.IntegrationOnly(t)
	caughtUp := func(t *testing.T, r rule, rounds int) (caught bool) {
		synctest.Test(t, func(t *testing.T) {
			pipes := &pipes{open: map[raft.ServerAddress]*pipe{}}
			defer pipes.close()
			members := trio(t, network(t), func(m *member, _ raft.Transport) raft.Transport {
				tr := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
					Stream: pipes.listen(raft.ServerAddress(m.id)), MaxPool: 3, Timeout: 5 * time.Second, Logger: hclog.NewNullLogger(),
				})
				if r == removed {
					return pipelined{tr, pipes}
				}
				return guarding(t, m, tr)
			})
			defer stop(t, members)
			defer pipes.release()
			l := leader(t, members)
			var f *member
			for _, m := range members {
				if m != l {
					f = m
				}
			}
			for round := range rounds {
				var all sync.WaitGroup
				for range 20 {
					all.Go(func() {
						for range 20 {
							_ = l.raft.Apply([]byte("x"), 0).Error()
						}
					})
				}
				f.log.set(nil, errors.New("a disk that fails"))
				time.Sleep(5 * time.Millisecond)
				f.log.set(nil, nil)
				all.Wait()
				time.Sleep(20 * time.Second)
				if f.raft.LastIndex() != l.raft.LastIndex() {
					t.Logf("after %d rounds the follower ends at %d, the leader at %d", round+1, f.raft.LastIndex(), l.raft.LastIndex())
					return
				}
			}
			caught = true
		})
		return caught
	}
	if !caughtUp(t, kept, 40) {
		t.Error("the follower gets no entries any more")
	}
	// About one round in six meets the library's fault, so 40 rounds miss it once in a few thousand runs.
	if caughtUp(t, removed, 200) {
		t.Error("without the rule it does, too: the schedule proves nothing")
	}
}

// pipes is a network for the library's own transport.
type pipes struct {
	mu    sync.Mutex
	open  map[raft.ServerAddress]*pipe
	conns []net.Conn
	lines []raft.AppendPipeline

	carrying sync.WaitGroup
}

// release lets go of the goroutines that wait for ever.
func (p *pipes) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.lines {
		_ = l.Close()
	}
}

// pipelined is the library's transport; all remembers its pipelines.
type pipelined struct {
	*raft.NetworkTransport
	all *pipes
}

func (p pipelined) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	l, err := p.NetworkTransport.AppendEntriesPipeline(id, to)
	if err == nil {
		p.all.mu.Lock()
		defer p.all.mu.Unlock()
		p.all.lines = append(p.all.lines, l)
	}
	return l, err
}

// close closes every connection and waits for the bytes in transit. A bubble's
// clock stops when its test returns, so a goroutine that still sleeps is a deadlock.
func (p *pipes) close() {
	p.mu.Lock()
	for _, c := range p.conns {
		_ = c.Close()
	}
	p.mu.Unlock()
	p.carrying.Wait()
}

type pipe struct {
	all  *pipes
	addr raft.ServerAddress
	in   chan net.Conn
	quit chan struct{}
	once sync.Once
}

func (p *pipes) listen(addr raft.ServerAddress) *pipe {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &pipe{all: p, addr: addr, in: make(chan net.Conn), quit: make(chan struct{})}
	p.open[addr] = l
	return l
}

func (l *pipe) Accept() (net.Conn, error) {
	select {
	case c := <-l.in:
		return c, nil
	case <-l.quit:
		return nil, net.ErrClosed
	}
}

func (l *pipe) Close() error {
	l.once.Do(func() { close(l.quit) })
	return nil
}

func (l *pipe) Addr() net.Addr { return pipeAddr(l.addr) }

func (l *pipe) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	l.all.mu.Lock()
	other := l.all.open[to]
	l.all.mu.Unlock()
	here, wire := net.Pipe()
	wireThere, there := net.Pipe()
	l.all.mu.Lock()
	l.all.conns = append(l.all.conns, here, wire, wireThere, there)
	l.all.mu.Unlock()
	l.all.carrying.Go(func() { l.all.carry(wire, wireThere) })
	l.all.carrying.Go(func() { l.all.carry(wireThere, wire) })
	select {
	case other.in <- there:
		return here, nil
	case <-other.quit:
		return nil, net.ErrClosed
	}
}

// carry brings bytes from one end to the other, some time later.
func (p *pipes) carry(from, to net.Conn) {
	type piece struct {
		due   time.Time
		bytes []byte
	}
	way := make(chan piece, 10_000)
	p.carrying.Go(func() {
		for next := range way {
			time.Sleep(time.Until(next.due))
			if _, err := to.Write(next.bytes); err != nil {
				_ = from.Close()
			}
		}
		_ = to.Close()
	})
	defer close(way)
	for {
		b := make([]byte, 4096)
		n, err := from.Read(b)
		if err != nil {
			return
		}
		way <- piece{time.Now().Add(time.Millisecond), b[:n]}
	}
}

type pipeAddr string

func (pipeAddr) Network() string  { return "pipe" }
func (a pipeAddr) String() string { return string(a) }
