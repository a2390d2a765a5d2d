package shardlog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

const (
	trioSegmentBytes = 32 << 10
	trioBlockBytes   = 4 << 10
)

// trio is three replicas of a group with their logs, in simulated time. Shards 0 to
// 2 keep records for a day, shard 3 for a month.
type trio struct {
	t       *testing.T
	net     *simnet.Net
	members []*member
	leader  *member
	ms      int64
}

// member is a node of a trio; what it has been sent is noted over all its lives.
type member struct {
	name  string
	disk  *storage.MemFS
	store *storage.Store
	host  *raftlog.Host
	group *raftlog.Group
	m     *Machine
	unfit atomic.Bool // it has refused a snapshot for what it has

	mu      sync.Mutex
	streams [][]byte
	offer   func(own []byte) []byte // nil: its own
	fault   func(at fault.Point)
	operate func() // before each operation of the store's disk
}

func newTrio(t *testing.T) *trio {
	c := &trio{t: t, net: simnet.New(rand.New(rand.NewPCG(1, 1))), ms: 1000}
	t.Cleanup(func() {
		for _, n := range c.members {
			c.stop(n)
		}
		c.net.Close()
	})
	for _, name := range []string{"a", "b", "c"} {
		n := &member{name: name, disk: storage.NewCrashableMem()}
		c.members = append(c.members, n)
		c.start(n, func() error {
			if name != "a" {
				return nil
			}
			return n.host.Bootstrap(1)
		})
	}
	c.elect(nil)
	for _, n := range c.members[1:] {
		c.must(c.leader.group.AddLearner(t.Context(), n.name, 0))
		c.must(c.leader.group.Promote(t.Context(), n.name, 0))
	}
	c.do(Configure{SegmentBytes: trioSegmentBytes})
	c.do(Prepare{Shards: []ShardSpec{spec(0, 24), spec(1, 24), spec(2, 24), spec(3, 24*30)}})
	c.do(OpenShards{Shards: []Opening{{ID: id(0)}, {ID: id(1)}, {ID: id(2)}, {ID: id(3)}}})
	return c
}

func (c *trio) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// start begins a life; before, if not nil, is called before the group is opened.
func (c *trio) start(n *member, before func() error) {
	c.t.Helper()
	var err error
	fs := faultfs.Hook(faultfs.LinkUnder(n.disk, &n.mu), n.before)
	n.store, err = storage.Open(storage.Config{Dir: "data", FS: fs, MemtableBytes: 1 << 20, BlockCacheBytes: 1 << 20, Fault: n.pass})
	c.must(err)
	wire := c.net.Node(n.name)
	host, err := raftlog.NewHost(raftlog.Config{
		NodeID: n.name, Store: n.store, FS: n.disk, Transport: wire,
		Truncation: raftlog.Truncation{Trailing: 8, Threshold: 8, Interval: time.Second, Grace: time.Second},
		Observe:    raftlog.Observe{Unfit: func(raftlog.GroupID, error) { n.unfit.Store(true) }},
	})
	c.must(err)
	wire.Offer = func(group uint32) []byte { return n.offers(host.Offer(group)) }
	wire.Spool = func(ctx context.Context, group uint32, r io.Reader) (io.ReadCloser, error) {
		b, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		n.with(func() { n.streams = append(n.streams, b) })
		return host.Spool(ctx, group, bytes.NewReader(b))
	}
	n.host, n.m = host, New(Config{Group: 1, Store: n.store, Cache: tailcache.New(0)})
	if before != nil {
		c.must(before())
	}
	n.group, err = host.Open(1, n.m)
	c.must(err)
	c.must(n.group.Status().Quarantined)
}

func (c *trio) stop(n *member) {
	c.t.Helper()
	if n.host != nil {
		c.must(errors.Join(n.host.Close(context.Background()), n.store.Close()))
		n.host = nil
	}
}

