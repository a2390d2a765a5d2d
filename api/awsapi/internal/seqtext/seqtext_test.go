package seqtext

import (
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/stream"
)

func TestWriterMatchesTheStringMethods(t *testing.T) {
	var w Writer
	got, want := json11.NewEncoder(nil, 1<<16), json11.NewEncoder(nil, 1<<16)
	for i, shard := range []uint32{0, 0, 16, 0, 1, 17, 17, 1<<31 - 1, 15} { // some share a place in the cache
		s := stream.Sequence{CreatedSec: 1_800_000_000, Position: stream.Position(i), ArrivedSec: 1_800_000_001, Shard: shard}
		w.Sequence(shape.Out{Encoder: got}, "SequenceNumber", s)
		w.Shard(shape.Out{Encoder: got}, "ShardId", shard)
		shape.Out{Encoder: want}.Text("SequenceNumber", s.String())
		shape.Out{Encoder: want}.Text("ShardId", stream.ShardName(shard))
	}
	if string(got.Bytes) != string(want.Bytes) {
		t.Errorf("got %s, want %s", got.Bytes, want.Bytes)
	}
}
