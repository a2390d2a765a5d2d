package shardlog

import (
	"encoding/hex"
	"errors"
	"math"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// batchOf names a batch of one of a few producers.
func batchOf(producer byte, sequence uint64) stream.Once {
	return stream.Once{Producer: stream.ProducerID{producer}, Sequence: sequence}
}

func (r *replica) find(shard stream.ShardID, o stream.Once, records int) (Stored, bool, error) {
	return r.m.FindOnce(shard, &o, records)
}

// putOnce appends a batch as a leader does that has not looked whether it is there.
func (r *replica) putOnce(at Stamp, shard stream.ShardID, o stream.Once, records int) (stream.Position, error) {
	r.t.Helper()
	first := r.m.NextPosition() + 1 // behind a record that may be stored again
	part := OncePart{From: 1, Count: uint32(records), Producer: o.Producer, Epoch: o.Epoch, Sequence: o.Sequence}
	switch res := r.do(at, Append{Once: []OncePart{part}}, r.place(at, shard, texts("once", records+1))).(type) {
	case nil:
		return first, nil
	case []error:
		return 0, res[0]
	default:
		r.t.Fatalf("append: %v", res)
		return 0, nil
	}
}

func TestAppendOnceIsWhatTheFormatSays(t *testing.T) {
	c := Append{Once: []OncePart{{Block: 1, From: 2, Count: 300, Producer: stream.ProducerID{0xaa, 15: 0xbb}, Epoch: 4, Sequence: 500}}}
	b := Encode(nil, Stamp{3, 300}, c)
	if got, want := hex.EncodeToString(b), "010103ac02"+"01"+"0102ac02"+"aa0000000000000000000000000000bb"+"04f403"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if _, got, err := Decode(b); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("%+v, %v", got, err)
	}
	for n := 6; n < len(b); n++ {
		if _, _, err := Decode(b[:n]); err == nil {
			t.Errorf("cut to %d bytes it is taken", n)
		}
	}
	last := dedup.Batch{Epoch: 1, Sequence: 2, First: 300, Count: 4, ArrivedMs: 5, LivedMs: 6}
	if got := hex.EncodeToString(last.Encode()); got != "01"+"0102ac02040506" {
		t.Errorf("row %s", got)
	}
	if got, err := dedup.DecodeBatch(last.Encode()); err != nil || got != last {
		t.Errorf("%+v, %v", got, err)
	}
}

// What names records that are not there does not come from a leader.
func TestMalformedBatchesHalt(t *testing.T) {
	for name, part := range map[string]OncePart{
		"no records": {}, "too many records": {From: 1, Count: 2}, "no such row": {Block: 1, Count: 1},
	} {
		r := newReplica(t, 0)
		r.opened(Stamp{1, 1000}, spec(0, 24))
		at := Stamp{1, 1001}
		r.append(raftlog.Committed{Term: 1, Command: Encode(nil, at, Append{Once: []OncePart{part}}), Rows: []raftlog.Row{r.place(at, id(0), texts("a", 2))}})
		if r.tryApply(1) == nil {
			t.Errorf("%s: applied", name)
		}
	}
}

// onceWorld puts batches again and again, as producers do that have no answers, and knows
// what is stored.
type onceWorld struct {
	r      *replica
	now    int64
	puts   []*oncePut
	latest map[dedup.ID]uint64 // sequences that were given, over all epochs
	epochs map[byte]uint64
}

type oncePut struct {
	shard   stream.ShardID
	once    stream.Once
	records int
	since   int64
	at      stream.Position // 0: it is not stored
}

func (w *onceWorld) begin(t *rapid.T) {
	producer, shard := rapid.ByteRange(1, 5).Draw(t, "producer"), id(rapid.Uint32Range(0, 2).Draw(t, "shard"))
	p := &oncePut{shard: shard, records: rapid.IntRange(1, 3).Draw(t, "records"), since: w.now}
	key := dedup.ID{Shard: shard, Producer: stream.ProducerID{producer}}
	w.latest[key]++
	p.once = batchOf(producer, w.latest[key])
	p.once.Epoch = w.epochs[producer]
	w.puts = append(w.puts, p)
	if _, stored, err := w.r.find(shard, p.once, p.records); stored || err != nil {
		t.Fatalf("new batch %+v: stored %v, %v", p, stored, err)
	}
	w.store(t, p)
}

// store has a batch stored unless the shard is closed.
func (w *onceWorld) store(t *rapid.T, p *oncePut) {
	if rapid.Bool().Draw(t, "lost on its way") {
		return
	}
	at, err := w.r.putOnce(Stamp{1, w.now}, p.shard, p.once, p.records)
	var closed *ClosedError
	if err != nil && !errors.As(err, &closed) {
		t.Fatalf("batch %+v: %v", p, err)
	}
	p.at = at
}

// again puts a batch once more. What is stored is found or said to be forgotten, never
// stored a second time.
func (w *onceWorld) again(t *rapid.T) {
	if len(w.puts) == 0 {
		return
	}
	p := w.puts[len(w.puts)-1-rapid.IntRange(0, min(20, len(w.puts)-1)).Draw(t, "back")]
	p.once.Age = max(1, time.Duration(w.now-p.since)*time.Millisecond)
	at, stored, err := w.r.find(p.shard, p.once, p.records)
	switch code := stream.CodeOf(err); {
	case stored:
		if at.First != p.at {
			t.Fatalf("batch %+v is found at %d", p, at.First)
		}
	case err == nil:
		if p.at != 0 {
			t.Fatalf("batch %+v is not found", p)
		}
		w.store(t, p)
	case code == stream.CodeFenced:
		if p.once.Epoch == w.epochs[p.once.Producer[0]] {
			t.Fatalf("batch %+v of the latest epoch: %v", p, err)
		}
	case code != stream.CodeForgotten:
		t.Fatalf("batch %+v: %v", p, err)
	case p.once.Sequence == w.latest[dedup.ID{Shard: p.shard, Producer: p.once.Producer}] && p.at != 0 && w.r.m.producers.Most > 15 && w.now-p.since < w.r.m.producers.KeptMs/2:
		t.Fatalf("the latest batch %+v: %v", p, err)
	}
}

