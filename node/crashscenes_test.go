package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

func crashInLog(t *testing.T) {
	c := newCrashCluster(t, nil)
	for _, at := range []fault.Point{
		fault.AppendBegun, fault.AppendSynced, fault.WatermarkUp, fault.WatermarkSync, fault.ApplyBegun, fault.ApplyWritten, fault.ApplyPublished,
	} {
		c.inRoles(at, 1, func(*crashNode) {})
	}
	c.same()
}

// crashInTruncation cuts logs off at the front, and has the journal start new files.
func crashInTruncation(t *testing.T) {
	c := newCrashCluster(t, shortLogs)
	for _, at := range []fault.Point{fault.SnapshotBegun, fault.SnapshotTaken, fault.PrefixBegun, fault.PrefixCut} {
		c.inRoles(at, 1, func(*crashNode) {})
	}
	for _, at := range []fault.Point{fault.JournalWritten, fault.JournalSealed, fault.JournalCreated} {
		leader, _ := c.leader(1)
		c.crashAt(leader, at, 0, func(*crashNode) { c.putMuch() })
		_, followers := c.leader(1)
		c.crashAt(followers[0], at, 0, func(*crashNode) { c.putMuch() })
		inBothRoles.note(at)
	}
	c.same()
}

// shortLogs has groups cut their logs soon.
func shortLogs(cfg *Config) {
	cfg.Truncation = raftlog.Truncation{Trailing: 8, Threshold: 16, Interval: 50 * time.Millisecond, Grace: time.Millisecond}
}

// putMuch puts large records that fill several journal files of a disk in memory.
func (c *crashCluster) putMuch() {
	rng := rand.New(rand.NewPCG(c.rng.Uint64(), 3))
	for range 8 {
		v := c.anyLife(rng)
		if v == nil {
			continue
		}
		text := c.ledger.note(fmt.Sprintf("large%d", rng.Uint64()), testenv.NoiseText("", 900<<10))
		ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
		results, err := v.node.Broker().Put(ctx, crashStream, []broker.PutRecord{{PartitionKey: fmt.Sprint(rng.Uint64()), Data: []byte(text)}})
		cancel()
		if err == nil && results[0].Err == nil && v.heard() {
			c.ledger.ack(text, results[0].Sequence)
		}
	}
}

// crashInElections hands the lead of a group over: the one that is to get it votes
// for itself, another one for it, and so does the leader.
func crashInElections(t *testing.T) {
	c := newCrashCluster(t, nil)
	for _, at := range []fault.Point{fault.TermBegun, fault.TermSynced, fault.VoteBegun, fault.VoteSynced} {
		for role := range 3 {
			leads, others := c.leader(1)
			heirs := []string{others[0].life.node.ID(), leads.life.node.ID()}
			voter := append(others, leads)[role]
			life := voter.life
			c.crashAt(voter, at, 1, func(*crashNode) { // the lead may be declined, or won without this vote
				for i := 0; c.ctx.Err() == nil && life.heard(); i++ {
					c.ask(broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: heirs[i%2]})
					c.pause(100 * time.Millisecond)
				}
			})
		}
		inBothRoles.note(at)
	}
	c.same()
}

// ask asks for a change at any node, and tells whether it was taken.
func (c *crashCluster) ask(change broker.Change) bool {
	ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
	defer cancel()
	v := c.anyLife(rand.New(rand.NewPCG(1, 1)))
	return v != nil && v.node.Broker().Change(ctx, change) == nil
}

// crashInSuffixes has a leader that is cut off write what is never committed, and
// take it back when it hears of the next leader.
func crashInSuffixes(t *testing.T) {
	c := newCrashCluster(t, nil)
	for _, at := range slices.Repeat(suffixPoints, 2) {
		old := c.deposed()
		c.pause(300 * time.Millisecond) // in which the others go on
		trap := c.arm(old, at, 1)
		c.heal(old.life)
		c.survive(trap)
	}
	c.same()
}

