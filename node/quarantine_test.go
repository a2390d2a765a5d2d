package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// An operator can still replace a damaged replica as a whole.
func TestFlippedReplicaIsRebuiltOnRequest(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		c.putNoted(ctx, l, 300, testenv.NoiseText("", 4<<10))
		c.restart(2) // it has caught up then
		c.restart(2) // and written its log to tables
		c.close(2)
		flipData(t, c.disks[2])
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		victim, group := c.nodes[2], c.groupWithShards(ctx)
		read := func(n *Node) bool {
			err := l.check(ctx, n.Broker(), "s")
			if isViolation(err) {
				t.Fatal(err)
			}
			return err == nil
		}
		testenv.Eventually(t, "another leads", func() bool { return c.leads(ctx, c.nodes[0], group) })
		c.rebuild(ctx, victim, group)
		if err := victim.store.Flush(); err != nil { // the new rows meet the tables of the old
			t.Fatal(err)
		}
		testenv.Eventually(t, "it serves everything", func() bool { return c.leads(ctx, victim, group) && read(victim) })
		if err := victim.healthy(ctx); err != nil {
			t.Errorf("after the rebuild the node says of itself: %v", err)
		}
	})
}

// A log is rebuilt without an operator, although the node cannot read where it ended.
func TestFlippedLogIsQuarantinedAndRebuilt(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		c.putNoted(ctx, l, 20, "")
		group := c.groupWithShards(ctx)
		c.restart(2) // it has caught up then
		c.close(2)
		flipLog(t, c.disks[2], group)
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		victim := c.nodes[2]
		c.putNoted(ctx, l, 10, "")
		if err := victim.store.Flush(); err != nil { // the new rows meet the tables of the old
			t.Fatal(err)
		}
		testenv.Eventually(t, "it serves everything", func() bool { return c.leads(ctx, victim, group) && l.check(ctx, victim.Broker(), "s") == nil })
		if err := victim.healthy(ctx); err != nil {
			t.Errorf("after the rebuild the node says of itself: %v", err)
		}
	})
}

// flipLog flips a bit in the table that has the end of a group's log, on the disk of a node that does not run.
func flipLog(t *testing.T, disk storage.FS, group uint32) {
	t.Helper()
	cfg := storage.Config{Dir: StoreDir("data"), FS: disk, Logger: slog.New(slog.DiscardHandler)}
	readEnd := func() error {
		store, err := storage.Open(cfg)
		if cfg.ReadOnly && errors.Is(err, storage.ErrCorrupt) {
			return nil // the flipped table has the journal's position, not the log
		}
		if err != nil {
			return err
		}
		defer store.Close()
		it, err := store.NewIter(key.LogBounds(group))
		if err != nil {
			return err
		}
		it.Last()
		return it.Close()
	}
	if err := readEnd(); err != nil { // a start writes to tables what was only in the store's log
		t.Fatal(err)
	}
	cfg.ReadOnly = true
	names, err := disk.List(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".sst") }) {
		flip := func() {
			if err := faultfs.Flip(disk, disk.PathJoin(cfg.Dir, name), 10, 1); err != nil {
				t.Fatal(err)
			}
		}
		if flip(); readEnd() != nil {
			return
		}
		flip()
	}
	t.Fatal("no table has the log")
}

// A replica that has applied something else than the others is found without being read.
func TestReplicaThatDiffersIsQuarantined(t *testing.T) {
	testenv.IntegrationOnly(t) // replicas are compared only every 10,000 entries
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c, l := startTrio(t, nil), newLedger()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		c.create(ctx, "s", 1)
		c.putNoted(ctx, l, 10, "")
		group := c.groupWithShards(ctx)
		c.restart(2) // it has caught up then
		c.close(2)
		forgeHash(t, c.disks[2], group)
		if err := c.start(2, c.listen(2)); err != nil {
			t.Fatal(err)
		}
		c.putNoted(ctx, l, 10_000, "")
		victim := c.nodes[2]
		testenv.Eventually(t, "it is rebuilt", func() bool { return victim.Broker().Repair().Stats().Repairs == 1 })
		for _, n := range c.nodes[:2] {
			if why := c.replica(ctx, n, group).Quarantined; why != "" || n.Broker().Repair().Stats().Repairs != 0 {
				t.Errorf("an intact replica was quarantined or rebuilt: %s", why)
			}
		}
		testenv.Eventually(t, "it serves everything", func() bool { return c.leads(ctx, victim, group) && l.check(ctx, victim.Broker(), "s") == nil })
	})
}

