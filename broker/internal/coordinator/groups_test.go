package coordinator

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type node struct {
	*Service
	t    *testing.T
	node *testnode.Node
}

// start returns a node with a stream "s" that has 25 records in each shard.
func start(t *testing.T, cfg testnode.Config, shards int) *node {
	t.Helper()
	n := &node{t: t}
	n.node = testnode.Start(t, cfg, func(l *testnode.Node) {
		n.Service = New(l.Groups, fetch.New(l.Groups, l.Throttle, l.Keys, fetch.Config{}))
	})
	for _, sh := range n.node.Create("s", shards).OpenShards() {
		for range 25 {
			n.node.Append(sh, "record")
		}
	}
	return n
}

// readers is a consumer group of stream s, and what its members have.
type readers struct {
	*node
	group string
	has   map[string][]HeldLease
}

// readersOf makes a group that a data group coordinates.
func (n *node) readersOf(coordinator uint32) *readers {
	n.t.Helper()
	s, ok := n.meta.Stream("s")
	if !ok {
		n.t.Fatal("no stream s")
	}
	r := &readers{node: n, has: map[string][]HeldLease{}}
	for i := 0; r.group == "" || n.placement(s).groupFor(r.group) != coordinator; i++ {
		r.group = fmt.Sprint("readers-", i)
	}
	return r
}

// beat sends a heartbeat, and answers with the shards that the member has then.
func (r *readers) beat(member string) (shards []string, err error) {
	r.t.Helper()
	a, err := r.Heartbeat(clustertest.Context(r.t), "s", r.group, Heartbeat{
		Member: member, Held: r.has[member], Session: DefaultGroupSession, Start: stream.From{Kind: stream.TrimHorizon},
	})
	if err != nil {
		return nil, err
	}
	r.has[member] = nil
	for _, l := range a.Leases {
		shards = append(shards, stream.ShardName(l.Shard))
		r.has[member] = append(r.has[member], HeldLease{Shard: stream.ShardName(l.Shard), Epoch: l.Epoch})
	}
	slices.Sort(shards)
	return shards, nil
}

// gets wants a member to have exactly these shards after a few heartbeats.
func (r *readers) gets(member string, want []string) {
	r.t.Helper()
	var got []string
	var err error
	for range 3 {
		if got, err = r.beat(member); err == nil && slices.Equal(got, want) {
			return
		}
	}
	r.t.Errorf("%s has %v, %v, and not %v", member, got, err, want)
}

// inGroupOne are the names of all shards of s, and of those in data group 1.
func (n *node) inGroupOne() (all, sound []string) {
	s, _ := n.meta.Stream("s")
	for _, sh := range s.OpenShards() {
		all = append(all, sh.ID.Name())
		if sh.Group == 1 {
			sound = append(sound, sh.ID.Name())
		}
	}
	return all, sound
}

// A data group without a leader holds up the reading of its own shards, and of no others,
// also when another node begins to coordinate.
func TestConsumersOfSoundGroupsGoOn(t *testing.T) {
	var ahead atomic.Int64
	elapsed := func() time.Duration { return coalesce.System().Elapsed() + time.Duration(ahead.Load()) }
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 2, Elapsed: elapsed}}, 8)
	all, sound := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	clustertest.CutOff(t, n.cluster, 2)
	ahead.Add(int64(2 * DefaultGroupSession)) // a is dead
	r.gets("b", sound)
	had := r.has["b"]
	n.table.mu.Lock()
	clear(n.table.of)
	n.table.mu.Unlock()
	if got, err := r.beat("b"); stream.CodeOf(err) != stream.CodeUnavailable {
		t.Errorf("b has %v, %v, though an election may be all that is the matter", got, err)
	}
	ahead.Add(int64(unreadableTimeout))
	r.gets("b", sound)
	if !slices.Equal(r.has["b"], had) {
		t.Errorf("b had %v and has now %v", had, r.has["b"])
	}
}

