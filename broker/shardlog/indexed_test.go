package shardlog

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// checkLocations verifies that every indexed run, open or closed, points at exactly its shard's blocks.
func (r *replica) checkLocations() {
	r.t.Helper()
	lo, hi := key.AllShardSegmentBounds(1)
	err := scan(r.store, lo, hi, func(k, v []byte) error {
		_, shard, first, _ := key.ParseShardSegment(k)
		x, err := runindex.DecodeRun(first, v)
		if err != nil || !isIndexed(x.Segment.Class) || r.m.shards[shard].Phase == Deleting {
			return err
		}
		if x.Packs == nil {
			x.Packs = r.m.shards[shard].packs
		}
		if len(x.Packs) == 0 || runindex.BlockFirst(x.Packs, 0) != first {
			return fmt.Errorf("the run of %v at %d lists %v", shard, first, x.Packs)
		}
		for i, at := range x.Packs {
			k := key.BlockKey{Group: 1, Class: x.Segment.Class, Segment: x.Segment.Segment, Shard: key.Packs(shard.Stream), First: at.At}
			value, _, _ := get(r.store, k.Append(nil))
			if int(at.Offset+at.Size) > len(value) {
				return fmt.Errorf("%+v of %v is outside its pack of %d bytes", at, shard, len(value))
			}
			b, err := stream.ParseStoredBlock(value[at.Offset:][:at.Size])
			if err != nil || b.Header().First != runindex.BlockFirst(x.Packs, i) || b.Last()+1 != at.At+stream.Position(at.End) {
				return fmt.Errorf("%+v of %v points at %+v: %w", at, shard, b.Header(), err)
			}
		}
		return nil
	})
	if err != nil {
		r.t.Fatalf("%v", err)
	}
}

func TestLongIndexedRunsSurviveRestarts(t *testing.T) {
	const entries = 2*maxRunBlocks + 10
	r := newReplica(t, 0)
	r.indexed = true
	ids := r.openedMany(0, 1)
	for i := range entries {
		if r.putPack(Stamp{1, int64(1000 + i)}, ids...); i%700 == 0 || i == maxRunBlocks-1 {
			r.start()
		}
	}
	r.checkLocations()
	if runs, records := r.rowsIn(key.ShardSegmentBounds(1, id(1))), len(r.readAll(id(1), 0, 0, 100)); runs != 3 || records != entries {
		t.Errorf("%d runs with %d records", runs, records)
	}
}

// Otherwise the last old segments would stay open until they expire: their lists would stay in
// memory, every snapshot would carry them, and they could not be offloaded.
func TestFirstIndexedSegmentClosesTheOldOnes(t *testing.T) {
	r, at := newReplica(t, 0), Stamp{1, 1000}
	ids := r.openedMany(0, 1, 2)
	r.put(at, ids[0], texts("row", 1))
	r.putPack(at, ids[1])
	r.indexed = true
	r.putPack(at, ids[2])
	r.start()
	if n := r.rowsIn(contentsBounds(1, Packed(ClassDay))); n > 0 || r.m.shards[ids[1]].packs != nil {
		t.Errorf("the old run is still open, with %d contents rows", n)
	}
	held, err := Hold(r.store, 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range r.m.Segments() {
		if closed := held.Closed(s.SegmentID); closed == isIndexed(s.Class) {
			t.Errorf("%v: closed is %t", s.SegmentID, closed)
		}
	}
	for _, shard := range ids {
		if got := r.readAll(shard, 0, 0, 10); len(got) != 1 {
			t.Errorf("%v has %v", shard, got)
		}
	}
}

func TestUnreadStreamPinsOnlyItsOwnPacks(t *testing.T) {
	r, at := newReplica(t, 0), Stamp{1, 1000}
	r.indexed = true
	stuck := untilReadSpec(0)
	stuck.ID.Stream = 8
	r.opened(at, untilReadSpec(0), untilReadSpec(1), stuck)
	segment := SegmentID{Class: Indexed(ClassRead), Segment: 1}
	r.do(at, Append{}, packIn(segment.Class, r.m, at.Ms, texts("a", 1), id(0), id(1)))
	r.put(at, stuck.ID, texts("b", 1))
	r.do(at, Configure{SegmentBytes: 1})
	r.put(at, stuck.ID, texts("next segment", 1))
	for shard, wantPacks := range []int{2, 1} {
		r.save(uint32(shard), r.lease("m", uint32(shard), 0).Epoch, stream.Position(shard+2), false)
		r.do(Stamp{1, 2000}, Trim{Segments: []SegmentID{segment}})
		if n := r.rowsIn(key.SegmentBounds(1, segment.Class, 1)); n != wantPacks {
			t.Errorf("%d packs are left after shard %d was read, want %d", n, shard, wantPacks)
		}
		if some, _, err := r.m.Readers().Have(segment); some || err != nil {
			t.Errorf("the trimmer would propose another Trim in vain: %v", err)
		}
	}
	if got := r.readAll(stuck.ID, 0, 0, 10); len(got) != 2 {
		t.Errorf("the unread stream has %v", got)
	}
}

func TestMalformedIndexedRuns(t *testing.T) {
	for name, list := range map[string]string{
		"no blocks":                      "00",
		"a missing block":                "02" + "0001023035",
		"a gap before the first block":   "01" + "0101023035",
		"a pack at position 0":           "01" + "0007023035",
		"no records":                     "01" + "0001003035",
		"a size below a header's":        "01" + "0001023005",
		"a pack within the block before": "02" + "0001023035" + "0102010032",
		"a gap that overflows":           "02" + "0001023035" + "ffffffffffffffffff01" + "00010032",
		"trailing bytes":                 "01" + "0001023035" + "00",
	} {
		row, _ := hex.DecodeString("0107020901" + list)
		if x, err := runindex.DecodeRun(7, row); err == nil {
			t.Errorf("%s is accepted as %+v", name, x)
		}
	}
}

func TestWidePacksFindAShardThatWasPreparedAgain(t *testing.T) {
	r, at := newReplica(t, 0), Stamp{1, 1000}
	r.indexed = true
	ids := r.openedMany(0, 1, pageShards-1, pageShards, 1<<32-2)
	r.putPack(at, ids...)
	r.do(at, DeleteShards{Shards: ids[1:2]})
	if refused, _ := r.do(at, Append{}, packIn(r.packClass(), r.m, at.Ms, texts("p", 1), ids...)).([]error); refused == nil || refused[1] == nil {
		t.Fatalf("the deleted shard's block: %v", refused)
	}
	r.do(at, Purge{Shard: ids[1], Segments: 1, Whole: true})
	r.openedMany(1)
	r.putPack(at, ids...)
	r.checkLocations()
	for i, want := range []int{3, 1, 3, 3, 3} {
		if got := r.readAll(ids[i], 0, 0, 10); len(got) != want {
			t.Errorf("%v has %v, want %d records", ids[i], got, want)
		}
	}
}