func (n *member) with(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *member) pass(at fault.Point, _ uint32) {
	n.with(func() {
		if n.fault != nil {
			n.fault(at)
		}
	})
}

func (n *member) before(string) error {
	n.with(func() {
		if n.operate != nil {
			n.operate()
		}
	})
	return nil
}

func (n *member) offers(offer []byte) []byte {
	n.with(func() {
		if n.offer != nil {
			offer = n.offer(offer)
		}
	})
	return offer
}

// sent tells the versions of the streams since the last call, and their bytes.
func (n *member) sent() (versions []byte, size int) {
	n.with(func() {
		for _, s := range n.streams {
			versions, size = append(versions, s[4]), size+len(s)
		}
		n.streams = nil
	})
	return versions, size
}

func (c *trio) until(what string, holds func() bool) {
	c.t.Helper()
	testenv.Within(c.t, 10*time.Minute, what, func() error {
		if !holds() {
			return errors.New("not yet")
		}
		return nil
	})
}

// elect waits for a leader other than not.
func (c *trio) elect(not *member) {
	c.t.Helper()
	c.until("somebody leads", func() bool {
		for _, n := range c.members {
			if leads, _ := n.group.Leadership(); leads && n != not {
				c.leader = n
				return true
			}
		}
		return false
	})
	c.must(c.leader.group.Ready(c.t.Context()))
}

func (c *trio) propose(cmd Command, rows ...raftlog.Row) *raftlog.Proposal {
	_, term := c.leader.group.Leadership()
	return c.leader.group.Propose(raftlog.Entry{Term: term, Command: Encode(nil, Stamp{term, c.ms}, cmd), Rows: rows})
}

func (c *trio) do(cmd Command, rows ...raftlog.Row) any {
	c.t.Helper()
	answer, err := c.propose(cmd, rows...).Wait(c.t.Context())
	c.must(err)
	return answer
}

// block is the next one of a shard.
func (c *trio) block(shard uint32) raftlog.Row {
	records := []stream.Record{{PartitionKey: "k", Data: make([]byte, trioBlockBytes)}}
	return (&replica{m: c.leader.m}).place(Stamp{Ms: c.ms}, id(shard), records)
}

// put puts so many blocks to all shards in turn.
func (c *trio) put(blocks int) {
	c.t.Helper()
	for i := range blocks {
		c.do(Append{}, c.block(uint32(i%4)))
	}
}

// outrun makes the leader's log begin behind all that it has now, and behind what a
// message may hold that waits for a node to come back.
func (c *trio) outrun() {
	c.t.Helper()
	last := c.leader.group.Status().Last
	c.until("the log is cut", func() bool {
		for range 10 {
			c.do(Configure{})
		}
		return c.leader.group.Status().First > last+100
	})
}

// away stops a node that has all so far. A message that waits for it has no blocks.
func (c *trio) away(n *member) {
	c.t.Helper()
	c.same(n)
	c.stop(n)
	c.outrun()
	n.sent()
}

// same waits until a node has applied what the leader has, and wants the same rows in
// their stores, be they part of the state or not.
func (c *trio) same(n *member) {
	c.t.Helper()
	c.until(n.name+" has caught up", func() bool { return n.group.Applied() >= c.leader.group.Applied() })
	got, want := c.rows(n), c.rows(c.leader)
	if !maps.Equal(got, want) {
		c.t.Fatalf("the %d rows of %s are not the %d of the leader", len(got), n.name, len(want))
	}
	hash, entries := n.m.Hash()
	if h, e := c.leader.m.Hash(); h != hash || e != entries {
		c.t.Fatalf("hash %x of %d entries, the leader has %x of %d", hash, entries, h, e)
	}
}

func (c *trio) rows(n *member) map[string]string {
	c.t.Helper()
	rows := map[string]string{}
	for _, s := range n.m.Spans() {
		c.must(scan(n.store, s.Lo, s.Hi, func(k, v []byte) error {
			rows[string(k)] = string(v)
			return nil
		}))
	}
	return rows
}
