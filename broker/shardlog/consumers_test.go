package shardlog

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
	"pgregory.net/rapid"
)

var readers = ConsumerGroup{Stream: 7, Name: "readers"}

func consumerSamples() []sample {
	return []sample{
		{KeepGroup{Of: readers, Make: true}, "011403ac02" + "07077265616465727301"},
		{DropGroups{Stream: 7, Names: []string{"a"}}, "011503ac02" + "07" + "010161"},
		{LeaseShards{Of: readers, Owner: Owner{ID: "m", Label: "l", SessionMs: 300, JoinedMs: 5}, Shards: []ExpectedLease{{1, 2}}}, "011603ac02" + "070772656164657273" + "016d016cac0205" + "010102"},
		{SaveCheckpoints{Of: readers, Member: "m", Saves: []Save{{ExpectedLease{1, 2}, 300, true, []byte("n")}}}, "011703ac02" + "070772656164657273" + "016d" + "010102ac0201016e"},
		{MoveCheckpoints{Of: readers, To: []Place{{1, 300}}}, "011803ac02" + "070772656164657273" + "0101ac02"},
		{DropCheckpoints{Of: readers, Shards: []uint32{300}}, "011903ac02" + "070772656164657273" + "01ac02"},
		{MoveCheckpoints{Of: readers, To: []Place{{1, 300}}, Fence: 9}, "011a03ac02" + "070772656164657273" + "09" + "0101ac02"},
		{DropCheckpoints{Of: readers, Shards: []uint32{300}, Fence: 9}, "011b03ac02" + "070772656164657273" + "09" + "01ac02"},
		{SetGroupFilter{KeepGroup{Of: readers, Make: true}, "p"}, "011c03ac02" + "070772656164657273" + "01" + "0170"},
	}
}

func TestConsumerCommandsAreWhatTheFormatSays(t *testing.T) {
	for n, s := range consumerSamples() {
		b := Encode(nil, Stamp{Term: 3, Ms: 300}, s.command)
		if s.command.kind() != kind(20+n) || hex.EncodeToString(b) != s.want {
			t.Errorf("%T: %x, want %s", s.command, b, s.want)
		}
		if _, c, err := Decode(b); err != nil || !reflect.DeepEqual(c, s.command) {
			t.Errorf("%T becomes %+v, %v", s.command, c, err)
		}
		for n := range b {
			if _, _, err := Decode(b[:n]); err == nil {
				t.Errorf("%T cut to %d bytes is taken", s.command, n)
			}
		}
	}
	p := Checkpoint{Shard: 1, Epoch: 2, Owner: Owner{"m", "l", 300, 5}, Next: 6, Finished: true, SavedMs: 7, Note: []byte("n")}
	if got := hex.EncodeToString(p.encode()); got != "01"+"02"+"016d016cac0205"+"06"+"01"+"07"+"016e" {
		t.Errorf("checkpoint: %s", got)
	}
	if again, err := decodeCheckpoint(1, p.encode()); err != nil || !reflect.DeepEqual(again, p) {
		t.Errorf("checkpoint becomes %+v, %v", again, err)
	}
	if got := hex.EncodeToString(GroupRecord{CreatedMs: 300, Generation: 4}.encode()); got != "01"+"ac02"+"04" {
		t.Errorf("consumer group: %s", got)
	}
	filtered := GroupRecord{CreatedMs: 300, Generation: 4, Filter: "p"}
	if again, err := decodeGroupRecord(filtered.encode()); again != filtered || hex.EncodeToString(filtered.encode()) != "02"+"ac02"+"04"+"0170" {
		t.Errorf("consumer group with a filter: %x becomes %+v, %v", filtered.encode(), again, err)
	}
}

func FuzzDecodeConsumers(f *testing.F) {
	for _, s := range consumerSamples() {
		f.Add(Encode(nil, Stamp{Term: 1, Ms: 2}, s.command))
	}
	f.Add(Checkpoint{Epoch: 2, Owner: Owner{ID: "m"}, Note: []byte("n")}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if at, c, err := Decode(b); err == nil {
			if _, again, err := Decode(Encode(nil, at, c)); err != nil || !reflect.DeepEqual(again, c) {
				t.Fatalf("%+v becomes %+v: %v", c, again, err)
			}
		}
		if p, err := decodeCheckpoint(1, b); err == nil {
			if again, err := decodeCheckpoint(1, p.encode()); err != nil || !reflect.DeepEqual(again, p) {
				t.Fatalf("%+v becomes %+v: %v", p, again, err)
			}
		}
	})
}

