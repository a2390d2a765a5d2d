package coordinator

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/internal/testnode"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

// withMoves runs a test in simulated time on three data groups. Shard 0 of s is in group 1 and shard 1 in
// group 2. Member a holds both, and group 3 coordinates.
func withMoves(t *testing.T, test func(ctx context.Context, r *readers)) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		n := start(t, testnode.Config{Cluster: cluster.Config{DataGroups: 3, Elapsed: func() time.Duration { return time.Since(began) }}}, 2)
		n.must(n.cluster.UseNewestVersion(t.Context()))
		r := n.readersOf(3)
		all, inOne := n.inGroupOne()
		if !slices.Equal(inOne, all[:1]) || n.node.Active("s").Shards()[1].Group != 2 {
			t.Fatal("the shards are in other groups than the tests assume")
		}
		r.gets("a", all)
		test(t.Context(), r)
	})
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) shard0() *metadata.Shard { return n.node.Active("s").Shards()[0] }

// moveTo moves shard 0, and then appends records to it.
func (n *node) moveTo(group uint32, records int) {
	n.t.Helper()
	n.must(n.node.Control.MoveShards(n.t.Context(), n.shard0().ID.Stream, []spans.Move{{To: group}}))
	for range records {
		n.node.Append(n.shard0(), "record")
	}
}

// fence takes only the first step of a move of shard 0.
func (n *node) fence(to uint32) {
	sh := n.shard0()
	_, err := n.groups.Do(n.t.Context(), sh.Group, shardlog.FenceShards{Shards: []handover.Departure{{ID: sh.ID, To: to, Moves: sh.History.Count()}}}, false)
	n.must(err)
}

// duringMove starts f while shard 0 is between two groups, and expects it to succeed.
func (n *node) duringMove(to uint32, f func() error) {
	n.t.Helper()
	n.fence(to)
	var call sync.WaitGroup
	var err error
	call.Go(func() { err = f() })
	time.Sleep(300 * time.Millisecond)
	n.moveTo(to, 0)
	call.Wait()
	n.must(err)
}

func (r *readers) save(next stream.Position) error {
	errs, err := r.Checkpoint(r.t.Context(), "s", r.group, "a", []GroupCheckpoint{{HeldLease: r.has["a"][0], Next: next}})
	return errors.Join(append(errs, err)...)
}

// outdated returns a session whose metadata will not follow later moves.
func (r *readers) outdated() *session {
	s := r.node.node.Active("s")
	return &session{groupState: &groupState{of: shardlog.ConsumerGroup{Stream: s.ID, Name: r.group}}, svc: r.Service, s: s}
}

// stored reads the checkpoint of shard 0 from its head.
func (r *readers) stored() shardlog.Checkpoint {
	p, err := r.groups.Get(r.shard0().Group).Machine.Checkpoint(r.outdated().of, 0)
	r.must(err)
	return p
}

func TestCallsWaitForAMove(t *testing.T) {
	withMoves(t, func(ctx context.Context, r *readers) {
		want := func(after, owner string, next stream.Position) {
			if p := r.stored(); p.Owner.ID != owner || p.Next != next {
				r.t.Errorf("after %s: %+v", after, p)
			}
		}
		beat := func(b Heartbeat) func() error {
			return func() error { _, err := r.Heartbeat(ctx, "s", r.group, b); return err }
		}
		r.duringMove(2, func() error { return r.save(5) })
		want("a checkpoint", "a", 5)

		had := r.has["a"]
		r.table.sweep(0, func(*groupState) bool { return false })
		r.duringMove(1, func() error { _, err := r.beat("a"); return err })
		if !slices.Equal(r.has["a"], had) {
			r.t.Errorf("a new coordinator changed the leases from %v to %v", had, r.has["a"])
		}
		r.duringMove(3, func() error { return r.ResetConsumerGroup(ctx, "s", r.group, stream.From{Kind: stream.Latest}, nil) })
		want("a reset", "a", 26)
		r.duringMove(2, beat(Heartbeat{Member: "a", Leave: true}))
		want("leaving", "", 26)
		r.duringMove(1, func() error { return r.DeleteConsumerGroup(ctx, "s", r.group, false) })
		r.moveTo(2, 0) // which has an outdated copy
		want("a deletion", "", 0)
		r.duringMove(3, beat(Heartbeat{Member: "b", Session: DefaultGroupSession, Start: stream.From{Kind: stream.AtTimestamp, TimestampMs: r.cluster.NowMs()}}))
		_, err := r.beat("b")
		r.must(err)
		want("a creation", "b", 26)
	})
}

