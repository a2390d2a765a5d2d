package shardlog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/core/tier/tiertest"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// tiered takes the steps of the leader's loop one at a time.
type tiered struct {
	*replica
	remote   *tiertest.Store
	client   *tier.Client
	at       Stamp
	commit   func(Command) any
	attempts uint64
}

func withTier(r *replica) *tiered {
	x := &tiered{replica: r, remote: &tiertest.Store{}, at: Stamp{Term: 1, Ms: 1000}}
	x.commit = func(c Command) any { return x.do(x.at, c) }
	x.client = tier.NewClient(x.remote, 0)
	r.t.Cleanup(x.client.Close)
	r.m.cfg.Tier = x.client
	return x
}

var otherStream = stream.ShardID{Stream: 8}

// twoStreams returns a replica with one closed segment that holds two streams.
func twoStreams(t *testing.T) (*tiered, SegmentID) {
	x := withTier(newReplica(t, 0))
	x.indexed = true
	x.opened(x.at, spec(0, 48), ShardSpec{ID: otherStream, RetentionHours: 100})
	x.put(x.at, id(0), texts("a", 3))
	x.put(x.at, otherStream, texts("b", 3))
	seg := x.m.Segments()[0].SegmentID
	x.want(false, "announce an open segment", x.on(tierstate.Begin, x.object(seg, 7)))
	x.want(true, "close", x.segment(tierstate.Close, seg))
	return x, seg
}

func (x *tiered) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatalf("%v", err)
	}
}

func (x *tiered) want(want bool, what string, accepted bool) {
	x.t.Helper()
	if accepted != want {
		x.t.Fatalf("%s: accepted = %t, want %t", what, accepted, want)
	}
}

func (x *tiered) segment(op tierstate.Op, id SegmentID) bool {
	return x.commit(Tier{tierstate.Command{Op: op, Segment: tierstate.SegmentID(id)}}).(Answer).Refused == 0
}

func (x *tiered) on(op tierstate.Op, objects ...tierstate.Object) bool {
	return x.commit(Tier{tierstate.Command{Op: op, NowMs: x.at.Ms, Objects: objects}}).(Answer).Refused == 0
}

func (x *tiered) object(id SegmentID, of stream.StreamID) tierstate.Object {
	x.attempts++
	return tierstate.Object{State: tierstate.Uploading, Stream: of, Segment: tierstate.SegmentID(id), Attempt: x.attempts}
}

// write announces and uploads an object, but does not commit it.
func (x *tiered) write(id SegmentID, of stream.StreamID) (o tierstate.Object, announced bool) {
	if o = x.object(id, of); !x.on(tierstate.Begin, o) {
		return o, false
	}
	ref, err := tier.Upload(context.Background(), x.client, o.Name(1), func(w *tier.Writer) error {
		w.Compress(frames.Codec(o.Attempt % 3)) // each leader may see another setting
		return Regroup(x.store, 1, id, of, func(shard stream.ShardID, b stream.Block, before uint64) error {
			o.Add(shard.Index, b)
			return w.Add(shard, b, before)
		})
	})
	x.must(err)
	o.Bytes, o.IndexBytes, o.Sum = ref.Bytes, ref.IndexBytes, ref.Sum
	return o, true
}

func (x *tiered) upload(id SegmentID) {
	x.segment(tierstate.Close, id)
	streams, err := x.m.LiveStreams(id)
	x.must(err)
	for _, of := range streams {
		if o, announced := x.write(id, of); announced {
			x.want(true, "commit", x.on(tierstate.Commit, o))
		}
	}
}

func (x *tiered) evict(id SegmentID) {
	x.upload(id)
	x.want(true, "evict", x.segment(tierstate.Evict, id))
}

func (x *tiered) evicted() (all []tierstate.Object) {
	x.must(tierstate.EachEvicted(x.store, 1, nil, func(o tierstate.Object) error { all = append(all, o); return nil }))
	return all
}