// deposed is a node that was cut off as the leader of group 1, has written since, and has an heir.
func (c *crashCluster) deposed() *crashNode {
	for {
		old, _ := c.leader(1)
		c.isolate(old.life)
		had := old.life.node.lastOf(1)
		c.putInVain(old)
		if old.life.node.lastOf(1) > had {
			for heir := old; heir == old; heir, _ = c.leader(1) {
				c.pause(20 * time.Millisecond)
			}
			return old
		}
		c.heal(old.life) // it had just handed the lead over, or a put did not get as far in time
		c.settle()
	}
}

// putInVain puts records at a node that hears nobody. Nobody ever learns of them. They are
// so large that they do not wait for an entry that is under way, and will be for ever.
func (c *crashCluster) putInVain(n *crashNode) {
	ctx, cancel := context.WithTimeout(c.ctx, 600*time.Millisecond)
	defer cancel()
	rng := rand.New(rand.NewPCG(c.rng.Uint64(), 4))
	records := make([]broker.PutRecord, 40)
	for i := range records {
		name := fmt.Sprintf("vain%d", rng.Uint64())
		records[i] = broker.PutRecord{PartitionKey: name, Data: []byte(c.ledger.note(name, testenv.NoiseText(name, 8<<10)))}
	}
	_, _ = n.life.node.Broker().Put(ctx, crashStream, records)
}

// crashInTransfers sends the state of a group to a node that was away for too long.
func crashInTransfers(t *testing.T, otherRole bool) {
	c := newCrashCluster(t, shortLogs)
	c.otherRole = otherRole
	for _, at := range []fault.Point{
		fault.SpoolBegun, fault.SpoolWritten, fault.InstallLowered, fault.InstallIngested, fault.InstallFlushed, fault.InstallRestored,
	} {
		_, others := c.leader(1)
		away := others[0]
		c.isolate(away.life)
		c.beyond(away, 1)
		trap := c.arm(away, at, 1)
		c.heal(away.life)
		c.survive(trap)
	}
	c.same()
}

