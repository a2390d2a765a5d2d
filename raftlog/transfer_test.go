package raftlog_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/raftlog/simnet"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

const (
	sentRows = 2
	sentSize = 300
)

// pair is a node that leads and one that follows without a vote.
type pair struct {
	t   *testing.T
	id  raftlog.GroupID
	net *simnet.Net

	count  uint64 // of entries that were put
	lead   *raftlog.Group
	leader *node
	leds   *ledger

	follow   *raftlog.Group
	follower *node
	folls    *ledger
	spool    func(context.Context, uint32, io.Reader) (io.ReadCloser, error) // nil: the follower's
}

func newPair(t *testing.T, id raftlog.GroupID) *pair {
	p := &pair{t: t, id: id, net: simnet.New(rand.New(rand.NewPCG(1, 1)))}
	t.Cleanup(p.net.Close)
	return p
}

// start starts one of the nodes with a log that is cut soon.
func (p *pair) start(name string, c nodeConfig) *node {
	p.t.Helper()
	wire := p.net.Node(name)
	edit := c.edit
	c.edit = func(cfg *raftlog.Config) {
		cfg.NodeID, cfg.Transport = name, wire
		cfg.Truncation = raftlog.Truncation{Trailing: 8, Threshold: 16, Interval: 5 * time.Millisecond, Grace: time.Millisecond}
		if edit != nil {
			edit(cfg)
		}
	}
	n := startNode(p.t, c)
	wire.Spool = n.host.Spool
	if name == "b" && p.spool != nil {
		wire.Spool = p.spool
	}
	return n
}

func (p *pair) startLeader(c nodeConfig) {
	p.t.Helper()
	p.leader = p.start("a", c)
	p.lead, p.leds = p.leader.ready(p.id)
}

func (p *pair) startFollower(c nodeConfig) {
	p.t.Helper()
	p.follower = p.start("b", c)
	p.folls = &ledger{group: p.id}
	var err error
	if p.follow, err = p.follower.host.Open(p.id, p.folls); err != nil {
		p.t.Fatal(err)
	}
	if s := p.follow.Status(); s.Quarantined != nil {
		p.t.Fatalf("the follower is out of service: %v", s.Quarantined)
	}
}

func (p *pair) join() {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 20*time.Second)
	defer cancel()
	if err := p.lead.AddLearner(ctx, "b", 0); err != nil {
		p.t.Fatal(err)
	}
}

// put puts so many entries.
func (p *pair) put(n uint64) {
	p.t.Helper()
	put(p.t, p.lead, p.count, p.count+n, sentRows, sentSize)
	p.count += n
}

// cut puts entries until those that are there now have left the log, and as many
// more as one message may hold that waits for the follower to come back.
func (p *pair) cut() {
	p.t.Helper()
	last := p.lead.Status().Last
	testenv.Eventually(p.t, "the log is cut", func() bool {
		p.put(10)
		return p.lead.Status().First > last+100
	})
}

// same waits until the follower has what the leader has, and checks that.
func (p *pair) same() {
	p.t.Helper()
	testenv.Eventually(p.t, "the follower has caught up", func() bool { return p.follow.Applied() >= p.lead.Applied() })
	checkLedger(p.t, p.folls, p.count)
	if err := checkSent(p.follower.store, p.id, p.count); err != nil {
		p.t.Fatal(err)
	}
}

func checkLedger(t *testing.T, l *ledger, count uint64) {
	t.Helper()
	l.look(func() {
		if l.count != count || l.hash != hashOf(count) {
			t.Fatalf("state of %d entries, want %d", l.count, count)
		}
	})
}