func (x *tiered) totals() tierstate.Totals {
	totals, err := tierstate.ReadTotals(x.store, 1)
	x.must(err)
	return totals
}

// collect proposes to remove everything, and deletes the objects that the state machine gives up.
func (x *tiered) collect() {
	var trim Trim
	for _, s := range x.m.Segments() {
		trim.Segments = append(trim.Segments, s.SegmentID)
	}
	x.commit(trim)
	x.on(tierstate.Expire, x.evicted()...)
	due, err := tierstate.Due(x.store, 1, x.at.Ms)
	x.must(err)
	for _, o := range due {
		x.remote.Set(o.Name(1), nil)
	}
	x.want(true, "forget", x.on(tierstate.Forget, due...))
}

func TestEvictionNeedsEveryLiveStream(t *testing.T) {
	x, seg := twoStreams(t)
	o, _ := x.write(seg, 7)
	x.want(true, "commit", x.on(tierstate.Commit, o))
	x.want(false, "evict without the second object", x.segment(tierstate.Evict, seg))
	x.write(seg, 8)
	x.want(false, "evict before the second commit", x.segment(tierstate.Evict, seg))
	x.commit(DeleteShards{Shards: []stream.ShardID{otherStream}})
	x.want(true, "evict after the second stream is deleted", x.segment(tierstate.Evict, seg))
	if got, want := x.totals(), (tierstate.Totals{Objects: 1, Bytes: o.Bytes, EvictedBytes: o.Bytes, Garbage: 1}); got != want {
		t.Errorf("totals are %+v, want %+v", got, want)
	}
	for _, op := range []tierstate.Op{tierstate.Begin, tierstate.Commit, tierstate.Discard, tierstate.Expire, tierstate.Forget} {
		for o.State = tierstate.Uploading; o.State <= tierstate.Garbage; o.State++ {
			x.want(false, fmt.Sprintf("operation %d on an evicted object named in state %d", op, o.State), x.on(op, o))
		}
	}
	if got := x.readAll(id(0), 0, 0, 10); len(got) != 3 {
		t.Errorf("read %v, want 3 records", got)
	}
}

func TestDiscardedUploadCannotBeCommitted(t *testing.T) {
	x, seg := twoStreams(t)
	late, _ := x.write(seg, 7)
	x.want(true, "discard", x.on(tierstate.Discard, late))
	x.want(false, "commit after the discard", x.on(tierstate.Commit, late))
	next, _ := x.write(seg, 7)
	x.want(false, "commit in place of the next attempt", x.on(tierstate.Commit, late))
	x.want(true, "commit the next attempt", x.on(tierstate.Commit, next))
	x.want(false, "discard that has lost the race with the commit", x.on(tierstate.Discard, next))
}

func TestEvictedObjectsExpireByTheirOwnStream(t *testing.T) {
	x, seg := twoStreams(t)
	x.evict(seg)
	a, b := x.evicted()[0], x.evicted()[1]
	x.commit(SetRetention{Shards: []stream.ShardID{id(0)}, Hours: 200})
	x.at.Ms += 101 * msPerHour
	untrusted := x.commit(Tier{tierstate.Command{Op: tierstate.Expire, Objects: []tierstate.Object{b}}})
	x.want(false, "expire by a clock that is not trusted", untrusted.(Answer).Refused == 0)
	x.want(false, "expire after retention was raised", x.on(tierstate.Expire, a))
	x.want(true, "expire the other stream of the segment", x.on(tierstate.Expire, b))
}

func TestRaiseKeepsOnlyEvictedObjects(t *testing.T) {
	x, seg := twoStreams(t)
	abandoned, _ := x.write(seg, 7)
	x.on(tierstate.Discard, abandoned)
	x.evict(seg)
	want := x.totals()
	want.Garbage = 0
	x.put(x.at, id(0), texts("c", 1))
	local := x.m.Segments()[0].SegmentID
	x.upload(local)
	x.do(Stamp{Term: 1}, Raise{To: 1 << 50})
	if got := x.totals(); got != want {
		t.Errorf("totals are %+v, want %+v", got, want)
	}
	x.want(false, "evict by an upload from before the recovery", x.segment(tierstate.Evict, local))
	x.put(x.at, id(0), texts("d", 1))
	x.evict(local)
	if got := x.readAll(id(0), 0, 0, 10); len(got) != 5 {
		t.Errorf("read %v, want 5 records", got)
	}
}

