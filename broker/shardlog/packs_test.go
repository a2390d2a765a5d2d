package shardlog

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// pack is the next pack of a group, with these records for each of the shards.
func pack(m *Machine, ms int64, records []stream.Record, shards ...stream.ShardID) raftlog.Row {
	return packIn(Packed(ClassDay), m, ms, records, shards...)
}

func (r *replica) packClass() uint8 { return Packed(r.class(ClassDay)) }

func packIn(class uint8, m *Machine, ms int64, records []stream.Record, shards ...stream.ShardID) raftlog.Row {
	tip := m.Tip()
	segment := tip.Segment(class).Segment
	if tip.Segment(class).Blocks == 0 || tip.Full(class) {
		segment++
	}
	var blocks []raftlog.Row
	for i, shard := range shards {
		blocks = append(blocks, blockRow(class, segment, shard, tip.Next+stream.Position(i*len(records)), ms, records))
	}
	return packRow(blocks...)
}

func (r *replica) putPack(at Stamp, shards ...stream.ShardID) {
	r.t.Helper()
	if res := r.do(at, Append{}, packIn(r.packClass(), r.m, at.Ms, texts("p", 1), shards...)); res != nil {
		r.t.Fatalf("append: %v", res)
	}
}

func (r *replica) rowsIn(lo, hi []byte) (n int) {
	_ = scan(r.store, lo, hi, func(_, _ []byte) error { n++; return nil })
	return n
}

// TestPackedBlocksCostNoRows is what packs are for.
func TestPackedBlocksCostNoRows(t *testing.T) {
	testenv.SlowUnderRace(t)
	inBothLayouts(t, testPackedBlocksCostNoRows)
}

func testPackedBlocksCostNoRows(t *testing.T, r *replica) {
	var specs []ShardSpec
	var ids []stream.ShardID
	for i := range uint32(500) {
		specs, ids = append(specs, spec(i, 24)), append(ids, id(i))
	}
	r.opened(Stamp{1, 1000}, specs...)
	r.putPack(Stamp{1, 1000}, ids...)
	for range 2 * moveWindow {
		r.append(raftlog.Committed{Term: 1, Command: Encode(nil, Stamp{1, 1000}, Append{}), Rows: []raftlog.Row{packIn(r.packClass(), r.m, 1000, texts("p", 1), ids...)}})
		b := r.store.NewBatch()
		if _, err := r.m.ApplyBatch(b, r.log[len(r.log)-1:]); err != nil || b.Count() != 3 {
			t.Fatalf("%d rows are written beside the pack, want contents, segment and group: %v", b.Count(), err)
		}
		r.commit(b, false)
		r.m.Published(0)
	}
}

// TestLongRunsInPacks: a shard that is in every entry gets a new run now and then.
func TestLongRunsInPacks(t *testing.T) {
	const entries = 2*maxRunBlocks + 10
	r := newReplica(t, 0)
	r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
	for i := range entries {
		r.putPack(Stamp{1, int64(1000 + i)}, id(0), id(1))
		if i%700 == 0 || i == maxRunBlocks-1 {
			r.start()
		}
	}
	if n := r.rowsIn(key.ShardSegmentBounds(1, id(1))); n != 3 {
		t.Errorf("%d runs", n)
	}
	all := r.readAll(id(1), 0, 0, 100)
	if len(all) != entries || !slices.IsSortedFunc(all, func(a, b got) int { return int(a.ms - b.ms) }) {
		t.Fatalf("%d of %d records, or not in order", len(all), entries)
	}
	if blocks, _, err := r.m.Read(id(1), 0, 0, allRows, 10<<20); len(blocks) != readPacks || err != nil {
		t.Errorf("one read takes %d packs from the store: %v", len(blocks), err)
	}
	if lag, err := r.m.Lag(id(1), all[2000].position, 0); lag.Records < entries-2000 || lag.ArrivedMs != all[2000].ms || err != nil {
		t.Errorf("the lag is %+v, %v", lag, err)
	}
	for _, i := range []int{0, maxRunBlocks - 1, maxRunBlocks, 1500, entries - 1} {
		if p, err := r.m.SeekTime(id(1), all[i].ms); p != all[i].position || err != nil {
			t.Errorf("record %d is at %d, not %d: %v", i, all[i].position, p, err)
		}
	}
	if a := r.do(Stamp{1, 25 * msPerHour}, Trim{Segments: idsOf(r.m.Segments())}).(Answer); a.Trimmed != 1 {
		t.Fatalf("%+v", a)
	}
	left := r.rowsIn(key.AllShardSegmentBounds(1)) + r.rowsIn(key.AllSegmentShardBounds(1)) + r.rowsIn(key.AllBlockBounds(1))
	if left += r.rowsIn(contentsBounds(1, Packed(ClassDay))); left > 0 {
		t.Errorf("%d rows are left of a segment that was trimmed", left)
	}
}

