package shardlog

import (
	"bytes"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// stored is what the row of a shard says.
func (r *replica) stored(shard stream.ShardID) shardstate.Row {
	r.t.Helper()
	v, ok, err := get(r.store, key.Shard(1, shard))
	if err != nil || !ok {
		r.t.Fatalf("row of %v: %v, %v", shard, ok, err)
	}
	row, err := shardstate.DecodeRow(v)
	if err != nil {
		r.t.Fatalf("row of %v: %v", shard, err)
	}
	return row
}

// TestTheGroupsRowComesFirst: a restore reads the next position out of the first piece of a backup.
func TestTheGroupsRowComesFirst(t *testing.T) {
	if bytes.Compare(movesKey(1, 0), key.GroupState(1, groupRow)) < 0 {
		t.Error("rows of moves, which may be many, lie before the group's")
	}
}

// TestRowsOfShardsFollow: the row of a shard that gets records stays behind, a restart
// finds where the shard is all the same, and the row follows when the shard rests.
func TestRowsOfShardsFollow(t *testing.T) {
	r := newReplica(t, 0)
	r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
	for range 3 {
		r.put(Stamp{1, 2000}, id(0), texts("a", 3))
	}
	want, _ := r.m.Shard(id(0))
	if got := r.stored(id(0)); got.Records != 3 || want.Records != 9 {
		t.Errorf("%d records, and the row says %d", want.Records, got.Records)
	}
	r.start()
	if got, _ := r.m.Shard(id(0)); got != want {
		t.Errorf("after a restart %+v, want %+v", got, want)
	}
	for i := range moveWindow {
		if got := r.stored(id(0)); got.Records != 3 {
			t.Errorf("the row was written %d entries after the last record", i)
		}
		r.put(Stamp{1, 2000}, id(1), texts("b", 1))
	}
	if got := r.stored(id(0)); got.ShardState != want {
		t.Errorf("the row says %+v, want %+v", got.ShardState, want)
	}
	r.start()
	if got, _ := r.m.Shard(id(0)); got != want {
		t.Errorf("after another restart %+v, want %+v", got, want)
	}
}

// TestRowsDependOnEntriesAlone: replicas that apply the same entries in other batches, and
// one that starts anew between them, have the same rows, byte for byte.
func TestRowsDependOnEntriesAlone(t *testing.T) {
	testenv.SlowUnderRace(t)
	const shards, entries = 40, 400
	leader := newReplica(t, 0)
	specs := make([]ShardSpec, shards)
	for i := range specs {
		specs[i] = spec(uint32(i), 24)
	}
	leader.opened(Stamp{1, 1000}, specs...)
	leader.do(Stamp{1, 1000}, Configure{SegmentBytes: 4 << 10})
	seed := uint32(1)
	for i := range entries {
		at := Stamp{1, int64(1000 + i)}
		var rows []raftlog.Row
		next := leader.m.Tip().Next
		for shard := range uint32(shards) {
			seed = seed*1664525 + 1013904223
			if seed>>24 >= 256/(shard+2) { // the first in every second entry, the last in few
				continue
			}
			row := leader.place(at, id(shard), texts("x", 1))
			k, _ := key.ParseBlock(row.Key)
			rows = append(rows, blockRow(k.Class, k.Segment, id(shard), next, at.Ms, texts("x", 1)))
			next++
		}
		switch {
		case i == 100:
			leader.do(at, DeleteShards{Shards: []stream.ShardID{id(3)}})
			leader.do(at, Purge{Shard: id(3), Segments: 1000})
			leader.do(at, Prepare{Shards: specs[3:4]}) // it comes late
		case len(rows) > 0:
			leader.do(at, Append{}, rows...)
		}
	}
	want := leader.dump()
	for _, size := range []int{1, 7, 64, len(leader.log)} {
		r := newReplica(t, 0)
		for len(r.log) < len(leader.log) {
			n := min(size, len(leader.log)-len(r.log))
			for range n {
				r.append(leader.log[len(r.log)])
			}
			r.apply(n)
			r.start()
		}
		if r.dump() != want {
			t.Errorf("in batches of %d, each after a restart, there are other rows", size)
		}
		for i := range uint32(shards) {
			a, _ := leader.m.Shard(id(i))
			if b, _ := r.m.Shard(id(i)); a != b {
				t.Errorf("in batches of %d shard %d is %+v, want %+v", size, i, b, a)
			}
		}
	}
}

// TestRestoreOfMoves: what a backup has of a shard that gets records is its row and the moves.
// A restore finds where it stands, and gives later positions.
func TestRestoreOfMoves(t *testing.T) {
	r := newReplica(t, 0)
	r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
	for i := range moveWindow + 7 {
		r.put(Stamp{1, 2000}, id(uint32(i%9/8)), texts("a", 3))
	}
	held, err := Hold(r.store, 1)
	if err != nil {
		t.Fatal(err)
	}
	to := newReplica(t, 0)
	b := to.store.NewBatch()
	err = held.Rows(SegmentID{}, nil, func(k, v []byte) error {
		v, err := Restored(1, k, v, 1<<40)
		b.Set(k, v)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	to.commit(b, true)
	to.start()
	for i := range uint32(2) {
		want, _ := r.m.Shard(id(i))
		if got, _ := to.m.Shard(id(i)); got != want {
			t.Errorf("restored %+v, want %+v", got, want)
		}
	}
	if got := to.m.NextPosition(); got != 1<<40 {
		t.Errorf("positions go on from %d", got)
	}
	to.put(Stamp{1, 3000}, id(0), texts("b", 1))
	to.start()
	if got, _ := to.m.Shard(id(0)); got.LastPosition+1 != to.m.NextPosition() {
		t.Errorf("the last record is at %d, and positions go on from %d", got.LastPosition, to.m.NextPosition())
	}
}

// TestDirectoriesOfVersion1 goes on with rows as they were before there were moves.
func TestDirectoriesOfVersion1(t *testing.T) {
	r := newReplica(t, 0)
	r.opened(Stamp{1, 1000}, spec(0, 24), spec(1, 24))
	for i := range 2 * moveWindow {
		r.put(Stamp{1, 2000}, id(uint32(i%2)), texts("a", 3))
	}
	b := r.store.NewBatch()
	for i := range uint64(moveWindow) {
		b.Delete(movesKey(1, i))
	}
	for shard, s := range r.m.shards {
		b.Set(key.Shard(1, shard), s.row().Encode())
	}
	group := r.m.state.encode()
	group[0] = 1
	b.Set(key.GroupState(1, groupRow), group)
	r.commit(b, true)
	for range 3 {
		want, _ := r.m.Shard(id(0))
		r.start()
		if got, _ := r.m.Shard(id(0)); got != want {
			t.Errorf("after a restart %+v, want %+v", got, want)
		}
		r.put(Stamp{1, 2000}, id(0), texts("b", 1))
	}
}