func TestUnreadableObjectIsNamed(t *testing.T) {
	x, seg := twoStreams(t)
	x.evict(seg)
	local := x.m.NextPosition()
	x.put(x.at, id(0), texts("c", 1))
	x.m.cfg.OnCorrupt = func(err error) { t.Errorf("the replica was blamed: %v", err) }
	name := x.evicted()[0].Name(1)
	flipped := slices.Clone(x.remote.Get(name))
	flipped[20] ^= 1
	for what, damage := range map[string]func(){
		"missing":   func() { x.remote.Set(name, nil) },
		"corrupt":   func() { x.remote.Set(name, flipped) },
		"--tier-to": func() { x.m.cfg.Tier = nil },
	} {
		x.m.cfg.Tier = tier.NewClient(x.remote, 0)
		t.Cleanup(x.m.cfg.Tier.Close)
		damage()
		if _, _, err := x.m.Read(id(0), 0, 0, 10, 1<<20); err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), what) {
			t.Errorf("got error %v, want one with %q and the object's name", err, what)
		}
		if got := x.readAll(id(0), local, 0, 10); len(got) != 1 {
			t.Errorf("%s: read %v of the local records", what, got)
		}
	}
}

func TestRegroupReportsAMissingRow(t *testing.T) {
	inBothLayouts(t, func(t *testing.T, r *replica) {
		x := withTier(r)
		x.opened(x.at, spec(0, 24))
		x.put(x.at, id(0), texts("a", 1))
		seg := x.m.Segments()[0].SegmentID
		x.segment(tierstate.Close, seg)
		b := x.store.NewBatch()
		b.DeleteRange(key.AllBlockBounds(1))
		r.commit(b, false)
		if err := Regroup(x.store, 1, seg, 7, nil); !errors.Is(err, storage.ErrCorrupt) {
			t.Errorf("got %v, want corruption", err)
		}
	})
}

// interrupting calls a function before the nth iterator is opened.
type interrupting struct {
	*storage.Store
	n int
	f func()
}

func (r *interrupting) NewIter(lo, hi []byte) (*storage.Iter, error) {
	if r.n--; r.n == 0 {
		r.f()
	}
	return r.Store.NewIter(lo, hi)
}

func TestEvictionDuringARead(t *testing.T) {
	for n := 1; n <= 5; n++ {
		inBothLayouts(t, func(t *testing.T, r *replica) {
			x := withTier(r)
			x.opened(x.at, spec(0, 24))
			for i := range 3 {
				x.put(x.at, id(0), texts("a", 2))
				x.upload(x.m.Segments()[i].SegmentID)
			}
			want, segments := x.readAll(id(0), 0, 0, 100), x.m.Segments()
			x.m.store = &interrupting{x.store, n, func() {
				x.evict(segments[0].SegmentID)
				x.evict(segments[1].SegmentID)
			}}
			if got := x.readAll(id(0), 0, 0, 100); !slices.Equal(got, want) || len(x.evicted()) != 2 {
				t.Errorf("with an eviction before iterator %d: read %v, want %v", n, got, want)
			}
		})
	}
}