func TestPacksGoWithTheirLastShard(t *testing.T) { inBothLayouts(t, testPacksGoWithTheirLastShard) }

func testPacksGoWithTheirLastShard(t *testing.T, r *replica) {
	at := Stamp{1, 1000}
	other := ShardSpec{ID: stream.ShardID{Stream: 8}, RetentionHours: 24}
	r.opened(at, spec(0, 24), spec(1, 24), spec(2, 24), spec(3, 24), other)
	r.putPack(at, id(0), id(1), id(2))
	r.putPack(at, other.ID)
	r.do(at, DeleteShards{Shards: []stream.ShardID{id(0), id(2)}})
	r.do(at, Purge{Shard: id(2), Segments: 1})
	r.do(at, Purge{Shard: id(0), Segments: 1})
	if got := r.readAll(id(1), 0, 0, 10); len(got) != 1 {
		t.Fatalf("the shard that stays has %v", got)
	}
	// A follower has stored the next pack of the stream before it applies the purge.
	r.do(at, DeleteShards{Shards: []stream.ShardID{id(1)}})
	r.append(raftlog.Committed{Term: 1, Command: Encode(nil, at, Purge{Shard: id(1), Segments: 1})})
	r.append(raftlog.Committed{Term: 1, Command: Encode(nil, at, Append{}), Rows: []raftlog.Row{packIn(r.packClass(), r.m, at.Ms, texts("p", 1), id(3))}})
	r.apply(2)
	r.cache.DropGroup(1)
	if n := r.rowsIn(key.AllBlockBounds(1)); n != 2 || len(r.readAll(id(3), 0, 0, 10)) != 1 || len(r.readAll(other.ID, 0, 0, 10)) != 1 {
		t.Errorf("%d packs are left, want the later one and that of the other stream", n)
	}
}

// TestTailOfAColdShard: its last block has left the tail cache when the next comes. Who has
// read that one does not get it from the store, to throw it away.
func TestTailOfAColdShard(t *testing.T) {
	r, at := newReplica(t, 1<<20), Stamp{1, 1000}
	r.opened(at, spec(0, 24), spec(1, 24))
	for round := range 3 {
		r.putPack(at, id(0), id(1))
		s, _ := r.m.Shard(id(1))
		if r.putPack(at, id(0)); round == 2 {
			r.put(at, id(1), texts("alone", 1)) // the next begins a run
			s, _ = r.m.Shard(id(1))
			r.putPack(at, id(0))
		}
		r.cache.DropGroup(1)
		r.putPack(at, id(0), id(1))
		r.m.store = nil
		blocks, _, err := r.m.Read(id(1), s.LastPosition+1, 0, 10, 1<<20)
		if r.m.store = r.store; len(blocks) != 1 || err != nil {
			t.Fatalf("%d blocks, %v", len(blocks), err)
		}
	}
}

func TestLagInAnOpenRunIsExact(t *testing.T) {
	r, at := newReplica(t, 0), Stamp{1, 1000}
	r.opened(at, spec(0, 24), spec(1, 24))
	r.put(at, id(1), texts("alone", 2))
	for i := range 20 {
		r.do(at, Append{}, pack(r.m, at.Ms, texts("p", 1+i%3), id(0), id(1)))
	}
	for range 2 {
		all := r.readAll(id(1), 0, 0, 100)
		for i := 2; i < len(all); i++ {
			for _, next := range []stream.Position{all[i].position, all[i-1].position + 1} {
				if lag, err := r.m.Lag(id(1), next, 0); lag.Records != uint64(len(all)-i) || err != nil {
					t.Fatalf("%d records are behind position %d: %+v, %v", len(all)-i, next, lag, err)
				}
			}
		}
		r.start()
	}
}

