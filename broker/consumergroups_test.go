package broker

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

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
	for i := 0; r.group == "" || coordinatedBy(shardlog.ConsumerGroup{Stream: s.ID, Name: r.group}, n.meta.Founding()) != coordinator; i++ {
		r.group = fmt.Sprint("readers-", i)
	}
	return r
}

// beat sends a heartbeat, and answers with the shards that the member has then.
func (r *readers) beat(member string) (shards []string, err error) {
	r.t.Helper()
	a, err := r.Heartbeat(testContext(r.t), "s", r.group, Heartbeat{
		Member: member, Held: r.has[member], Session: DefaultGroupSession, Start: From{Kind: TrimHorizon},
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
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 2, elapsed: elapsed})
	n.create("s", 8)
	all, sound := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	n.cutOff(2)
	ahead.Add(int64(2 * DefaultGroupSession)) // a is dead
	r.gets("b", sound)
	had := r.has["b"]
	n.coordinators.mu.Lock()
	clear(n.coordinators.of)
	n.coordinators.mu.Unlock()
	if got, err := r.beat("b"); stream.CodeOf(err) != stream.CodeUnavailable {
		t.Errorf("b has %v, %v, though an election may be all that is the matter", got, err)
	}
	ahead.Add(int64(electionsEnd))
	r.gets("b", sound)
	if !slices.Equal(r.has["b"], had) {
		t.Errorf("b had %v and has now %v", had, r.has["b"])
	}
}

// Who stores checkpoints hears of those that were stored while he still waits, though a data
// group has no leader that could store the others.
func TestCheckpointsOfSoundGroupsAreAnswered(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 2, leaderPatience: testPatience})
	n.create("s", 4)
	all, sound := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	n.cutOff(2)
	n.deps.Peers = answers{} // a leader may be elsewhere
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

// behind has a leader read what it had before another led in its place, which it has not heard
// of yet. Its log knows better.
func (n *node) behind(group uint32) {
	n.t.Helper()
	g := n.group(group)
	past := startNode(n.t, storage.NewCrashableMem(), Config{DataGroups: 1}).group(1).machine
	stale := &dataGroup{id: g.id, raft: g.raft, machine: past, coalescer: g.coalescer, trimmer: g.trimmer, reigns: g.reigns, cancel: g.cancel}
	n.hosting.Lock()
	defer n.hosting.Unlock()
	n.setGroup(group, stale)
	n.t.Cleanup(func() {
		n.hosting.Lock()
		defer n.hosting.Unlock()
		n.setGroup(group, g)
	})
}

// A coordinator that was deposed, and does not know a group that was made since, does not make
// it anew: that would move its checkpoints.
func TestDeposedCoordinatorMakesNoGroupAnew(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 2})
	n.create("s", 4)
	all, _ := n.inGroupOne()
	for i := range 100 {
		n.put("s", fmt.Sprint(i), "record")
	}
	r := n.readersOf(1)
	r.gets("a", all)
	had := r.has["a"]
	machines := map[uint32]*shardlog.Machine{1: n.group(1).machine, 2: n.group(2).machine}
	n.behind(1)
	n.coordinators.mu.Lock()
	clear(n.coordinators.of)
	n.coordinators.mu.Unlock()
	if _, err := n.Heartbeat(testContext(t), "s", r.group, Heartbeat{Member: "b", Session: DefaultGroupSession, Start: From{Kind: Latest}}); err != nil {
		t.Log("a deposed coordinator:", err)
	}
	s, _ := n.meta.Stream("s")
	for _, l := range had {
		sh, err := n.shardNamed(testContext(t), &s, l.Shard)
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
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 2})
	n.create("s", 4)
	all, _ := n.inGroupOne()
	for i := range 100 {
		n.put("s", fmt.Sprint(i), "record")
	}
	ctx, r := testContext(t), n.readersOf(1)
	s, _ := n.meta.Stream("s")
	late := &coordination{coordinator: &coordinator{of: shardlog.ConsumerGroup{Stream: s.ID, Name: r.group}}, b: n.Local(), data: n.group(1), s: s}
	seen, err := late.epochs(ctx, late.indexes())
	if err != nil {
		t.Fatal(err)
	}
	r.gets("a", all)
	for _, begin := range []From{{Kind: Latest}, {Kind: TrimHorizon}} {
		_, err := late.make(ctx, "s", begin, seen)
		wantCode(t, err, stream.CodeUnavailable, "")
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
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 2})
	n.create("s", 4)
	for i := range 100 {
		n.put("s", fmt.Sprint(i), "record")
	}
	ctx := testContext(t)
	s, _ := n.meta.Stream("s")
	c := &coordination{coordinator: &coordinator{of: shardlog.ConsumerGroup{Stream: s.ID, Name: n.readersOf(1).group}}, b: n.Local(), data: n.group(1), s: s}
	seen, err := c.epochs(ctx, c.indexes())
	if err == nil {
		_, err = c.make(ctx, "s", From{Kind: TrimHorizon}, seen)
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.make(ctx, "s", From{Kind: Latest}, seen)
	wantCode(t, err, stream.CodeUnavailable, "")
	known, err := n.progress(ctx, s, c.of, c.indexes(), false)
	if err != nil || len(known) != 4 || slices.ContainsFunc(known, func(p progress) bool { return p.Next != 0 }) {
		t.Errorf("the group does not begin at the horizon: %+v, %v", known, err)
	}
}

func TestResetMayNameAShardTwice(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1})
	n.create("s", 2)
	all, _ := n.inGroupOne()
	r := n.readersOf(1)
	r.gets("a", all)
	if err := n.ResetConsumerGroup(testContext(t), "s", r.group, From{Kind: Latest}, []string{all[0], all[1], all[0]}); err != nil {
		t.Error(err)
	}
}

// Calls about groups that are not there leave nothing behind, however many they are.
func TestNothingIsKeptOfGroupsThatAreNotThere(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1})
	n.create("s", 1)
	for i := range 10 {
		group := fmt.Sprint("none-", i)
		_, err := n.ConsumerGroup(testContext(t), "s", group)
		wantCode(t, err, stream.CodeNotFound, group)
		if _, err := n.Heartbeat(testContext(t), "s", group, Heartbeat{Member: "a", Leave: true}); err != nil {
			t.Error(err)
		}
	}
	n.coordinators.mu.Lock()
	defer n.coordinators.mu.Unlock()
	if kept := len(n.coordinators.of); kept != 0 {
		t.Errorf("%d groups are kept in memory", kept)
	}
}
