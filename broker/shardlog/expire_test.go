package shardlog

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/tierstate"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func (x *tiered) wantRecords(shard stream.ShardID, want int) {
	x.t.Helper()
	if got := x.readAll(shard, 0, 0, 10); len(got) != want {
		x.t.Fatalf("read %v from %v, want %d records", got, shard, want)
	}
}

func TestExpireRemovesOneStreamFromASharedSegment(t *testing.T) {
	inBothLayouts(t, func(t *testing.T, r *replica) {
		x := withTier(r)
		x.opened(x.at, spec(0, 48), ShardSpec{ID: otherStream, RetentionHours: 100})
		x.put(x.at, id(0), texts("a", 3))
		x.put(x.at, otherStream, texts("b", 3))
		x.at.Ms = 2000
		x.put(x.at, id(0), texts("c", 2))
		x.at.Ms = 3000
		seg := x.m.Segments()[0].SegmentID
		removes := func(c Expire) bool {
			c.Segments = []SegmentID{seg}
			return x.commit(c).(Answer).Trimmed == 1
		}
		x.upload(seg)
		x.want(false, "remove retained records", removes(Expire{Stream: 7, BeforeMs: 2000}))
		x.wantRecords(id(0), 2)
		x.want(true, "remove expired records", removes(Expire{Stream: 7, BeforeMs: 2001}))
		x.wantRecords(id(0), 0)
		x.wantRecords(otherStream, 3)
		lo, hi := key.AllBlockBounds(1)
		x.must(scan(x.store, lo, hi, func(k, _ []byte) error {
			b, err := key.ParseBlock(k)
			if b.Shard.Stream == 7 {
				t.Errorf("block %+v is still stored", b)
			}
			return err
		}))
		if got := x.totals(); got.Objects != 1 || got.Garbage != 1 {
			t.Errorf("totals = %+v, want one object kept and one to delete", got)
		}

		x.at.Ms += 101 * msPerHour
		x.want(false, "remove by a clock that is not trusted", removes(Expire{Stream: 8}))
		x.want(true, "remove after the retention", removes(Expire{Stream: 8, NowMs: x.at.Ms}))
		if left := x.m.Segments(); len(left) > 0 {
			t.Errorf("empty segments remain: %v", left)
		}
	})
}

func TestExpireSparesTheOpenSegmentAndLaterRecords(t *testing.T) {
	inBothLayouts(t, func(_ *testing.T, r *replica) {
		x := withTier(r)
		x.opened(x.at, spec(0, 24))
		x.put(x.at, id(0), texts("a", 3))
		x.at.Ms++
		c := Expire{Stream: 7, BeforeMs: msPerHour, Segments: idsOf(x.m.Segments())}
		x.want(false, "remove from the open segment", x.commit(c).(Answer).Refused == 0)
		x.put(x.at, id(0), texts("b", 2))
		x.segment(tierstate.Close, c.Segments[0])
		x.commit(Expire{Stream: 7, BeforeMs: 1}) // a late command does not lower the floor
		x.start()
		x.wantRecords(id(0), 2)
	})
}

func TestExpireIsWhatTheFormatSays(t *testing.T) {
	want := Expire{Stream: 7, BeforeMs: 300, NowMs: 5, Segments: []SegmentID{{Class: 8, Segment: 2}}}
	b := Encode(nil, Stamp{Term: 3, Ms: 300}, want)
	if _, got, err := Decode(b); hex.EncodeToString(b) != "010d03ac02"+"07ac0205"+"01"+"0802" || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v is %x and becomes %+v, %v", want, b, got, err)
	}
}