func TestStalledMoveHoldsUpOnlyItsShard(t *testing.T) {
	withMoves(t, func(ctx context.Context, r *readers) {
		all, _ := r.inGroupOne()
		r.fence(2)
		errs, err := r.Checkpoint(ctx, "s", r.group, "a", []GroupCheckpoint{{HeldLease: r.has["a"][0], Next: 2}, {HeldLease: r.has["a"][1], Next: 2}})
		r.must(errors.Join(err, errs[1]))
		clustertest.WantCode(r.t, errs[0], stream.CodeUnavailable, "is moving")
		time.Sleep(2 * DefaultGroupSession)
		r.gets("b", all[1:])
		r.moveTo(2, 0)
		r.gets("b", all)
		clustertest.WantCode(r.t, r.save(3), stream.CodeFenced, "")
	})
}

func TestOutdatedCheckpointIsNotRead(t *testing.T) {
	withMoves(t, func(ctx context.Context, r *readers) {
		late := r.outdated()
		r.moveTo(2, 0)
		r.must(r.save(9))
		if known, err := late.progress(ctx, []uint32{0}); err != nil || len(known) != 1 || known[0].Next != 9 {
			r.t.Errorf("got %+v, %v", known, err)
		}
	})
}

func TestFencesFollowAMove(t *testing.T) {
	withMoves(t, func(ctx context.Context, r *readers) {
		all, _ := r.inGroupOne()
		for range 5 { // the source's epochs run ahead of the target's
			r.must(r.ResetConsumerGroup(ctx, "s", r.group, stream.From{Kind: stream.TrimHorizon}, all[:1]))
		}
		late := r.outdated()
		seen, err := late.fences(ctx, late.indexes())
		r.must(err)
		r.moveTo(2, 0)
		if reset, err := late.reset(ctx, stream.From{Kind: stream.AtTimestamp, TimestampMs: r.cluster.NowMs() - 1000}, seen); err != nil || len(reset) != 2 {
			r.t.Fatalf("a move alone fenced a reset: %v, %v", reset, err)
		}
		before := r.stored()
		for _, group := range []uint32{3, 1} {
			r.moveTo(group, 0)
			_, err = late.reset(ctx, stream.From{Kind: stream.Latest}, seen)
			clustertest.WantCode(r.t, err, stream.CodeUnavailable, "changed concurrently")
			clustertest.WantCode(r.t, late.drop(ctx, seen), stream.CodeUnavailable, "changed concurrently")
			if p := r.stored(); p.Epoch != before.Epoch || p.Next > 1 {
				r.t.Errorf("a late command changed %+v to %+v", before, p)
			}
		}
	})
}

func TestLagCoversAllSpansOnce(t *testing.T) {
	withMoves(t, func(ctx context.Context, r *readers) {
		for _, group := range []uint32{2, 1, 3, 2} {
			time.Sleep(time.Second)
			r.moveTo(group, 10)
		}
		sh := r.shard0()
		check := func(next stream.Position, records uint64, seconds int64) {
			r.must(r.save(next))
			state, err := r.ConsumerGroup(ctx, "s", r.group)
			r.must(err)
			got := []lag{{state.Shards[0].LagRecords, state.Shards[0].LagMs}}
			for _, l := range r.GroupLags() {
				if l.Shard == 0 {
					got = append(got, lag{l.Records, l.Ms})
				}
			}
			for group := range uint32(3) {
				count, ms, err := r.ShardLag(group+1, sh.ID, next)
				r.must(err)
				got = append(got, lag{count, ms})
			}
			if len(got) != 5 || slices.ContainsFunc(got, func(l lag) bool { return l.Records != records || (l.Ms+500)/1000 != seconds }) {
				r.t.Errorf("from %d: got %v, want five times %d records and %d s", next, got, records, seconds)
			}
		}
		check(6, 60, 4)
		for i, span := range sh.History.Earlier() {
			check(span.Last, uint64(41-10*i), int64(4-i))
			check(span.Last+1, uint64(40-10*i), int64(3-i))
		}
	})
}

func TestLagIsEstimatedWhileAnEarlierGroupIsDown(t *testing.T) {
	withMoves(t, func(ctx context.Context, r *readers) {
		r.moveTo(2, 10)
		r.must(r.save(6))
		clustertest.CutOff(r.t, r.cluster, 1)
		if state, err := r.ConsumerGroup(ctx, "s", r.group); err != nil || state.Shards[0].LagRecords != 30 {
			r.t.Errorf("got %+v, %v", state.Shards, err)
		}
	})
}