// checkSent wants the rows of numbers below count, and no others.
func checkSent(s storage.Reader, id raftlog.GroupID, count uint64) (err error) {
	lo, hi := key.AllBlockBounds(id)
	it, err := s.NewIter(lo, hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	rows := uint64(0)
	for ok := it.First(); ok; ok = it.Next() {
		n, i := rows/sentRows, int(rows%sentRows)
		if !bytes.Equal(it.Key(), rowKey(id, n, i)) || !bytes.Equal(it.Value(), rowValue(n, i, sentSize)) {
			return fmt.Errorf("row %x in place of row %d of entry %d", it.Key(), i, n)
		}
		rows++
	}
	if rows != sentRows*count {
		return fmt.Errorf("%d rows of %d entries", rows, count)
	}
	return it.Error()
}

// stray puts a row into a store that belongs to no entry that is applied.
func stray(t *testing.T, s *storage.Store, id raftlog.GroupID, number uint64) {
	t.Helper()
	b := s.NewBatch()
	defer b.Close()
	b.Set(rowKey(id, number, 0), []byte("of an entry that was never applied"))
	if err := b.Commit(true); err != nil {
		t.Fatal(err)
	}
}

// TestSnapshotToFollower: a node that joins late, and one that was away for more
// than the log holds, get the state and follow then. Rows that were not applied,
// here or there, are no part of it.
func TestSnapshotToFollower(t *testing.T) {
	groups(t, func(t *testing.T, id raftlog.GroupID, c nodeConfig) {
		p := newPair(t, id)
		p.startLeader(c)
		p.put(60)
		p.cut()
		dir := t.TempDir()
		other := nodeConfig{dir: filepath.Join(dir, "store"), meta: filepath.Join(dir, "meta")}
		p.startFollower(other)
		p.join()
		p.same()
		p.put(20)
		p.same()
		for range 3 {
			p.wasSent(2)
			p.put(1) // which the follower may have stored and not applied
			p.follower.close()
			p.put(50)
			p.cut()
			if id != raftlog.MetadataGroup {
				stray(t, p.leader.store, id, 1<<20)
			}
			p.startFollower(other)
			if id != raftlog.MetadataGroup {
				stray(t, p.follower.store, id, 1<<20+1)
			}
			p.same()
		}
		p.wasSent(2)
		p.put(20)
		p.same()
		p.follower.close()
		p.startFollower(other)
		p.same()
		p.wasSent(1)
		p.follower.close()
		p.leader.close()
	})
}

// wasSent wants the follower to have loaded its state so often.
func (p *pair) wasSent(times int) {
	p.t.Helper()
	p.folls.look(func() {
		if p.folls.restored != times {
			p.t.Errorf("loaded %d times, want %d", p.folls.restored, times)
		}
	})
}

// TestPowerCutsOfTransfers cuts the power of the receiver at every point of an
// installation, and that of the sender at every point at which its log becomes
// shorter. What is left must start, have all that it had, and catch up.
func TestPowerCutsOfTransfers(t *testing.T) {
	testenv.SlowUnderRace(t)
	for _, id := range []raftlog.GroupID{0, 7} {
		for i, point := range []fault.Point{
			fault.SpoolBegun, fault.SpoolWritten, fault.InstallLowered, fault.InstallIngested, fault.InstallFlushed, fault.InstallRestored,
		} {
			for _, kept := range []int{0, 50, 100} {
				t.Run(fmt.Sprintf("group %d, %s, %d percent", id, point, kept), func(t *testing.T) {
					t.Parallel()
					cutReceiver(t, id, point, storage.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: rand.New(rand.NewPCG(uint64(i), uint64(kept)))})
				})
			}
		}
	}
}

// cutAt is a node's configuration that clones its disk the first time that a
// point is reached, once it is armed.
type cutAt struct {
	fs    *storage.MemFS
	point fault.Point
	cfg   storage.CrashCloneCfg

	mu    sync.Mutex
	armed bool
	clone *storage.MemFS
}

func (c *cutAt) node() nodeConfig {
	return nodeConfig{dir: "store", fs: c.fs, fault: c.fault}
}

func (c *cutAt) arm() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.armed = true
}