// A replica that is out of service hears of no leader. Once the group had had none for a while, its node
// refused readers and asked nobody, however many elections there were.
func TestQuarantinedReplicaLooksForTheLeaderAgain(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx := testTime(t)
		c.create(ctx, "s", 1)
		c.putNoted(ctx, newLedger(), 1, "")
		group, b := c.groupWithShards(ctx), c.nodes[2].Broker()
		var token string
		testenv.Eventually(t, "there is an iterator", func() bool {
			var err error
			token, err = b.Iterator(ctx, "s", stream.ShardName(0), broker.From{Kind: broker.TrimHorizon})
			return err == nil
		})
		reads := func(stale bool) func() bool {
			return func() bool {
				read, err := b.Read(ctx, token, 1)
				return err == nil && read.Stale == stale
			}
		}
		b.Quarantine(group, errors.New("a block fails its checksum"))
		c.close(1)
		testenv.Eventually(t, "another replica serves what it has", reads(true))
		if err := c.start(1, c.listen(1)); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the leader serves", reads(false))
	})
}

// forgeHash changes the running hash of a group (docs/internals/formats/shardlog.md) on the disk of a node that does not run.
func forgeHash(t *testing.T, disk storage.FS, group uint32) {
	t.Helper()
	store, err := storage.Open(storage.Config{Dir: StoreDir("data"), FS: disk, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	k := key.GroupState(group, "shardlog")
	v, closer, err := store.Get(k)
	if err != nil {
		t.Fatal(err)
	}
	row, at := slices.Clone(v), 1
	for range 3 {
		_, n := binary.Uvarint(row[at:])
		at += n
	}
	row[at]++
	b := store.NewBatch()
	b.Set(k, row)
	err = errors.Join(closer.Close(), b.Commit(true))
	b.Close()
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
}

// putNoted puts one record after the other into stream s, until so many are acknowledged.
func (c *trio) putNoted(ctx context.Context, l *ledger, records int, data string) {
	c.t.Helper()
	for range records {
		testenv.Eventually(c.t, "a record is stored", func() bool {
			name := fmt.Sprint("w", len(l.sent)) // none follows another: it may be of unknown outcome
			text := l.note(name, data)
			r, err := c.nodes[0].Broker().Put(ctx, "s", []broker.PutRecord{{PartitionKey: name, Data: []byte(text)}})
			if err != nil || r[0].Err != nil {
				return false
			}
			l.ack(text, r[0].Sequence)
			return true
		})
	}
}

func (c *trio) status(ctx context.Context) (s broker.ClusterStatus) {
	c.t.Helper()
	testenv.Eventually(c.t, "the status is told", func() bool {
		var err error
		s, err = c.nodes[0].Broker().ClusterStatus(ctx)
		return err == nil && !s.Stale
	})
	return s
}

func (c *trio) groupWithShards(ctx context.Context) uint32 {
	groups := c.status(ctx).Groups
	return groups[slices.IndexFunc(groups, func(g broker.PlacementStatus) bool { return g.Shards > 0 })].ID
}

// replica is what a node tells of a group, zero if nothing.
func (c *trio) replica(ctx context.Context, of *Node, group uint32) broker.GroupReport {
	for _, n := range c.status(ctx).Nodes {
		if g, ok := n.Status.Group(group); ok && n.ID == of.ID() {
			return g
		}
	}
	return broker.GroupReport{}
}

// leads asks that a node lead a group, and tells whether it does.
func (c *trio) leads(ctx context.Context, n *Node, group uint32) bool {
	_ = c.nodes[0].Broker().Change(ctx, broker.Change{Op: broker.ChangeTransfer, Group: group, Node: n.ID()}) // it may be declined
	return c.replica(ctx, n, group).State == "leader"
}

func (c *trio) rebuild(ctx context.Context, n *Node, group uint32) {
	c.t.Helper()
	change := broker.Change{Op: broker.ChangeRebuild, Group: group, Node: n.ID()}
	testenv.Eventually(c.t, "it is being rebuilt", func() bool { return c.nodes[1].Broker().Change(ctx, change) == nil })
	testenv.Eventually(c.t, "it follows again", func() bool {
		g := c.replica(ctx, n, group)
		return g.Quarantined == "" && g.Applied > 0 && (g.State == "follower" || g.State == "leader")
	})
}