// TestTierModel evicts segments of all layouts in any order while retention changes interleave the
// classes, and compares reads with a list of what was put.
func TestTierModel(t *testing.T) {
	testenv.SlowUnderRace(t)
	for seed := range uint64(testenv.Size(12, 300)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			x, rng := withTier(newReplica(t, 0)), rand.New(rand.NewPCG(seed, 0))
			shards := []stream.ShardID{id(0), id(1), id(9), otherStream}
			x.opened(x.at, spec(0, 24), spec(1, 24), spec(9, 24), ShardSpec{ID: otherStream, RetentionHours: 48})
			model := map[stream.ShardID][]got{}
			for step := range 150 {
				x.at.Ms += rng.Int64N(2) * msPerHour
				x.indexed = step > int(seed%3)*50
				switch op, segments := rng.IntN(14), x.m.Segments(); {
				case op == 0:
					x.commit(SetRetention{Shards: shards[:3], Hours: []uint32{24, 48, 400}[rng.IntN(3)]})
				case op == 1 && len(segments) > 0:
					x.upload(segments[rng.IntN(len(segments))].SegmentID)
				case op == 2 && len(segments) > 0:
					x.evict(segments[rng.IntN(len(segments))].SegmentID)
				case op == 3:
					x.collect()
					x.start()
					x.m.cfg.Tier = x.client
				case op == 4:
					x.putModel(rng, model, shards[3:])
				default:
					first := rng.IntN(3)
					x.putModel(rng, model, shards[first:first+1+rng.IntN(3-first)])
				}
				shard := shards[rng.IntN(len(shards))]
				x.compare(rng, shard, model[shard])
			}
			follower := newReplica(t, 0)
			for _, e := range x.log {
				follower.append(e)
			}
			for left := len(x.log); left > 0; left = len(x.log) - follower.applied {
				follower.apply(min(left, 1+rng.IntN(60)))
			}
			if follower.dump() != x.dump() {
				t.Error("a replica that applies larger batches has other rows")
			}
			x.at.Ms += 401 * msPerHour
			if x.collect(); x.totals() != (tierstate.Totals{}) || len(x.remote.Names()) > 0 {
				t.Errorf("after everything has expired: %+v, objects %v", x.totals(), x.remote.Names())
			}
		})
	}
}

// putModel appends one entry with a block for each of a stream's given shards.
func (x *tiered) putModel(rng *rand.Rand, model map[stream.ShardID][]got, shards []stream.ShardID) {
	s, _ := x.m.Shard(shards[0])
	tip, class, layout := x.m.Tip(), x.class(s.Class()), rng.IntN(3)
	if !x.indexed && layout > 0 {
		class = Packed(class)
	}
	seg := tip.Segment(class)
	if seg.Blocks == 0 {
		seg.Segment++
	}
	var rows []raftlog.Row
	for _, shard := range shards {
		records := texts(fmt.Sprint(tip.Next), 1+rng.IntN(3))
		rows = append(rows, blockRow(class, seg.Segment, shard, tip.Next, x.at.Ms, records))
		for _, r := range records {
			model[shard] = append(model[shard], got{tip.Next, x.at.Ms, string(r.Data)})
			tip.Next++
		}
	}
	if x.indexed || layout == 1 {
		rows = []raftlog.Row{packRow(rows...)}
	} else if layout == 2 {
		rows = []raftlog.Row{denseRow(rows...)}
	}
	if res := x.do(x.at, Append{}, rows...); res != nil {
		x.t.Fatalf("append: %v", res)
	}
}

// compare reads a shard from a random position or time.
func (x *tiered) compare(rng *rand.Rand, shard stream.ShardID, all []got) {
	s, _ := x.m.Shard(shard)
	from, floorMs := stream.Position(0), s.HorizonMs(x.at.Ms)
	if rng.IntN(2) == 0 {
		from = stream.Position(rng.Uint64N(uint64(x.m.NextPosition())))
	} else if len(all) > 0 {
		floorMs = max(floorMs, all[rng.IntN(len(all))].ms)
	}
	want := slices.DeleteFunc(slices.Clone(all), func(r got) bool { return r.position < from || r.ms < floorMs })
	if got := x.readAll(shard, from, floorMs, 1+rng.IntN(30)); !slices.Equal(got, want) {
		x.t.Fatalf("shard %v from position %d and time %d:\ngot  %v\nwant %v", shard, from, floorMs, got, want)
	}
	if lag, err := x.m.Lag(shard, from, floorMs); err != nil || lag.Records < uint64(len(want)) {
		x.t.Fatalf("the lag of shard %v from %d is %+v, %v; want at least %d records", shard, from, lag, err, len(want))
	}
	if from == 0 && len(want) > 0 {
		if p, err := x.m.SeekTime(shard, floorMs); err != nil || p != want[0].position {
			x.t.Fatalf("time %d of shard %v is at %d, %v; want %d", floorMs, shard, p, err, want[0].position)
		}
	}
}