// Who stores checkpoints hears of those that were stored while he still waits, though a data
// group has no leader that could store the others.
func TestCheckpointsOfSoundGroupsAreAnswered(t *testing.T) {
	n := start(t, testnode.Config{Peers: clustertest.Silent, Cluster: cluster.Config{DataGroups: 2, LeaderTimeout: clustertest.Timeout}}, 4)
	all, sound := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	clustertest.CutOff(t, n.cluster, 2)
	var at []GroupCheckpoint
	for _, l := range r.has["a"] {
		at = append(at, GroupCheckpoint{HeldLease: l, Next: 1})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	errs, err := n.Checkpoint(ctx, "s", r.group, "a", at)
	if err != nil || ctx.Err() != nil {
		t.Fatalf("%v; the caller is gone: %v", err, ctx.Err())
	}
	for i, l := range r.has["a"] {
		if slices.Contains(sound, l.Shard) != (errs[i] == nil) || errs[i] != nil && !stream.CodeOf(errs[i]).Retryable() {
			t.Errorf("the checkpoint of %s: %v", l.Shard, errs[i])
		}
	}
}

// behind makes the leader of a group read an outdated state, as if it had been deposed without
// learning of it. Its log knows better.
func (n *node) behind(group uint32) {
	past := testnode.Start(n.t, testnode.Config{}, func(*testnode.Node) {})
	n.groups.Get(group).Machine = past.Groups.Get(1).Machine
}

// A coordinator that was deposed, and does not know a group that was made since, does not make
// it anew: that would move its checkpoints.
func TestDeposedCoordinatorMakesNoGroupAnew(t *testing.T) {
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 2}}, 4)
	all, _ := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	had := r.has["a"]
	machines := map[uint32]*shardlog.Machine{1: n.groups.Get(1).Machine, 2: n.groups.Get(2).Machine}
	n.behind(1)
	n.table.mu.Lock()
	clear(n.table.of)
	n.table.mu.Unlock()
	if _, err := n.Heartbeat(clustertest.Context(t), "s", r.group, Heartbeat{Member: "b", Session: DefaultGroupSession, Start: stream.From{Kind: stream.Latest}}); err != nil {
		t.Log("a deposed coordinator:", err)
	}
	s, _ := n.meta.Stream("s")
	for _, l := range had {
		sh, err := n.shardNamed(clustertest.Context(t), &s, l.Shard)
		if err != nil {
			t.Fatal(err)
		}
		p, err := machines[sh.Group].Checkpoint(shardlog.ConsumerGroup{Stream: s.ID, Name: r.group}, sh.ID.Index)
		if err != nil || p.Epoch != l.Epoch || p.Next != 0 {
			t.Errorf("the checkpoint of %s, leased with epoch %d, became %+v, %v", l.Shard, l.Epoch, p, err)
		}
	}
}

// A coordinator finds that a group is not there, and is held up while another makes it and
// members read. What it sends afterwards takes them neither back nor past records.
func TestLateMakingMovesNothing(t *testing.T) {
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 2}}, 4)
	all, _ := n.inGroupOne()
	ctx, r := clustertest.Context(t), n.readersOf(1)
	s, _ := n.meta.Stream("s")
	late := &session{groupState: &groupState{of: shardlog.ConsumerGroup{Stream: s.ID, Name: r.group}}, svc: n.Service, data: n.groups.Get(1), s: s}
	seen, err := late.fences(ctx, late.indexes())
	if err != nil {
		t.Fatal(err)
	}
	r.gets("a", all)
	for _, begin := range []stream.From{{Kind: stream.Latest}, {Kind: stream.TrimHorizon}} {
		_, err := late.create(ctx, groupCall{Stream: "s"}, begin, seen)
		clustertest.WantCode(t, err, stream.CodeUnavailable, "")
		for _, l := range r.has["a"] {
			errs, err := n.Checkpoint(ctx, "s", r.group, "a", []GroupCheckpoint{{HeldLease: l, Next: 1}})
			if err != nil || errs[0] != nil {
				t.Errorf("after a start at %+v the reader of %s does not go on: %v, %v", begin, l.Shard, errs, err)
			}
		}
	}
}

