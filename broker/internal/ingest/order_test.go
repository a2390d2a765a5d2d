package ingest

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// Once a record has failed, or may have been stored, no later one of its shard is
// sent again, whatever it was refused for.
func TestOrderOutlivesRefusals(t *testing.T) {
	unknown := stream.Errorf(stream.CodeUnknownOutcome, "lost")
	p := &put{
		records: make([]stream.PutRecord, 9), results: make([]stream.PutResult, 9),
		batches: []shardBatch{{which: []int32{0, 2, 4, 6}}, {which: []int32{1, 3, 5}}, {which: []int32{7, 8}}},
	}
	p.refuse([]int32{0, 4}, cluster.ErrNoLeader) // of the first shard, and between them
	p.refuse([]int32{2}, unknown)                // one that may be stored
	p.moved = append(p.moved, 6)                 // and behind it one that met a closed shard
	p.refuse([]int32{3, 5}, cluster.ErrNoLeader) // of the second shard the first is stored
	p.refuse([]int32{7}, unknown)                // of the third none is left to be sent
	p.refuse([]int32{8}, cluster.ErrNoLeader)
	p.next()
	if want := []int32{0, 3, 5}; !slices.Equal(p.todo, want) {
		t.Errorf("sent again are %v, want %v", p.todo, want)
	}
	for _, i := range []int32{2, 4, 6, 7, 8} {
		if p.results[i].Err != error(unknown) {
			t.Errorf("record %d: %v", i, p.results[i].Err)
		}
	}
}

// Records whose patience is over have failed, and so have those behind them.
func TestOrderOutlivesTheTimeout(t *testing.T) {
	p := &put{
		records: make([]stream.PutRecord, 3), results: make([]stream.PutResult, 3), batches: []shardBatch{{which: []int32{0, 1, 2}}},
	}
	p.refuse([]int32{0, 1}, cluster.ErrNoLeader)
	p.again = p.again[:0] // nobody waits any more
	p.moved = append(p.moved, 2)
	p.next()
	if len(p.todo) != 0 || p.results[2].Err != error(cluster.ErrNoLeader) {
		t.Errorf("sent again are %v, the last: %v", p.todo, p.results[2].Err)
	}
}