// TestWholePurge leaves no run that leads to blocks that are gone, and tidies up after one that was not whole.
func TestWholePurge(t *testing.T) {
	for _, c := range []struct {
		whole []bool
		left  int
	}{{[]bool{true}, 2}, {[]bool{true, true}, 0}, {[]bool{false}, 4}, {[]bool{false, true}, 2}, {[]bool{false, true, true}, 1}} {
		r, at := newReplica(t, 0), Stamp{1, 1000}
		r.opened(at, spec(0, 24))
		r.do(at, Configure{SegmentBytes: 1 << 20})
		r.putPack(at, id(0))
		for range 2 {
			r.put(at, id(0), texts("alone", 1))
			r.putPack(at, id(0))
		}
		r.do(at, DeleteShards{Shards: []stream.ShardID{id(0)}})
		for _, whole := range c.whole {
			r.do(at, Purge{Shard: id(0), Segments: 1, Whole: whole})
		}
		if left := r.rowsIn(key.ShardSegmentBounds(1, id(0))); left != c.left {
			t.Errorf("after %v: %d of 5 runs are left, not %d", c.whole, left, c.left)
		}
	}
}

// TestReaderOfAPurgedShard began before the shard was deleted. The purge has removed the packs
// with the first of two runs: that is no damage.
func TestReaderOfAPurgedShard(t *testing.T) {
	r, at := newReplica(t, 0), Stamp{1, 1000}
	r.opened(at, spec(0, 24))
	r.putPack(at, id(0))
	r.put(at, id(0), texts("alone", 1))
	r.putPack(at, id(0))
	s, open, _ := r.m.readable(id(0))
	r.do(at, DeleteShards{Shards: []stream.ShardID{id(0)}})
	r.do(at, Purge{Shard: id(0), Segments: 2})
	r.cache.DropGroup(1)
	if blocks, err := r.m.read(t.Context(), id(0), limit{from: 1, last: s.LastPosition, open: open, records: 10, bytes: 1 << 20, packs: 10}); len(blocks) > 0 || err != nil {
		t.Errorf("%d blocks, %v", len(blocks), err)
	}
}

// TestDamagedPackIsNotServed: neither a flipped bit, nor a pack that is missing.
func TestDamagedPackIsNotServed(t *testing.T) {
	for name, damage := range map[string]func(*storage.Batch, raftlog.Row){
		"block":   func(b *storage.Batch, row raftlog.Row) { b.Set(row.Key, flipped(row.Value, 40)) },
		"table":   func(b *storage.Batch, row raftlog.Row) { b.Set(row.Key, flipped(row.Value, len(row.Value)-20)) },
		"missing": func(b *storage.Batch, row raftlog.Row) { b.Delete(row.Key) },
	} {
		for entry := range 3 {
			r, told := newReplica(t, 0), 0
			r.m.cfg.OnCorrupt = func(error) { told++ }
			r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
			for range 3 {
				r.putPack(Stamp{1, 1000}, id(0), id(1))
			}
			r.cache.DropGroup(1)
			b := r.store.NewBatch()
			damage(b, r.log[2+entry].Rows[0])
			r.commit(b, false)
			if _, _, err := r.m.Read(id(0), 0, 0, 10, 1<<20); stream.CodeOf(err) != stream.CodeCorrupt || told != 1 {
				t.Errorf("%s of entry %d: %v, told %d times", name, entry, err, told)
			}
		}
	}
}

// A block out of a dense pack gets a new checksum, so its reader could not tell.
func TestDamageInTheTailCacheIsNotServed(t *testing.T) {
	r := newReplica(t, 1<<20)
	r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
	class := Packed(ClassDay)
	row := denseRow(blockRow(class, 1, id(0), 1, 1000, texts("p", 1)), blockRow(class, 1, id(1), 2, 1000, texts("p", 1)))
	r.do(Stamp{1, 1000}, Append{}, row)
	if got := r.readAll(id(0), 0, 0, 10); len(got) != 1 {
		t.Fatalf("%v", got)
	}
	row.Value[0] ^= 1
	if blocks, _, err := r.m.Read(id(0), 0, 0, 10, 1<<20); stream.CodeOf(err) != stream.CodeCorrupt {
		t.Errorf("%d blocks, %v", len(blocks), err)
	}
}

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