// one sends a command for one shard and returns what became of its checkpoint.
func (r *replica) one(c Command) CheckpointAnswer {
	r.t.Helper()
	a, ok := r.do(Stamp{Term: 1, Ms: r.m.GroupTimeMs()}, c).(Answer)
	if !ok || len(a.Checkpoints) != 1 {
		r.t.Fatalf("%+v was answered with %+v", c, a)
	}
	return a.Checkpoints[0]
}

func (r *replica) lease(owner string, shard uint32, expect uint64) CheckpointAnswer {
	return r.one(LeaseShards{Of: readers, Owner: Owner{ID: owner}, Shards: []ExpectedLease{{shard, expect}}})
}

func (r *replica) save(shard uint32, epoch uint64, next stream.Position, finished bool) CheckpointAnswer {
	return r.one(SaveCheckpoints{Of: readers, Member: "m", Saves: []Save{{ExpectedLease{shard, epoch}, next, finished, nil}}})
}

func TestCheckpointsOfClosedShards(t *testing.T) {
	r := newReplica(t, 1<<20)
	r.opened(Stamp{Term: 1, Ms: 1000}, spec(0, 24), spec(1, 24))
	r.put(Stamp{Term: 1, Ms: 1000}, id(0), texts("a", 10))
	held := r.lease("m", 0, 0)
	if got := r.save(0, held.Epoch, 11, true); got.Refused == nil || got.Refused.Code != stream.CodeInvalidArgument {
		t.Fatalf("an open shard was finished: %+v", got)
	}
	r.do(Stamp{Term: 1, Ms: 1000}, CloseShards{Shards: []stream.ShardID{id(0), id(1)}})
	if got := r.save(0, held.Epoch, 10, true); got.Refused == nil || got.Refused.Code != stream.CodeInvalidArgument {
		t.Fatalf("a shard with another record was finished: %+v", got)
	}
	for range 2 { // an answer may get lost
		if got := r.save(0, held.Epoch, 11, true); got.Refused != nil || !got.Finished {
			t.Fatalf("finishing: %+v", got)
		}
	}
	// Who has not heard the answer may read again, at a node that does not know of the end yet.
	if got := r.save(0, held.Epoch, 11, false); got.Refused != nil || !got.Finished || got.Next != 11 {
		t.Fatalf("the same position once more, not as the end: %+v", got)
	}
	if got := r.save(0, held.Epoch, 10, false); got.Refused == nil || got.Refused.Code != stream.CodeInvalidArgument || !got.Finished {
		t.Fatalf("a finished checkpoint went back: %+v", got)
	}
	if got := r.lease("n", 0, held.Epoch); !got.Finished || got.Owner.ID != "m" {
		t.Fatalf("a finished shard was leased: %+v", got)
	}
	if got := r.one(MoveCheckpoints{Of: readers, To: []Place{{0, 3}}}); got.Finished || got.Next != 3 || got.Epoch <= held.Epoch {
		t.Fatalf("reset: %+v", got)
	}
	if got := r.one(MoveCheckpoints{Of: readers, To: []Place{{1, stream.MaxPosition}}}); !got.Finished || got.Next != 1 {
		t.Fatalf("reset of an empty closed shard to its end: %+v", got)
	}
}

