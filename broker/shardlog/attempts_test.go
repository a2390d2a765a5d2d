package shardlog

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/broker/internal/attempts"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/stream"
)

func TestMarksAreWhatTheFormatSays(t *testing.T) {
	mark := attempts.Mark{
		Head:      attempts.Head{ID: invocation.ID{Hi: 1, Lo: 2}, Nonce: 3, Attempt: 4, Others: 5},
		ArrivedMs: 6, Pieces: []attempts.Piece{{Shard: 7, First: 10, Indexes: []uint16{0, 2}}, {Shard: 8, First: 9, Indexes: []uint16{1}}},
	}
	const want = "011303ac02" + "25" + "0023" + "0000000000000001" + "0000000000000002" + "0000000000000003" + "0405" + "0609" +
		"07010104" + "080002" + "00"
	command := Append{Marks: mark.Append(nil)}
	b := Encode(nil, Stamp{Term: 3, Ms: 300}, command)
	if _, c, err := Decode(b); hex.EncodeToString(b) != want || !reflect.DeepEqual(c, command) {
		t.Errorf("%x, want %s; it decodes as %+v, %v", b, want, c, err)
	}
}

func TestMarksNameNoRejectedRecord(t *testing.T) {
	r, at := newReplica(t, 0), Stamp{1, 1000}
	r.opened(at, spec(0, 24), spec(1, 24))
	r.doShards(at, CloseShards{Shards: []stream.ShardID{id(1)}})
	mark := attempts.Mark{
		Head:      attempts.Head{ID: invocation.ID{Hi: 1}, Attempt: 1},
		ArrivedMs: at.Ms, Pieces: []attempts.Piece{{Shard: 0, First: 1, Indexes: []uint16{0, 2}}, {Shard: 1, First: 3, Indexes: []uint16{1}}},
	}
	r.do(at, Append{Marks: mark.Append(nil)}, blockRow(0, 1, id(0), 1, at.Ms, texts("a", 2)), blockRow(0, 1, id(1), 3, at.Ms, texts("b", 1)))

	overtaking := attempts.Mark{Head: mark.Head, ArrivedMs: at.Ms, Pieces: []attempts.Piece{{Shard: 0, First: 9, Indexes: []uint16{3}}}}
	r.do(at, Append{Marks: overtaking.Append(nil)}, blockRow(0, 1, id(0), 9, at.Ms, texts("c", 1)))

	mark.Pieces = mark.Pieces[:1]
	for _, when := range []string{"at once", "after a restart"} {
		if got := r.m.attempts.Index.Find(1, mark.ID); !reflect.DeepEqual(got, []attempts.Mark{mark}) {
			t.Errorf("%s the marks are %+v, want %+v", when, got, mark)
		}
		r.start()
	}
}