// blindly has a leader store a batch that is there: the shard refuses it.
func (w *onceWorld) blindly(t *rapid.T) {
	for _, p := range w.puts {
		if at, stored, _ := w.r.find(p.shard, p.once, p.records); stored && at.ArrivedMs >= w.now-w.r.m.producers.KeptMs {
			if _, err := w.r.putOnce(Stamp{1, w.now}, p.shard, p.once, p.records); !errors.Is(err, errRepeated) {
				t.Fatalf("batch %+v a second time: %v", p, err)
			}
			return
		}
	}
}

// TestOnceModel lets producers lose answers, shards end, time pass and replicas restart.
// However little is remembered, no batch is stored twice, and all replicas forget the same.
func TestOnceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &onceWorld{r: newReplica(t, 0), now: 1000, latest: map[dedup.ID]uint64{}, epochs: map[byte]uint64{}}
		most := rapid.SampledFrom([]int{1, 3, 100}).Draw(t, "remembered")
		kept := rapid.SampledFrom([]int64{dedup.KeptMs, 3 * onceOnItsWay.Milliseconds()}).Draw(t, "kept")
		bound := func(r *replica) {
			p := &r.m.producers
			p.Most, p.KeptMs = most, kept
			p.Reset()
			if err := p.Restore(r.store, 1); err != nil {
				t.Fatal(err)
			}
			p.Publish()
		}
		bound(w.r)
		w.r.opened(Stamp{1, w.now}, spec(0, 24), spec(1, 24), spec(2, 24))
		t.Repeat(map[string]func(*rapid.T){
			"begin": w.begin, "begin more": w.begin, "again": w.again, "again and again": w.again, "blindly": w.blindly,
			"time": func(t *rapid.T) {
				w.now += rapid.SampledFrom([]int64{1, 1000, dedup.MaxLeapMs, dedup.MaxLeapMs, 2 * dedup.KeptMs}).Draw(t, "passes")
			},
			"close": func(t *rapid.T) {
				if rapid.IntRange(0, 9).Draw(t, "end") == 0 {
					w.r.doShards(Stamp{1, w.now}, CloseShards{Shards: []stream.ShardID{id(rapid.Uint32Range(0, 2).Draw(t, "shard"))}})
				}
			},
			"epoch": func(t *rapid.T) { w.epochs[rapid.ByteRange(1, 5).Draw(t, "producer")]++ },
			"restart": func(*rapid.T) {
				w.r.start()
				bound(w.r)
			},
		})
		other := newReplica(t, 0)
		bound(other)
		for _, e := range w.r.log {
			other.append(e)
		}
		for left := len(other.log); left > 0; left = len(other.log) - other.applied {
			other.apply(rapid.IntRange(1, left).Draw(t, "batch"))
			if rapid.IntRange(0, 5).Draw(t, "restart") == 0 {
				other.start()
				bound(other)
			}
		}
		if a, b := w.r.dump(), other.dump(); a != b {
			t.Fatalf("other batches gave other rows:\n%s\nand\n%s", a, b)
		}
	})
}

// A machine that has slept for a day has not waited a day for an answer.
func TestLeapsOfTheClockForgetNothing(t *testing.T) {
	r := newReplica(t, 0)
	r.opened(Stamp{1, 1000}, spec(0, 24))
	o := batchOf(1, 1)
	at, err := r.putOnce(Stamp{1, 1000}, id(0), o, 2)
	if err != nil {
		t.Fatal(err)
	}
	r.do(Stamp{1, 24 * dedup.KeptMs}, Trim{})
	o.Age = time.Second
	if got, stored, err := r.find(id(0), o, 2); !stored || got.First != at {
		t.Errorf("found at %+v, %v, %v", got, stored, err)
	}
}

// However wrong a producer is about time, what is remembered has its answer, and what is
// not is never taken for new if it may be old.
func TestWrongAges(t *testing.T) {
	r := newReplica(t, 0)
	r.opened(Stamp{1, 1000}, spec(0, 24))
	stored, other := batchOf(1, 1), batchOf(2, 1)
	at, err := r.putOnce(Stamp{1, 1000}, id(0), stored, 2)
	if err != nil {
		t.Fatal(err)
	}
	for _, age := range []time.Duration{0, 1, time.Minute, 50 * 365 * 24 * time.Hour, math.MaxInt64} {
		stored.Age, other.Age = age, age
		if got, found, err := r.find(id(0), stored, 2); !found || got.First != at {
			t.Errorf("age %v: found at %+v, %v, %v", age, got, found, err)
		}
		_, found, err := r.find(id(0), other, 2)
		if forgotten := stream.CodeOf(err) == stream.CodeForgotten; found || forgotten != (age > time.Hour) || !forgotten && err != nil {
			t.Errorf("age %v: a batch that is not there: %v, %v", age, found, err)
		}
	}
}