func TestCatchUpSendsNoEvictedBlocks(t *testing.T) {
	testenv.SlowUnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.put(60)
		n := c.members[2]
		c.away(n)
		c.put(100)
		x := withTier(&replica{t: t, store: c.leader.store, m: c.leader.m})
		x.commit = func(cmd Command) any { return c.do(cmd) }
		want := x.readAll(id(1), 0, 0, 100)
		for i, s := range x.m.Segments() {
			if i != 2 { // the follower has this one, and must keep it between two gaps
				x.evict(s.SegmentID)
			}
		}
		c.start(n, func() error { n.m.cfg.Tier = x.client; return nil })
		c.same(n)
		if versions, size := n.sent(); len(versions) == 0 || size > len(versions)*trioSegmentBytes/2 || n.unfit.Load() {
			t.Errorf("the follower got %d bytes in snapshots of versions %v; unfit: %t", size, versions, n.unfit.Load())
		}
		if got := (&replica{t: t, m: n.m}).readAll(id(1), 0, 0, 100); !slices.Equal(got, want) {
			t.Errorf("the follower reads %d records, want %d", len(got), len(want))
		}
	})
}

func TestLagInEvictedRecords(t *testing.T) {
	x := withTier(newReplica(t, 0))
	x.indexed = true
	x.opened(x.at, spec(0, 24))
	big := stream.Record{PartitionKey: "k", Data: make([]byte, 100<<10)}
	for range 20 { // a chunk each
		x.at.Ms++
		x.put(x.at, id(0), []stream.Record{big, big})
	}
	x.evict(x.m.Segments()[0].SegmentID)
	var requests atomic.Int32
	x.remote.SetHook(func(context.Context, tiertest.Op, string) error { requests.Add(1); return nil })
	if lag, err := x.m.Lag(id(0), 4, 0); err != nil || lag != (Lag{38, 1002}) || requests.Load() != 1 {
		t.Errorf("far behind: %+v, %v after %d requests; want the lag of the chunk from the index alone", lag, err, requests.Load())
	}
	if lag, err := x.m.Lag(id(0), 34, 0); err != nil || lag != (Lag{7, 1017}) {
		t.Errorf("near the end: %+v, %v; want exactly 7 records", lag, err)
	}
}

func TestAReplayRequestsLaterObjectsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := withTier(newReplica(t, 0))
		x.indexed = true
		x.opened(x.at, spec(0, 24), spec(1, 24))
		for _, shard := range []uint32{0, 0, 1, 0} {
			x.put(x.at, id(shard), []stream.Record{{PartitionKey: "k", Data: make([]byte, 10<<10)}})
			x.evict(x.m.Segments()[0].SegmentID)
		}
		requested := make(chan string, 100)
		x.remote.SetHook(func(_ context.Context, _ tiertest.Op, name string) error { requested <- name; return nil })
		for next, reads := stream.Position(1), 0; reads < 2; reads++ {
			var err error
			_, next, err = x.m.Read(id(0), next, 0, 100, 1<<20)
			x.must(err)
		}
		synctest.Wait()
		close(requested)
		names := map[string]bool{}
		for name := range requested {
			names[name] = true
		}
		if objects := x.evicted(); names[objects[2].Name(1)] || !names[objects[3].Name(1)] {
			t.Errorf("got requests for %v, want the shard's third object and not the other shard's", names)
		}
	})
}