func TestPacksThatHaltTheGroup(t *testing.T) {
	one := func(class uint8, shard uint32, first stream.Position) raftlog.Row {
		return blockRow(class, 1, id(shard), first, 1000, texts("a", 2))
	}
	packed := Packed(ClassDay)
	for name, row := range map[string]raftlog.Row{
		"a pack among blocks":              packRow(one(ClassDay, 0, 1)),
		"a block among packs":              one(packed, 0, 1),
		"a position twice":                 packRow(one(packed, 0, 1), one(packed, 1, 2)),
		"another position than said":       {Key: packRow(one(packed, 0, 1)).Key, Value: packRow(one(packed, 0, 5)).Value},
		"a dense pack in an indexed class": denseRow(one(Indexed(ClassDay), 0, 1), one(Indexed(ClassDay), 1, 3)),
		"a block in an indexed class":      one(Indexed(ClassDay), 0, 1),
		"an unknown class":                 packRow(one(classes, 0, 1)),
		"no pack":                          {Key: packRow(one(packed, 0, 1)).Key, Value: one(packed, 0, 1).Value},
	} {
		r := newReplica(t, 0)
		r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
		r.append(raftlog.Committed{Term: 1, Command: Encode(nil, Stamp{1, 1000}, Append{}), Rows: []raftlog.Row{row}})
		if err := r.tryApply(1); err == nil {
			t.Errorf("%s is applied", name)
		}
	}
}

// TestRowsOfPacks holds the bytes against docs/internals/formats/shardlog.md.
func TestRowsOfPacks(t *testing.T) {
	indexed := run{First: 7, Segment: SegmentID{Class: 7, Segment: 2}, FirstArrivalMs: 9, Before: 1, Packs: []inPack{{At: 6, End: 3, Records: 2, Offset: 48, Size: 53}, {At: 20, End: 1, Records: 3, Size: 50}}}
	upgraded := groupState{next: 1, current: [classes]uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, livedMs: 9}
	closed := run{First: 7, Segment: SegmentID{Class: 4, Segment: 2}, FirstArrivalMs: 9, Before: 1, Packs: []inPack{{At: 6}, {At: 10}, {At: 20}}}
	group := groupState{next: 1, current: [classes]uint64{1, 2, 3, 4, 5, 6, 7}, livedMs: 9}
	for want, got := range map[string][]byte{
		"0104020901" + "0102040a":                              closed.Encode(),
		"04010000" + "0000000000000000" + "000102030904050607": group.encode(),

		"0107020901" + "02" + "0001023035" + "0b00010032":                   indexed.Encode(),
		"05010000" + "0000000000000000" + "000102030904050607" + "08090a0b": upgraded.encode(),
	} {
		if hex.EncodeToString(got) != want {
			t.Errorf("%x, want %s", got, want)
		}
	}
}

// TestCatchUpWithPacks: closed segments of packs stay, too, but for the packs of a stream that
// has gone. Runs that are open come with the snapshot.
func TestCatchUpWithPacks(t *testing.T) {
	testenv.SlowUnderRace(t)
	t.Run("old", func(t *testing.T) { testCatchUpWithPacks(t, Packed(ClassDay)) })
	t.Run("indexed", func(t *testing.T) { testCatchUpWithPacks(t, Indexed(ClassDay)) })
}

func testCatchUpWithPacks(t *testing.T, class uint8) {
	inTrio(t, func(t *testing.T, c *trio, n *member) {
		other := stream.ShardID{Stream: 8}
		c.do(Configure{SegmentBytes: trioSegmentBytes / packedSegments})
		c.do(Prepare{Shards: []ShardSpec{{ID: other, RetentionHours: 24}}})
		c.do(OpenShards{Shards: []Opening{{ID: other}}})
		put := func(packs int, shards ...stream.ShardID) {
			for range packs {
				if why := c.do(Append{}, packIn(class, c.leader.m, c.ms, []stream.Record{{Data: make([]byte, trioBlockBytes)}}, shards...)); why != nil {
					t.Fatal(why)
				}
			}
		}
		for range 50 {
			put(1, id(0), id(1), id(2))
			put(1, other)
		}
		c.away(n)
		c.do(DeleteShards{Shards: []stream.ShardID{id(1), other}})
		c.do(Purge{Shard: id(1), Segments: MaxPurgeSegments})
		c.do(Purge{Shard: other, Segments: MaxPurgeSegments})
		put(5, id(0), id(2))
		c.outrun()
		c.start(n, nil)
		c.same(n)
		if size := c.wasSent(n, partial); size > 30*trioBlockBytes {
			t.Errorf("%d bytes are sent for 10 blocks", size)
		}
		put(10, id(0), id(2))
		c.same(n)
		if got := (&replica{t: t, m: n.m}).readAll(id(2), 0, 0, 7); len(got) != 65 {
			t.Errorf("it serves %d records", len(got))
		}
	})
}