// Shards that nobody has leased yet, as children that wait for their parents, are safe from it too.
func TestLateMakingSkipsNothingThatWaits(t *testing.T) {
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 2}}, 4)
	ctx := clustertest.Context(t)
	s, _ := n.meta.Stream("s")
	c := &session{groupState: &groupState{of: shardlog.ConsumerGroup{Stream: s.ID, Name: n.readersOf(1).group}}, svc: n.Service, data: n.groups.Get(1), s: s}
	seen, err := c.fences(ctx, c.indexes())
	if err == nil {
		_, err = c.create(ctx, groupCall{Stream: "s"}, stream.From{Kind: stream.TrimHorizon}, seen)
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.create(ctx, groupCall{Stream: "s"}, stream.From{Kind: stream.Latest}, seen)
	clustertest.WantCode(t, err, stream.CodeUnavailable, "")
	known, err := n.progress(ctx, s, c.of, c.indexes(), false)
	if err != nil || len(known) != 4 || slices.ContainsFunc(known, func(p progress) bool { return p.Next != 0 }) {
		t.Errorf("the group does not begin at the horizon: %+v, %v", known, err)
	}
}

func TestResetMayNameAShardTwice(t *testing.T) {
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 1}}, 2)
	all, _ := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	if err := n.ResetConsumerGroup(clustertest.Context(t), "s", r.group, stream.From{Kind: stream.Latest}, []string{all[0], all[1], all[0]}); err != nil {
		t.Error(err)
	}
}

// Calls about groups that are not there leave nothing behind, however many they are.
func TestNothingIsKeptOfGroupsThatAreNotThere(t *testing.T) {
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 1}}, 1)
	for i := range 10 {
		group := fmt.Sprint("none-", i)
		_, err := n.ConsumerGroup(clustertest.Context(t), "s", group)
		clustertest.WantCode(t, err, stream.CodeNotFound, group)
		if _, err := n.Heartbeat(clustertest.Context(t), "s", group, Heartbeat{Member: "a", Leave: true}); err != nil {
			t.Error(err)
		}
	}
	n.table.mu.Lock()
	defer n.table.mu.Unlock()
	if kept := len(n.table.of); kept != 0 {
		t.Errorf("%d groups are kept in memory", kept)
	}
}

// A reset locks the consumer group's session, so heartbeats would lapse if it waited for an election.
func TestResetAwaitsNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, testnode.Config{Peers: clustertest.Silent, Cluster: cluster.Config{DataGroups: 2}}, 4)
		all, _ := n.inGroupOne()
		r := n.readersOf(1)
		r.gets("a", all)
		clustertest.CutOff(t, n.cluster, 2)
		of, _ := n.meta.Stream("s")
		session, err := n.coordinate(t.Context(), groupCall{Of: shardlog.ConsumerGroup{Stream: of.ID, Name: r.group}, Stream: "s"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer session.unlock()
		begun := time.Now()
		_, err = session.fences(t.Context(), session.indexes())
		if took := time.Since(begun); stream.CodeOf(err) != stream.CodeUnavailable || took > 4*time.Second {
			t.Errorf("got %v after %v, want a retryable error before an election could end", err, took)
		}
	})
}

func TestNextCoordinatorRestoresNoMemberThatHasLeft(t *testing.T) {
	n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 1}}, 2)
	ctx := clustertest.Context(t)
	all, _ := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	for _, member := range []string{"b", "a", "a"} { // a gives a shard back, which b never takes
		if _, err := r.beat(member); err != nil {
			t.Fatal(err)
		}
	}
	for _, member := range []string{"a", "b"} {
		if _, err := n.Heartbeat(ctx, "s", r.group, Heartbeat{Member: member, Leave: true}); err != nil {
			t.Fatal(err)
		}
	}
	n.table.mu.Lock()
	clear(n.table.of)
	n.table.mu.Unlock()
	if group, err := n.ConsumerGroup(ctx, "s", r.group); err != nil || len(group.Members) > 0 {
		t.Errorf("the group has the members %+v, %v", group.Members, err)
	}
	r.gets("c", all)
}

func TestSweepDoesNotReviveAnExpiredMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		elapsed := func() time.Duration { return time.Since(began) }
		n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 1, Elapsed: elapsed}}, 2)
		all, _ := n.inGroupOne()
		r := n.readersOf(1)
		r.gets("a", all)
		time.Sleep(2 * DefaultGroupSession)
		if err := n.DropOrphans(t.Context()); err != nil {
			t.Fatal(err)
		}
		if group, err := n.ConsumerGroup(t.Context(), "s", r.group); err != nil || len(group.Members) > 0 {
			t.Errorf("the group has the members %+v, %v", group.Members, err)
		}
		r.gets("b", all)
	})
}