// A deleted shard takes its checkpoints along, a deleted stream its groups.
func TestNothingIsLeftOfConsumers(t *testing.T) {
	r := newReplica(t, 1<<20)
	at := Stamp{Term: 1, Ms: 1000}
	r.opened(at, spec(0, 24), spec(1, 24))
	r.do(at, KeepGroup{Of: readers, Make: true})
	r.lease("m", 0, 0)
	r.lease("m", 1, 0)
	r.do(at, DeleteShards{Shards: []stream.ShardID{id(0)}})
	if got := r.lease("m", 0, 1); got.Refused == nil || got.Refused.Code != stream.CodeNotFound {
		t.Fatalf("a deleted shard was leased: %+v", got)
	}
	r.do(at, Purge{Shard: id(0), Segments: 8})
	r.do(at, DropCheckpoints{Of: readers, Shards: []uint32{1}})
	r.do(at, DropGroups{Stream: 7})
	left := 0
	if err := r.m.EachCheckpoint(func(ConsumerGroup, Checkpoint) bool { left++; return true }); err != nil || left != 0 {
		t.Errorf("%d checkpoints are left, %v", left, err)
	}
	if groups, err := r.m.ConsumerGroups(ConsumerGroup{}, 10); err != nil || len(groups) != 0 {
		t.Errorf("%v are left, %v", groups, err)
	}
	if a := r.do(at, KeepGroup{Of: readers}).(Answer); a.Refusal == nil || a.Refusal.Code != stream.CodeNotFound {
		t.Errorf("a group that is gone: %+v", a)
	}
}

// No epoch comes twice: not after a restore, not after a recovery, not for a group made anew.
func TestEpochsAreNeverGivenAgain(t *testing.T) {
	r := newReplica(t, 1<<20)
	r.opened(Stamp{Term: 1, Ms: 1000}, spec(0, 24))
	first := r.lease("m", 0, 0).Epoch
	r.do(Stamp{Term: 1, Ms: 1000}, DropCheckpoints{Of: readers, Shards: []uint32{0}})
	second := r.lease("m", 0, 0).Epoch
	r.do(Stamp{Term: 1}, Raise{To: 1 << 40})
	third := r.lease("m", 0, second).Epoch
	if second <= first || third <= 1<<40 {
		t.Errorf("epochs %d, %d, %d", first, second, third)
	}
	k := key.GroupState(1, numbersRow)
	v, _, err := get(r.store, k)
	if err == nil {
		v, err = Restored(1, k, v, 1<<41)
	}
	if last, _ := decodeNumbers(v); err != nil || last < 1<<41 {
		t.Errorf("after a restore leases go on from %d, %v", last, err)
	}
}

// leases is what leases and checkpoints mean, in the simplest words.
type leases struct {
	r     *replica
	given uint64                // the greatest epoch
	now   map[uint32]Checkpoint // by shard
	past  []Save                // leases that were given, as checkpoints at the horizon
}

func (l *leases) step(t *rapid.T) {
	shard := rapid.Uint32Range(0, 2).Draw(t, "shard")
	was := l.now[shard]
	switch rapid.IntRange(0, 3).Draw(t, "what") {
	case 0:
		expect := was.Epoch - min(was.Epoch, rapid.SampledFrom([]uint64{0, 0, 1}).Draw(t, "behind"))
		got := l.r.lease(rapid.SampledFrom([]string{"m", "m", "n", ""}).Draw(t, "member"), shard, expect)
		if (got.Epoch > l.given) != (expect == was.Epoch) || got.Next != was.Next {
			t.Fatalf("lease of %+v, expecting %d: %+v", was, expect, got)
		}
		l.took(got)
	case 1:
		to := stream.Position(rapid.Uint64Range(0, 40).Draw(t, "to"))
		got := l.r.one(MoveCheckpoints{Of: readers, To: []Place{{shard, to}}})
		if got.Epoch <= l.given || got.Next > to {
			t.Fatalf("reset of %+v to %d: %+v", was, to, got)
		}
		l.took(got)
	default:
		l.save(t)
	}
}

func (l *leases) took(got CheckpointAnswer) {
	l.now[got.Shard] = got.Checkpoint
	l.given = max(l.given, got.Epoch)
	l.past = append(l.past, Save{ExpectedLease: ExpectedLease{got.Shard, got.Epoch}})
}

