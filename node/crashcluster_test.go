package node

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"hash/maphash"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/stream"
)

// crashCluster is a cluster in one process, of nodes as they are shipped, on disks
// and lines in memory. A node can be crashed where it passes a fault point: from
// that moment nobody hears it, and it starts again from what is left on its disk.
type crashCluster struct {
	t      *testing.T
	ctx    context.Context
	rng    *rand.Rand
	ledger *ledger
	config func(*Config)
	nodes  []*crashNode

	otherRole bool // it is not who passes a point that crashes

	mu            sync.Mutex
	lines         map[*line]bool
	stop, endLoad context.CancelFunc
	load          sync.WaitGroup
	tombs         sync.WaitGroup
}

// crashNode is a node with its disk; crashLife is a process that runs on it.
type crashNode struct {
	addr  string
	links sync.Mutex // held while its disk links or is cloned
	disk  *storage.MemFS
	life  *crashLife
}

type crashLife struct {
	c       *crashCluster
	on      *crashNode
	entry   *bufconn.Listener
	started chan struct{}
	node    *Node // after started
	err     error
	cancel  context.CancelFunc

	// c.mu guards these.
	dead, apart bool
	trap        *trap
}

// trap is a point at which a node is to crash.
type trap struct {
	at      fault.Point
	group   int // -1: any
	hit     chan struct{}
	instead *crashNode // crashes; nil: who passes it
	by      *crashNode // who has crashed, after hit; it is for the first of several
}

// line is a connection of a life with another.
type line struct {
	net.Conn
	from, to *crashLife
}

const crashStream = cutStream

// newCrashCluster founds a cluster of three and begins to load it.
func newCrashCluster(t *testing.T, config func(*Config)) *crashCluster {
	t.Helper()
	c := newWires(t, config)
	for range 3 {
		c.add()
	}
	for _, n := range c.nodes {
		c.begin(n)
	}
	c.settle()
	c.loadOn()
	return c
}

func newWires(t *testing.T, config func(*Config)) *crashCluster {
	c := &crashCluster{t: t, rng: testenv.Rand(t), ledger: newLedger(), config: config, lines: map[*line]bool{}}
	c.ctx, c.stop = context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(c.close)
	return c
}

// add makes a node with an empty disk.
func (c *crashCluster) add() *crashNode {
	n := &crashNode{addr: fmt.Sprintf("node-%d:1", len(c.nodes)+1), disk: storage.NewCrashableMem()}
	c.nodes = append(c.nodes, n)
	return n
}

// begin begins a life.
func (c *crashCluster) begin(n *crashNode) *crashLife { return c.beginArmed(n, nil) }

func (c *crashCluster) beginArmed(n *crashNode, t *trap) *crashLife {
	v := &crashLife{c: c, on: n, entry: bufconn.Listen(1 << 20), started: make(chan struct{}), trap: t}
	ctx, cancel := context.WithCancel(c.ctx)
	v.cancel = cancel
	cfg := Config{
		DataDir: "data", FS: faultfs.LinkUnder(n.disk, &n.links), Peer: v.entry, Expect: 3, Dial: v.dial, Fault: v.pass,
		Broker: broker.Config{Replication: 3, DataGroups: 3, Advertised: broker.Addresses{Peer: n.addr}}.WithClock(nil, testnet.Elapsed(c.t)),
	}
	for _, other := range c.nodes {
		cfg.Join = append(cfg.Join, other.addr)
	}
	if c.config != nil {
		c.config(&cfg)
	}
	c.mu.Lock()
	n.life = v
	c.mu.Unlock()
	go func() {
		defer close(v.started)
		v.node, v.err = Start(ctx, cfg)
	}()
	return v
}

// dial connects a life with the present one at an address.
func (v *crashLife) dial(ctx context.Context, addr string) (net.Conn, error) {
	to := v.c.at(addr)
	if to == nil {
		return nil, fmt.Errorf("there is no node at %s", addr)
	}
	if !v.c.connected(v, to) { // checked first, too, because each connection allocates its buffers
		return nil, fmt.Errorf("%s can not be reached", addr)
	}
	conn, err := to.entry.DialContext(ctx)
	if err != nil {
		return nil, err
	}
	v.c.mu.Lock()
	defer v.c.mu.Unlock()
	if v.dead || v.apart || to.dead || to.apart {
		return nil, errors.Join(fmt.Errorf("%s can not be reached", addr), conn.Close())
	}
	w := &line{conn, v, to}
	v.c.lines[w] = true
	return w, nil
}

func (c *crashCluster) connected(a, b *crashLife) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !a.dead && !a.apart && !b.dead && !b.apart
}

func (c *crashCluster) at(addr string) *crashLife {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		if n.addr == addr {
			return n.life
		}
	}
	return nil
}