func (c *cutAt) fault(point fault.Point, _ uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.armed && c.clone == nil && point == c.point {
		c.clone = c.fs.CrashClone(c.cfg)
	}
}

func (c *cutAt) done() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.clone != nil
}

func cutReceiver(t *testing.T, id raftlog.GroupID, point fault.Point, cfg storage.CrashCloneCfg) {
	p := newPair(t, id)
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	cut := &cutAt{fs: storage.NewCrashableMem(), point: point, cfg: cfg}
	p.startFollower(cut.node())
	p.put(5)
	p.join()
	p.put(5)
	p.same()
	p.put(2) // stored there, and perhaps not applied
	p.follower.close()
	p.put(50)
	p.cut()
	cut.arm()
	p.startFollower(cut.node())
	testenv.Eventually(t, string(point), cut.done)
	p.same()
	p.follower.close()

	p.put(3)
	p.startFollower(nodeConfig{dir: "store", fs: cut.clone})
	p.folls.look(func() {
		if n := p.folls.count; n < 10 || p.folls.hash != hashOf(n) {
			t.Errorf("starts with %d entries", n)
		}
	})
	p.same()
	p.put(7)
	p.same()
	p.follower.close()
	p.leader.close()
}

// TestPowerCutsOfSenders: what was acknowledged is there wherever the power of the
// node that leads fails.
func TestPowerCutsOfSenders(t *testing.T) {
	testenv.SlowUnderRace(t)
	for _, point := range []fault.Point{fault.SnapshotTaken, fault.PrefixCut} {
		t.Run(string(point), func(t *testing.T) {
			p := newPair(t, 7)
			cut := &cutAt{fs: storage.NewCrashableMem(), point: point}
			p.startLeader(cut.node())
			p.put(50)
			cut.arm()
			p.put(50)
			testenv.Eventually(t, string(point), cut.done)
			p.put(20)
			p.leader.close()
			p.startLeader(nodeConfig{dir: "store", fs: cut.clone})
			p.leds.look(func() { p.count = p.leds.count })
			if p.count < 50 {
				t.Fatalf("%d entries are left", p.count)
			}
			checkLedger(t, p.leds, p.count)
			p.cut()
			p.startFollower(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
			p.join()
			p.same()
			p.follower.close()
			p.leader.close()
		})
	}
}

// TestKilledAmidInstallation is for the log that has a file of its own: it still
// has its entries when the state is the new one.
func TestKilledAmidInstallation(t *testing.T) {
	p := newPair(t, 0)
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	dir, left := t.TempDir(), filepath.Join(t.TempDir(), "left")
	c := nodeConfig{dir: filepath.Join(dir, "store"), meta: filepath.Join(dir, "meta")}
	p.startFollower(c)
	p.put(5)
	p.join()
	p.same()
	p.follower.close()
	p.cut()
	killed := make(chan error, 9)
	c.fault = func(point fault.Point, _ uint32) {
		if point == fault.InstallFlushed {
			killed <- testenv.CopyLive(left, dir)
		}
	}
	p.startFollower(c)
	if err := <-killed; err != nil {
		t.Fatal(err)
	}
	p.same()
	p.follower.close()

	store, err := storage.Open(storage.Config{Dir: filepath.Join(left, "store"), ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	s, errs := raftlog.Inspect(raftlog.Config{Store: store, MetaLogDir: filepath.Join(left, "meta")}, 0)
	if len(errs) > 0 || s.Last == 0 || s.Last >= s.Applied {
		t.Errorf("inspected: %+v, %v", s, errs)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	p.startFollower(nodeConfig{dir: filepath.Join(left, "store"), meta: filepath.Join(left, "meta")})
	checkLedger(t, p.folls, p.count)
	p.put(10)
	p.same()
	p.follower.close()
	p.leader.close()
}

// TestDamagedTransfer: whatever a stream has suffered, it is refused and nothing
// has changed.
func TestDamagedTransfer(t *testing.T) {
	p := newPair(t, 7)
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	p.cut()
	sent := make(chan []byte, 1)
	p.spool = func(_ context.Context, _ uint32, r io.Reader) (io.ReadCloser, error) {
		b, err := io.ReadAll(r)
		if err == nil {
			select {
			case sent <- b:
			default:
			}
			err = errors.New("refused")
		}
		return nil, err
	}
	p.startFollower(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	p.join()
	stream := <-sent
	before := dump(t, p.follower.store)
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range 300 {
		b := bytes.Clone(stream)
		switch i % 3 {
		case 0:
			b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
		case 1:
			b = b[:rng.IntN(len(b))]
		case 2:
			b = append(b, byte(i))
		}
		if _, err := p.follower.host.Spool(t.Context(), p.id, bytes.NewReader(b)); !errors.Is(err, snapshot.ErrStream) {
			t.Fatalf("damage of kind %d: %v", i%3, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.follower.host.Spool(ctx, p.id, bytes.NewReader(stream)); !errors.Is(err, context.Canceled) {
		t.Errorf("spooled though nobody waits: %v", err)
	}
	for range 2 {
		r, err := p.follower.host.Spool(t.Context(), p.id, bytes.NewReader(stream))
		if err != nil {
			t.Fatal(err)
		}
		if name, err := io.ReadAll(r); err != nil || len(name) != snapshot.NameBytes {
			t.Errorf("the name of a spool is %q, %v", name, err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	p.put(5)
	if _, err := p.leader.host.Spool(t.Context(), p.id, bytes.NewReader(stream)); !errors.Is(err, snapshot.ErrOutdated) {
		t.Errorf("spooled by a node that has more: %v", err)
	}
	if _, err := p.leader.host.Spool(t.Context(), 9, bytes.NewReader(stream)); !errors.Is(err, raftlog.ErrStopped) {
		t.Errorf("spooled for a group that is not there: %v", err)
	}
	if after := dump(t, p.follower.store); after != before {
		t.Errorf("the store has changed from\n%s\nto\n%s", before, after)
	}
	p.follower.close()
	p.leader.close()
}

// dump returns every row but the journal's position, which advances when the store cleans up after
// a rejected snapshot.
func dump(t *testing.T, s *storage.Store) string {
	t.Helper()
	it, err := s.NewIter(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	for ok := it.First(); ok; ok = it.Next() {
		if !bytes.Equal(it.Key(), key.Node("journal")) {
			fmt.Fprintf(&b, "%x %x\n", it.Key(), it.Value())
		}
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestLogWaitsForTransfer: what follows a snapshot stays in the log while it is
// being sent, and leaves it some time after that.
func TestLogWaitsForTransfer(t *testing.T) {
	p := newPair(t, 7)
	p.startLeader(nodeConfig{dir: "store", fs: storage.NewCrashableMem()})
	p.cut()
	arrived, goOn := make(chan struct{}, 9), make(chan struct{})
	p.startFollower(nodeConfig{dir: "store", fs: storage.NewCrashableMem(), fault: func(point fault.Point, _ uint32) {
		if point == fault.SpoolBegun {
			arrived <- struct{}{}
			<-goOn
		}
	}})
	p.join()
	<-arrived
	at := p.lead.Applied()
	p.put(150)
	// The entry that made the follower a member may be behind the snapshot or in it.
	testenv.Eventually(t, "the log is cut as far as it may be", func() bool { return p.lead.Status().First >= at-1 })
	first := p.lead.Status().First
	for range 2 {
		p.put(150)
		if s := p.lead.Status(); s.First != first || s.First > at {
			t.Errorf("the log begins at %d, and began at %d while a snapshot of entry %d was on its way", s.First, first, at)
		}
	}
	close(goOn)
	p.same()
	p.cut()
	p.same()
	p.follower.close()
	p.leader.close()
}