// beyond waits until the log of a group begins behind what a node has of it.
func (c *crashCluster) beyond(n *crashNode, group uint32) {
	c.t.Helper()
	var has uint64
	err := poll(c.ctx, func() (bool, error) {
		v := c.anyLife(rand.New(rand.NewPCG(1, 1)))
		s, err := v.node.Broker().ClusterStatus(c.ctx)
		if err != nil || s.Stale {
			return false, nil
		}
		if has == 0 {
			has = n.life.node.lastOf(group) + 1
		}
		for _, m := range s.Nodes {
			g, ok := m.Status.Group(group)
			if ok && m.Node.ID != n.life.node.ID() && g.State == "leader" {
				return g.First > has+20, nil
			}
		}
		return false, nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// lastOf is the last entry of a group that this node has.
func (n *Node) lastOf(group uint32) uint64 {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // it has nobody to ask
	s, _ := n.broker.ClusterStatus(ctx)
	for _, m := range s.Nodes {
		if g, ok := m.Status.Group(group); ok && m.Node.ID == n.id {
			return g.Last
		}
	}
	return 0
}

// crashInRebuilds removes replicas and has them come again.
func crashInRebuilds(t *testing.T, otherRole bool) {
	c := newCrashCluster(t, shortLogs)
	c.otherRole = otherRole
	ids := map[*crashNode]string{} // a node that starts again does not tell
	for _, n := range c.nodes {
		ids[n] = n.life.node.ID()
	}
	// rebuild has any follower come again, but for one.
	rebuild := func(not *crashNode) {
		for c.ctx.Err() == nil {
			_, others := c.leader(1)
			for _, n := range others {
				if n != not && c.ask(broker.Change{Op: broker.ChangeRebuild, Group: 1, Node: ids[n]}) {
					return
				}
			}
			c.pause(200 * time.Millisecond)
		}
	}
	for _, at := range []fault.Point{fault.EraseLowered, fault.Erased} {
		trap := c.armAll(at, 1, c.insteadOf(nil))
		var asking sync.WaitGroup
		asking.Go(func() { rebuild(nil) })
		c.survive(trap)
		asking.Wait()
		c.leader(1)
	}
	for _, at := range []fault.Point{fault.MemberAdded, fault.MemberPromoted} {
		meta, _ := c.leader(0)
		c.crashLeaderAt(meta, at, 1, rebuild)
		c.leader(1)
	}
	for at, op := range map[fault.Point]broker.Change{
		fault.Finalized:   {Op: broker.ChangeFinalize},
		fault.NodeChanged: {Op: broker.ChangeActivate, Node: c.nodes[0].life.node.ID()},
	} {
		meta, _ := c.leader(0)
		c.crashLeaderAt(meta, at, 0, func(*crashNode) { c.ask(op) })
	}
	c.same()
}

// crashInDrains moves everything off a node, which a fourth takes over.
func crashInDrains(t *testing.T, otherRole bool) {
	c := newWires(t, nil)
	c.otherRole = otherRole
	for range 4 {
		c.add()
	}
	for _, n := range c.nodes[:3] {
		c.begin(n)
	}
	c.settleSome(c.nodes[:3])
	c.begin(c.nodes[3])
	c.settle()
	c.loadOn()
	for _, at := range []fault.Point{
		fault.GroupPlaced, fault.MemberDemoted, fault.LeadershipGone, fault.MemberRemoved, fault.ReplicaDropped,
	} {
		meta, _ := c.leader(0)
		drained := c.voter(meta)
		id := drained.life.node.ID()
		if at == fault.LeadershipGone {
			c.ask(broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: id})
		}
		c.crashLeaderAt(meta, at, -1, func(*crashNode) {
			for c.ctx.Err() == nil && !c.ask(broker.Change{Op: broker.ChangeDrain, Node: id}) {
				c.pause(200 * time.Millisecond)
			}
		})
		c.whenEmpty(drained)
		for c.ctx.Err() == nil && !c.ask(broker.Change{Op: broker.ChangeActivate, Node: id}) {
			c.pause(200 * time.Millisecond)
		}
	}
	c.verify(c.nodes[3])
}

// voter is a node that votes both for the metadata and in group 1, other than one.
func (c *crashCluster) voter(not *crashNode) (voter *crashNode) {
	c.t.Helper()
	err := poll(c.ctx, func() (bool, error) {
		s, err := not.life.node.Broker().ClusterStatus(c.ctx)
		if err != nil || s.Stale {
			return false, nil
		}
		for _, n := range c.nodes {
			votes := func(m raftlog.Member) bool { return m.Voter && m.Node == n.life.node.ID() }
			if n != not && slices.ContainsFunc(s.Groups[0].Members, votes) && slices.ContainsFunc(s.Groups[1].Members, votes) {
				voter = n
			}
		}
		return voter != nil, nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return voter
}

// whenEmpty waits until a node holds no replica of a data group.
func (c *crashCluster) whenEmpty(n *crashNode) {
	c.t.Helper()
	err := poll(c.ctx, func() (bool, error) {
		v := c.anyLife(c.rng)
		if v == nil {
			return false, nil
		}
		s, err := v.node.Broker().ClusterStatus(c.ctx)
		if err != nil || s.Stale {
			return false, nil
		}
		for _, m := range s.Nodes {
			if m.Node.ID == n.life.node.ID() {
				return m.Reached && len(m.Status.Groups) == 1, nil
			}
		}
		return false, nil
	})
	if err != nil {
		c.t.Fatalf("%s is never empty: %v", n.addr, err)
	}
}

// crashInFoundings founds one cluster after the other. Nodes are crashed where the
// first of them passes a point; all of them must find each other all the same.
func crashInFoundings(t *testing.T, points ...fault.Point) {
	for _, at := range points {
		c := newWires(t, func(cfg *Config) { cfg.Broker.DataGroups = 2 })
		for range 3 {
			c.add()
		}
		first := &trap{at: at, group: -1, hit: make(chan struct{})}
		for _, n := range c.nodes {
			c.beginArmed(n, first)
		}
		if err := c.hit(first); err != nil {
			t.Fatal(err)
		}
		n := first.by
		c.again(n)
		c.settle()
		c.loadOn()
		c.pause(200 * time.Millisecond)
		c.leader(3) // which has been added: there are three nodes
		c.verify(n)
		c.one()
		c.same()
		t.Logf("%s at %s", at, n.addr)
		c.close()
	}
}

// one wants all nodes to be members of the same cluster.
func (c *crashCluster) one() {
	c.t.Helper()
	founders := 0
	for _, n := range c.nodes {
		m := n.life.node.known()
		if m.cluster == "" || m.cluster != c.nodes[0].life.node.known().cluster {
			c.t.Errorf("%s is a member of %q", n.addr, m.cluster)
		}
		if m.founder {
			founders++
		}
	}
	if founders != 1 {
		c.t.Errorf("%d nodes have founded it", founders)
	}
}

func crashInOperations(t *testing.T, otherRole bool) {
	ring := &keyring.Ring{}
	if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
		t.Fatal(err)
	}
	c := newCrashCluster(t, func(cfg *Config) { cfg.Broker.LifecycleDelay, cfg.Keys = time.Second, ring })
	c.otherRole = otherRole
	number := 0
	for _, o := range []struct {
		points  []fault.Point
		prepare bool
		run     func(ctx context.Context, b *broker.Broker, name string) error
	}{
		{[]fault.Point{fault.CreatePrepared, fault.CreateOpened, fault.CreateRecorded, fault.Finished}, false, func(ctx context.Context, b *broker.Broker, name string) error {
			return b.CreateStream(ctx, broker.StreamSpec{Name: name, Shards: 3, RetentionHours: 24})
		}},
		{[]fault.Point{
			fault.ReshardPlanned, fault.ReshardPrepared, fault.ReshardClosed, fault.ReshardFlipped, fault.ReshardOpened, fault.ReshardRecorded,
		}, true, func(ctx context.Context, b *broker.Broker, name string) error {
			_, err := b.UpdateShardCount(ctx, name, 4)
			return err
		}},
		{[]fault.Point{fault.RetentionSet, fault.RetentionRecorded}, true, func(ctx context.Context, b *broker.Broker, name string) error {
			return b.SetRetention(ctx, name, 48, broker.RetentionSet)
		}},
		{[]fault.Point{fault.SealingSet, fault.SealingRecorded}, true, func(ctx context.Context, b *broker.Broker, name string) error {
			return b.StartEncryption(ctx, name, keyring.DefaultAlias)
		}},
		{[]fault.Point{fault.KeepSent, fault.KeepRecorded}, true, func(ctx context.Context, b *broker.Broker, name string) error {
			if err := b.DeleteStream(ctx, name, false); err != nil {
				return err
			}
			c.quiet(name)
			_, err := b.Undo().Undelete(ctx, name, 0, name)
			return err
		}},
		{[]fault.Point{fault.DeleteShards, fault.DeleteRecorded}, true, func(ctx context.Context, b *broker.Broker, name string) error {
			return b.DeleteStream(ctx, name, false)
		}},
	} {
		for _, at := range o.points {
			number++
			name := fmt.Sprintf("stream-%d", number)
			meta, _ := c.leader(0)
			if o.prepare {
				c.create(name, 3)
			}
			c.crashLeaderAt(meta, at, 0, func(*crashNode) {
				ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
				defer cancel()
				_ = o.run(ctx, meta.life.node.Broker(), name) // its answer is lost with the node
			})
			c.quiet(name)
		}
	}
	c.same()
}

// quiet waits until a stream has no operation, or is gone.
func (c *crashCluster) quiet(name string) {
	c.t.Helper()
	var last error
	err := poll(c.ctx, func() (bool, error) {
		v := c.anyLife(c.rng)
		if v == nil {
			return false, nil
		}
		info, err := v.node.Broker().DescribeStream(c.ctx, name)
		last = err
		return err == nil && info.Status == broker.StatusActive || stream.CodeOf(err) == stream.CodeNotFound, nil
	})
	if err != nil {
		c.t.Fatalf("stream %s: %v, %v", name, err, last)
	}
}
