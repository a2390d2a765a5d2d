package shardlog

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// anyHistory has a replica go through everything by which blocks come and go.
func anyHistory(t *rapid.T, r *replica) {
	at := Stamp{1, 1000}
	specs := []ShardSpec{spec(0, 24), spec(1, 24), spec(2, 24), spec(3, 48), spec(4, 48), spec(5, 48)}
	specs[4].UntilRead, specs[5].UntilRead = true, true
	r.opened(at, specs...)
	r.do(at, Configure{SegmentBytes: 200})
	readers := ConsumerGroup{Stream: id(0).Stream, Name: "readers"}
	finalized := rapid.IntRange(0, 150).Draw(t, "entries before version 5")
	for n := range rapid.IntRange(20, 150).Draw(t, "entries") {
		r.indexed = n >= finalized
		s := rapid.SampledFrom(specs).Draw(t, "shard")
		switch rapid.IntRange(0, 24).Draw(t, "kind") {
		case 5:
			at.Ms += 9 * msPerHour
		case 6, 7:
			if all := r.m.Segments(); len(all) > 0 {
				r.do(at, Trim{Segments: []SegmentID{rapid.SampledFrom(all).Draw(t, "segment").SegmentID}})
			}
		case 8:
			r.do(at, SetRetention{Shards: []stream.ShardID{s.ID}, Hours: rapid.SampledFrom([]uint32{24, 48, 1000}).Draw(t, "hours")})
		case 9:
			r.do(at, DeleteShards{Shards: []stream.ShardID{s.ID}})
			r.do(at, Purge{Shard: s.ID, Segments: 2})
		case 10:
			r.do(at, Purge{Shard: s.ID, Segments: MaxPurgeSegments})
		case 11: // a shard that was purged comes again
			r.do(at, Prepare{Shards: []ShardSpec{s}})
			r.do(at, OpenShards{Shards: []Opening{{ID: s.ID}}})
		case 12:
			r.do(at, MoveCheckpoints{Of: readers, To: []Place{{Shard: 4, Next: r.m.NextPosition()}}})
			r.do(at, Trim{Segments: idsOf(r.m.Segments())})
		case 13: // refused, unless that segment takes blocks
			r.do(at, Append{}, blockRow(0, 1, s.ID, r.m.NextPosition(), at.Ms, texts("late", 1)))
		default:
			r.do(at, Append{}, r.place(at, s.ID, texts("a", 3)))
		}
	}
}

func idsOf(segments []SegmentInfo) (ids []SegmentID) {
	for _, s := range segments {
		ids = append(ids, s.SegmentID)
	}
	return ids
}

// behind is another replica that has applied the first n entries.
func (r *replica) behind(n int) *replica {
	other := newReplica(r.t, 0)
	for _, e := range r.log[:n] {
		other.append(e)
		other.apply(1)
	}
	return other
}

// compare is what r offers, and what of that is gone in a later state.
func (r *replica) compare(later *replica) (kept, gone []storage.Span, err error) {
	if kept, err = r.m.Closed(r.store); err != nil {
		return nil, nil, err
	}
	gone, err = r.m.Gone(r.store, kept, func(each func(k, v []byte) error) error {
		return later.m.ExportOutside(later.store, kept, each)
	})
	return kept, gone, err
}

// TestClosedSegments: what any earlier state has closed, less what is gone, and the
// rows outside of it are the later state, row for row.
func TestClosedSegments(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		leader := newReplica(t, 0)
		anyHistory(t, leader)
		r := leader.behind(rapid.IntRange(0, len(leader.log)).Draw(t, "applied"))
		kept, gone, err := r.compare(leader)
		if err != nil {
			t.Fatal(err)
		}
		b := r.store.NewBatch()
		for i, s := range gone {
			if len(s.Without(kept)) > 0 || i > 0 && bytes.Compare(s.Lo, gone[i-1].Hi) < 0 {
				t.Fatalf("%x are gone of %x", gone, kept)
			}
			b.DeleteRange(s.Lo, s.Hi)
		}
		for _, whole := range r.m.Spans() {
			for _, s := range whole.Without(kept) {
				b.DeleteRange(s.Lo, s.Hi)
			}
		}
		err = leader.m.ExportOutside(leader.store, kept, func(k, v []byte) error {
			if slices.ContainsFunc(kept, func(s storage.Span) bool { return s.Has(k) }) {
				t.Fatalf("key %x is sent though it is kept", k)
			}
			b.Set(k, v)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		r.commit(b, false)
		if got, want := r.dump(), leader.dump(); got != want {
			t.Fatalf("it has\n%s\nin place of\n%s", got, want)
		}
	})
}

// TestClosedSegmentsThatDoNotFit: a replica does not keep segments that are not those
// of the later state.
func TestClosedSegmentsThatDoNotFit(t *testing.T) {
	leader, at := newReplica(t, 0), Stamp{1, 1000}
	leader.opened(at, spec(0, 24), spec(1, 24))
	for segment := range uint64(3) {
		first := leader.m.NextPosition()
		leader.do(at, Append{}, blockRow(0, segment+1, id(0), first, at.Ms, texts("a", 1)), blockRow(0, segment+1, id(1), first+1, at.Ms, texts("b", 1)))
	}
	for name, harm := range map[string]func(b *storage.Batch){
		"no segment":      func(b *storage.Batch) { b.Delete(key.Segment(1, 0, 2)) },
		"another segment": func(b *storage.Batch) { b.Set(key.Segment(1, 0, 2), runindex.EncodeSegment(SegmentInfo{Blocks: 7})) },
		"no shard":        func(b *storage.Batch) { b.Delete(key.SegmentShard(1, 0, 2, id(1))) },
		"another run":     func(b *storage.Batch) { b.Set(key.SegmentShard(1, 0, 1, id(0)), encodeRuns([]stream.Position{9})) },
	} {
		r := leader.behind(len(leader.log))
		if kept, gone, err := r.compare(leader); len(kept) != 1 || len(gone) != 0 || err != nil {
			t.Fatalf("of the same state %x are kept and %x gone: %v", kept, gone, err)
		}
		b := r.store.NewBatch()
		harm(b)
		r.commit(b, false)
		if _, _, err := r.compare(leader); err == nil {
			t.Errorf("%s: it fits", name)
		}
	}
}