func (w *line) Close() error {
	w.from.c.mu.Lock()
	delete(w.from.c.lines, w)
	w.from.c.mu.Unlock()
	return w.Conn.Close()
}

// cut closes all lines of a life. What was written into them before is on its way.
func (c *crashCluster) cut(v *crashLife) {
	for w := range c.lines {
		if w.from == v || w.to == v {
			delete(c.lines, w)
			_ = w.Conn.Close()
		}
	}
}

// heard tells whether what a node has just said was heard by anybody.
func (v *crashLife) heard() bool {
	v.c.mu.Lock()
	defer v.c.mu.Unlock()
	return !v.dead
}

// isolate cuts a node off, and heal connects it again.
func (c *crashCluster) isolate(v *crashLife) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v.apart = true
	c.cut(v)
}

func (c *crashCluster) heal(v *crashLife) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v.apart = false
}

// pass is the node's fault hook.
func (v *crashLife) pass(at fault.Point, group uint32) {
	c := v.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if v.dead {
		return
	}
	t := v.trap
	if t == nil || t.by != nil || t.at != at || t.group >= 0 && t.group != int(group) {
		return
	}
	if t.instead != nil && t.instead != v.on {
		v = t.instead.life
		inBothRoles.note(at)
	} else {
		passed.note(at)
	}
	c.crash(v)
	t.by = v.on
	close(t.hit)
}

// crash ends a life. First nobody hears it any more, then its disk is copied as it
// is left.
func (c *crashCluster) crash(v *crashLife) {
	v.dead = true
	c.cut(v)
	rng := rand.New(rand.NewPCG(c.rng.Uint64(), 1))
	v.on.links.Lock()
	defer v.on.links.Unlock()
	v.on.disk = v.on.disk.CrashClone(storage.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(101), RNG: rng})
}

// arm has a node crash when it passes a point.
func (c *crashCluster) arm(n *crashNode, at fault.Point, group int) *trap {
	t := &trap{at: at, group: group, hit: make(chan struct{}), instead: c.insteadOf(n)}
	c.mu.Lock()
	defer c.mu.Unlock()
	n.life.trap = t
	return t
}