// save has the holder of some lease, old or new, save a checkpoint.
func (l *leases) save(t *rapid.T) {
	if len(l.past) == 0 {
		return
	}
	s := rapid.SampledFrom(l.past).Draw(t, "lease")
	s.Next = stream.Position(rapid.Uint64Range(0, 40).Draw(t, "next"))
	was := l.now[s.Shard]
	got := l.r.save(s.Shard, s.Epoch, s.Next, false)
	want := stream.Code(0)
	switch {
	case s.Epoch != was.Epoch || was.Owner.ID != "m":
		want = stream.CodeFenced
	case s.Next < was.Next || s.Next > l.r.m.NextPosition():
		want = stream.CodeInvalidArgument
	}
	if (got.Refused == nil) != (want == 0) || got.Refused != nil && got.Refused.Code != want {
		t.Fatalf("saving %+v over %+v: %+v, want %v", s, was, got, want)
	}
	if want == 0 {
		was.Next, was.SavedMs = s.Next, got.SavedMs
		l.now[s.Shard] = was
	}
	if got.Next != l.now[s.Shard].Next {
		t.Fatalf("the checkpoint is at %d, want %d", got.Next, l.now[s.Shard].Next)
	}
}

// Whoever has lost a lease changes nothing, whatever comes in which order.
func TestOnlyTheLastLeaseSaves(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newReplica(t, 1<<20)
		r.opened(Stamp{Term: 1, Ms: 1000}, spec(0, 24), spec(1, 24), spec(2, 24))
		for i := range uint32(3) {
			r.put(Stamp{Term: 1, Ms: 1000}, id(i), texts("a", 10))
		}
		l := &leases{r: r, now: map[uint32]Checkpoint{}}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			l.step(t)
			if rapid.IntRange(0, 9).Draw(t, "restart") == 0 {
				r.start()
			}
		}
	})
}

// Entries that share a batch see each other's effects: replicas batch as they like.
func TestConsumersDoNotDependOnBatches(t *testing.T) {
	play := func(together bool) string {
		r := newReplica(t, 1<<20)
		at := Stamp{Term: 1, Ms: 1000}
		r.opened(at, spec(0, 24))
		for _, c := range []Command{
			KeepGroup{Of: readers, Make: true},
			KeepGroup{Of: readers},
			LeaseShards{Of: readers, Owner: Owner{ID: "m"}, Shards: []ExpectedLease{{0, 0}}},
			SaveCheckpoints{Of: readers, Member: "m", Saves: []Save{{ExpectedLease{0, 3}, 1, false, []byte("note")}}},
			MoveCheckpoints{Of: readers, To: []Place{{0, 0}}},
			DropCheckpoints{Of: readers, Shards: []uint32{0}},
			LeaseShards{Of: readers, Owner: Owner{ID: "n"}, Shards: []ExpectedLease{{0, 0}}},
		} {
			r.append(raftlog.Committed{Term: 1, Command: Encode(nil, at, c)})
			if !together {
				r.apply(1)
			}
		}
		if n := len(r.log) - r.applied; n > 0 {
			r.apply(n)
		}
		return r.dump()
	}
	if one, all := play(false), play(true); one != all || !strings.Contains(one, hex.EncodeToString([]byte(readers.Name))) {
		t.Errorf("one by one:\n%s\ntogether:\n%s", one, all)
	}
}

func TestLag(t *testing.T) {
	r := newReplica(t, 1) // nothing is cached
	at := Stamp{Term: 1, Ms: 1000}
	r.do(at, Configure{SegmentBytes: 100 << 10})
	r.opened(at, spec(0, 24), spec(1, 24))
	big := []stream.Record{{PartitionKey: "k", Data: bytes.Repeat([]byte("x"), 10<<10)}}
	for i := range 100 {
		at.Ms = 1000 + int64(i)
		r.put(at, id(0), big)
		r.put(at, id(1), big)
	}
	for _, c := range []struct {
		next    stream.Position
		exactly uint64 // how many there are
		slack   uint64
	}{{0, 100, 0}, {1, 100, 0}, {101, 50, 10}, {191, 5, 0}, {199, 1, 0}, {200, 0, 0}, {500, 0, 0}} {
		got, err := r.m.Lag(id(0), c.next, 0)
		if err != nil || got.Records < c.exactly || got.Records > c.exactly+c.slack || (got.ArrivedMs != 0) != (c.exactly > 0) {
			t.Errorf("behind position %d are %+v, %v; there are %d", c.next, got, err, c.exactly)
		}
	}
}
