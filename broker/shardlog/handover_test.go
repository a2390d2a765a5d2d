package shardlog

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

func sampleHistory() *spans.History {
	return &spans.History{Moves: 3, Head: 1, Spans: []spans.Span{{Group: 4, Last: 9, LastMs: 8}}, DroppedLast: 5, Former: []uint32{4}}
}

const sampleHistoryHex = "03010500" + "01040908" + "0104"

func moveSamples() []sample {
	h := handover.Shard{
		ShardSpec: ShardSpec{ID: id(1), CreatedSec: 5, ArrivalFloorMs: 6, RetentionHours: 24}, History: sampleHistory(),
		OpenedMs: 1, RememberedMs: 2, Records: 3, Bytes: 4, Next: 10, Epoch: 11,
		Checkpoints: []handover.Checkpoint{{Name: "g", Row: []byte{1}}},
		Producers:   []dedup.Entry{{Batch: dedup.Batch{Epoch: 1, Sequence: 2, First: 3, Count: 4, ArrivedMs: 5}}},
	}
	return []sample{
		{FenceShards{[]handover.Departure{{ID: id(1), To: 2, Moves: 3, DroppedLast: 4}}}, "010e03ac0201" + "0701020304"},
		{AdoptShards{[]handover.Shard{h}}, "010f03ac0201" + "07010506180000" + sampleHistoryHex + "010203040a0b" + "0101670101" + "01" + strings.Repeat("00", 16) + "0102030405"},
		{RetireSpans{[]handover.Retirement{{ID: id(1), LastMs: 9, Read: true}}}, "011003ac0201" + "07010901"},
	}
}

func TestMoveCommandsAreWhatTheFormatSays(t *testing.T) {
	for _, s := range moveSamples() {
		b := Encode(nil, Stamp{Term: 3, Ms: 300}, s.command)
		if _, c, err := Decode(b); hex.EncodeToString(b) != s.want || !reflect.DeepEqual(c, s.command) {
			t.Errorf("%x, want %s; it decodes as %+v, %v", b, s.want, c, err)
		}
		for n := range b {
			if _, _, err := Decode(b[:n]); err == nil {
				t.Errorf("%T cut to %d bytes is accepted", s.command, n)
			}
		}
	}
}

// handTo moves a shard between replicas that stand for two groups, although both have number 1.
func (r *replica) handTo(at Stamp, shard stream.ShardID, to *replica) {
	s, _ := r.m.Shard(shard)
	r.doShards(at, FenceShards{[]handover.Departure{{ID: shard, To: 1, Moves: s.History().Count()}}})
	h, err := r.m.Handover(shard)
	if err != nil {
		r.t.Fatalf("%v", err)
	}
	to.doShards(at, Prepare{[]ShardSpec{h.ShardSpec}})
	to.doShards(at, AdoptShards{[]handover.Shard{h}})
}

func (r *replica) mustPutOnce(ms int64, shard stream.ShardID, o stream.Once) {
	if _, err := r.putOnce(Stamp{Term: 1, Ms: ms}, shard, o, 1); err != nil {
		r.t.Fatalf("%v", err)
	}
}

func TestBatchThatAnotherGroupForgotIsNotTakenForNew(t *testing.T) {
	a, b := newReplica(t, 1<<20), newReplica(t, 1<<20)
	b.m.producers.Most = 2
	a.opened(Stamp{Term: 1, Ms: 1000}, spec(0, 24))
	a.mustPutOnce(1000, id(0), batchOf(1, 1))
	a.handTo(Stamp{Term: 1, Ms: 1000}, id(0), b)
	for producer := range byte(3) {
		b.mustPutOnce(2000, id(0), batchOf(1+producer, 2))
	}
	b.handTo(Stamp{Term: 1, Ms: 3000}, id(0), a)
	a.start()
	resent := batchOf(1, 2)
	resent.Age = time.Second
	if _, stored, err := a.find(id(0), resent, 1); stream.CodeOf(err) != stream.CodeForgotten {
		t.Errorf("the forgotten batch: stored %v, %v", stored, err)
	}
	if _, stored, err := a.find(id(0), batchOf(3, 2), 1); !stored {
		t.Errorf("the remembered batch is not found: %v", err)
	}
}

func TestRestartKeepsTheOrderOfAdoptedProducers(t *testing.T) {
	run := func(restart bool) string {
		a, b, at := newReplica(t, 1<<20), newReplica(t, 1<<20), Stamp{Term: 1, Ms: 1000}
		a.opened(at, spec(0, 24))
		a.mustPutOnce(1000, id(0), batchOf(1, 1))
		b.opened(at, spec(1, 24))
		b.put(at, id(1), texts("ahead", 10))
		b.mustPutOnce(1000, id(1), batchOf(2, 1))
		if a.handTo(at, id(0), b); restart {
			b.start()
		}
		b.m.producers.Most = 2
		b.mustPutOnce(2000, id(1), batchOf(3, 1))
		return b.dump()
	}
	if run(false) != run(true) {
		t.Error("a replica that restarted has forgotten another producer")
	}
}

func TestOnlyReadOrExpiredSpansRetire(t *testing.T) {
	for _, untilRead := range []bool{false, true} {
		r, at, s := newReplica(t, 1<<20), Stamp{Term: 1, Ms: 1000}, spec(0, 24)
		r.indexed, s.UntilRead = true, untilRead
		r.opened(at, s)
		r.put(at, s.ID, texts("x", 3))
		r.handTo(at, s.ID, newReplica(t, 1<<20))
		for _, read := range []bool{false, true} {
			r.doShards(at, RetireSpans{[]handover.Retirement{{ID: s.ID, LastMs: at.Ms, Read: read}}})
			r.do(at, Trim{Segments: idsOf(r.m.Segments())})
			hidden, freed := len(r.readAll(s.ID, 0, 0, 10)) == 0, len(r.m.Segments()) == 0
			if want := untilRead && read; hidden != want || freed != want {
				t.Errorf("until read %v, read %v: hidden %v, freed %v", untilRead, read, hidden, freed)
			}
		}
	}
}