func (c *crashCluster) hit(t *trap) error {
	late := time.NewTimer(time.Minute)
	defer late.Stop()
	select {
	case <-t.hit:
		return nil
	case <-late.C:
		return fmt.Errorf("%s is not passed", t.at)
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
}

// again buries what has crashed and starts it anew.
func (c *crashCluster) again(n *crashNode) *crashLife {
	c.bury(n.life)
	return c.begin(n)
}

// bury closes what is left of a life, whose disk does not count any more.
func (c *crashCluster) bury(v *crashLife) {
	c.tombs.Go(func() {
		v.cancel()
		<-v.started
		if v.node == nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_ = v.node.Close(ctx) // nobody hears it, so it can not hand anything over
	})
}

func (c *crashCluster) close() {
	c.stop()
	c.load.Wait()
	for _, n := range c.nodes {
		if n.life != nil {
			c.bury(n.life)
		}
	}
	c.tombs.Wait()
}

// settle returns when every node serves.
func (c *crashCluster) settle() {
	c.t.Helper()
	c.settleSome(c.nodes)
}

func (c *crashCluster) settleSome(nodes []*crashNode) {
	c.t.Helper()
	for _, n := range nodes {
		select {
		case <-n.life.started:
		case <-c.ctx.Done():
			c.t.Fatalf("%s does not start", n.addr)
		}
		if n.life.err != nil {
			c.t.Fatalf("%s: %v", n.addr, startFault(n.life.err))
		}
		if err := n.life.node.Ready(c.ctx); err != nil {
			c.t.Fatalf("%s: %v", n.addr, startFault(err))
		}
	}
}

// loadOn makes the stream and puts records into it until the test ends.
func (c *crashCluster) loadOn() {
	c.t.Helper()
	c.create(crashStream, 4)
	ctx, cancel := context.WithCancel(c.ctx)
	c.endLoad = cancel
	for i := range 8 {
		rng := rand.New(rand.NewPCG(c.rng.Uint64(), 2))
		c.load.Go(func() { c.work(ctx, fmt.Sprintf("w%d", i), rng) })
	}
}

// create makes a stream, however often it takes to hear of it.
func (c *crashCluster) create(name string, shards int) {
	c.t.Helper()
	b := c.nodes[0].life.node.Broker()
	err := poll(c.ctx, func() (bool, error) {
		err := b.CreateStream(c.ctx, broker.StreamSpec{Name: name, Shards: shards, RetentionHours: 24})
		return err == nil || stream.CodeOf(err) == stream.CodeInUse, nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.quiet(name)
}

// work puts one record after the other at any node. A worker that does not know
// what has become of a record goes on under another name: what follows may come
// before it.
func (c *crashCluster) work(running context.Context, worker string, rng *rand.Rand) {
	name := worker
	for i := 0; running.Err() == nil; i++ {
		v := c.anyLife(rng)
		if v == nil {
			c.pause(10 * time.Millisecond)
			continue
		}
		text := c.ledger.payload(name, rng)
		ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
		results, err := v.node.Broker().Put(ctx, crashStream, []broker.PutRecord{{PartitionKey: worker, Data: []byte(text)}})
		cancel()
		if err == nil && results[0].Err == nil && v.heard() {
			c.ledger.ack(text, results[0].Sequence)
		} else {
			name = fmt.Sprintf("%s.%d", worker, i)
		}
		c.pause(time.Duration(rng.IntN(int(120 * time.Millisecond))))
	}
}

func (c *crashCluster) pause(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-c.ctx.Done():
	}
}

// anyLife is a life that has begun, nil if there is none.
func (c *crashCluster) anyLife(rng *rand.Rand) *crashLife {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, i := range rng.Perm(len(c.nodes)) {
		v := c.nodes[i].life
		if v == nil || v.dead || v.apart {
			continue
		}
		select {
		case <-v.started:
			if v.err == nil {
				return v
			}
		default:
		}
	}
	return nil
}

// leader waits for the node that leads a group, and tells the others, too.
func (c *crashCluster) leader(group uint32) (leads *crashNode, others []*crashNode) {
	c.t.Helper()
	err := poll(c.ctx, func() (bool, error) {
		v := c.anyLife(rand.New(rand.NewPCG(1, 1)))
		if v == nil {
			return false, nil
		}
		s, err := v.node.Broker().ClusterStatus(c.ctx)
		if err != nil || s.Stale || len(s.Groups) <= int(group) {
			return false, nil
		}
		leads, others = nil, nil
		for _, n := range c.nodes {
			if c.at(n.addr).id() == s.Groups[group].Leader {
				leads = n
			} else {
				others = append(others, n)
			}
		}
		return leads != nil && len(s.Groups[group].Members) >= 3, nil
	})
	if err != nil {
		c.t.Fatalf("group %d has no leader: %v", group, err)
	}
	return leads, others
}

// id is that of the node, or none of a node's while it starts.
func (v *crashLife) id() string {
	select {
	case <-v.started:
		if v.node != nil {
			return v.node.ID()
		}
	default:
	}
	return "starting"
}

// verify holds the cluster against the ledger, as it is seen at a node.
func (c *crashCluster) verify(n *crashNode) {
	c.t.Helper()
	var last error
	err := poll(c.ctx, func() (bool, error) {
		ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
		defer cancel()
		last = c.ledger.check(ctx, n.life.node.Broker(), crashStream)
		if isViolation(last) {
			return false, last
		}
		return last == nil, nil
	})
	if err != nil {
		c.t.Fatalf("seen at %s: %v", n.addr, errors.Join(err, last))
	}
}

// same ends the load, waits until all replicas have applied the same, and compares
// everything that they have.
func (c *crashCluster) same() {
	c.t.Helper()
	c.endLoad()
	c.load.Wait()
	var last error
	err := poll(c.ctx, func() (bool, error) {
		c.pause(250 * time.Millisecond) // a comparison reads everything
		last = nil
		for group := uint32(0); group <= 3; group++ {
			last = errors.Join(last, c.sameGroup(group))
		}
		return last == nil, nil
	})
	if err != nil {
		c.t.Fatalf("the replicas do not become the same: %v", last)
	}
}

func (c *crashCluster) sameGroup(group raftlog.GroupID) error {
	spans := metadata.New(metadata.Config{}).Spans()
	if group != raftlog.MetadataGroup {
		spans = shardlog.New(shardlog.Config{Group: group}).Spans()
	}
	var want uint64
	var h maphash.Hash
	for i, n := range c.nodes {
		h.Reset()
		for _, span := range spans {
			if err := hashRows(n.life.node.store, span, &h); err != nil {
				return err
			}
		}
		if i > 0 && h.Sum64() != want {
			return fmt.Errorf("group %d is not the same at %s and at %s", group, c.nodes[0].addr, n.addr)
		}
		want = h.Sum64()
	}
	return nil
}

func hashRows(s *storage.Store, span storage.Span, h hash.Hash64) error {
	it, err := s.NewIter(span.Lo, span.Hi)
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		fmt.Fprintln(h, len(it.Key()), len(it.Value()))
		h.Write(it.Key())
		h.Write(it.Value())
	}
	return errors.Join(it.Error(), it.Close())
}
