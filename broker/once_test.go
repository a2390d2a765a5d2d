package broker

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// once puts records of a key as a batch of the only producer.
func (n *node) once(name string, shard uint32, sequence uint64, age time.Duration, data ...string) ([]PutResult, error) {
	n.t.Helper()
	records := make([]PutRecord, len(data))
	for i, d := range data {
		records[i] = PutRecord{PartitionKey: "a", Data: []byte(d)}
	}
	o := stream.Once{Shard: shard, Producer: stream.ProducerID{1}, Sequence: sequence, Age: age}
	results, err := n.PutOnce(testContext(n.t), name, o, records)
	if err == nil {
		err = results[0].Err
	}
	return results, err
}

// A batch is answered by the shard that it was meant for, through splits, merges and
// restarts, and nobody else gets its records.
func TestPutOnceKeepsToItsShard(t *testing.T) {
	files := storage.NewCrashableMem()
	n := startNode(t, files, Config{})
	ctx := testContext(t)
	n.create("s", 2)
	home := uint32(0) // of the key
	if !n.shards("s", ShardFilter{})[0].Range.Contains(stream.HashOf("a")) {
		home = 1
	}
	first, err := n.once("s", home, 1, 0, "1", "2")
	if err != nil {
		t.Fatal(err)
	}
	again := func(when string) {
		t.Helper()
		got, err := n.once("s", home, 1, time.Second, "1", "2")
		if err != nil || !slices.Equal(got, first) {
			t.Errorf("%s: %v, %v; at first %v", when, got, err, first)
		}
	}
	again("at once")
	if _, err := n.once("s", 1-home, 1, 0, "0"); stream.CodeOf(err) != stream.CodeInvalidArgument {
		t.Errorf("in a shard that has not the key: %v", err)
	}
	if _, err := n.once("s", 7, 1, 0, "0"); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("in a shard that never was: %v", err)
	}

	if err := n.MergeShards(ctx, "s", "0", "1"); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	again("after a merge")
	if _, err := n.once("s", home, 2, time.Second, "3"); stream.CodeOf(err) != stream.CodeShardClosed {
		t.Errorf("a new batch for a closed shard: %v", err)
	}
	if _, err := n.once("s", 2, 2, 0, "3"); err != nil {
		t.Errorf("the same records for its child: %v", err)
	}
	if err := n.SplitShard(ctx, "s", "2", stream.HashKey{Hi: 1 << 63}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	n = n.restart(files, Config{})
	again("after a split and a restart")
	if got := texts(n.readStream("s")); got != "123" {
		t.Errorf("stored is %q", got)
	}
}

// A shard that expires leaves its group before it leaves the map. In between producers were told
// that their stream was gone.
func TestPutOnceIntoAShardThatIsExpiring(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{})
	ctx := testContext(t)
	n.create("s", 1)
	if err := n.SplitShard(ctx, "s", "0", stream.HashKey{Hi: 1 << 63}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	s, _ := n.meta.Stream("s")
	parent, _ := s.Shard(0)
	if err := n.control.DropShards(ctx, []*metadata.Shard{parent}, false); err != nil {
		t.Fatal(err)
	}
	if _, err := n.once("s", 0, 1, 0, "1"); stream.CodeOf(err) != stream.CodeForgotten {
		t.Errorf("%v (%v)", err, stream.CodeOf(err))
	}
}
