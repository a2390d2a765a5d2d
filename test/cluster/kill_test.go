//go:build faults

package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/internal/workload"
)

const (
	shards = 6
	pace   = 20 * time.Millisecond
	// promised is within what time writes are to be back after the loss of a
	// node; a single run on a busy machine is given more.
	promised  = 4 * time.Second
	tolerated = 10 * time.Second
)

// TestKillOne kills the leader of a data group, that of the metadata, and any node.
func TestKillOne(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	for _, f := range []struct {
		name   string
		choose func() int
	}{
		{"kill -9 of the leader of a data group", c.leads},
		{"kill -9 of the leader of the metadata", func() int { return c.leader(metadata) }},
		{"kill -9 of any node", func() int { return 1 + c.random.IntN(founders) }},
	} {
		victim := f.choose()
		l.outage(f.name, c.but(victim), c.nodes[victim].Kill)
		c.start(victim)
		l.back(1, 2, 3)
	}
	l.verify(1, 2, 3)
	c.stop()
}

// TestKillMost kills two nodes: the third refuses puts at once and in such a way that
// they are tried again, and serves what it has. Writes are back with the second
// node. Then all three are killed at once.
func TestKillMost(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)

	left := c.leads()
	first, second := left%founders+1, (left+1)%founders+1
	c.nodes[first].Kill()
	c.nodes[second].Kill()
	refusing := time.Now().Add(settle)
	time.Sleep(settle + 4*time.Second)
	l.refusedSince(refusing, left)
	for _, s := range l.shards {
		if err := l.Read(c.bounded(), c.connect(left), s); !errors.Is(err, workload.ErrMaybeMore) {
			t.Errorf("without a majority, the reading of %s ended with %v", s.ID, err)
		}
	}
	l.outage("two nodes killed, from the start of one of them", []int{left}, func() { c.launch(first) })
	c.start(second)
	l.back(1, 2, 3)

	l.outage("all nodes killed at once, and started again at once", []int{1, 2, 3}, func() {
		for n := range founders {
			c.nodes[n+1].Kill()
		}
		for n := range founders {
			c.launch(n + 1)
		}
	})
	l.verify(1, 2, 3)
	c.stop()
}

// settle is how long after a fault a leader may not know yet that it is none.
const settle = 2 * time.Second

// refusedSince looks at the answers of a node that can store nothing.
func (l *load) refusedSince(since time.Time, node int) {
	t := l.c.t
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	const quickly = 3 * time.Second
	n, longest := 0, time.Duration(0)
	for _, r := range l.refused {
		if r.way.node != node || r.at.Before(since) {
			continue
		}
		n, longest = n+1, max(longest, r.took)
		if code := stream.CodeOf(r.err); code != stream.CodeUnavailable {
			t.Errorf("without a majority, a put was refused with %v", r.err)
		}
	}
	t.Logf("MEASURED without a majority, %d puts were refused, each within %v", n, longest.Round(time.Millisecond))
	if n == 0 || longest > quickly {
		t.Errorf("without a majority, %d puts were refused, the slowest after %v", n, longest)
	}
}

// TestEachReplica loads, and then reads everything from each node while the
// others are gone: each of the replicas has all of it.
func TestEachReplica(t *testing.T) {
	c := found(t, nil)
	c.create(shards)
	l := c.load(pace, 1, 2, 3)
	for range 2 { // some of it comes by catching up
		victim := 1 + c.random.IntN(founders)
		c.nodes[victim].Kill()
		time.Sleep(time.Second)
		c.start(victim)
		l.back(1, 2, 3)
	}
	l.end()
	time.Sleep(settle) // until followers know what is committed
	for n := range founders {
		others := c.but(n + 1)
		for _, o := range others {
			c.nodes[o].Kill()
		}
		cl := c.connect(n + 1)
		for _, s := range l.shards {
			eventually(t, 30*time.Second, "a replica serves what it has", func() bool {
				return l.ReadLone(c.bounded(), cl, s) == nil
			})
		}
		c.start(others...)
		// Who was started knows what is committed when a leader has told it: alone it
		// would serve less, as of an earlier time.
		first := c.connect(1)
		for _, s := range l.shards {
			eventually(t, 30*time.Second, "all are led again", func() bool { return l.Read(c.bounded(), first, s) == nil })
		}
		time.Sleep(2 * settle)
	}
	l.verify(1, 2, 3)
	c.stop()
}
