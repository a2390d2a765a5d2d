package broker

import (
	"testing"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

func TestCreateConsumerGroup(t *testing.T) {
	n, ctx := startNode(t, storage.NewCrashableMem(), Config{DataGroups: 1}), testContext(t)
	if err := n.CreateConsumerGroup(ctx, "s", "g", From{Kind: TrimHorizon}); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("without a stream: %v", err)
	}
	n.create("s", 1)
	var starts []stream.Position
	for range 2 { // the second call must not move the group
		n.put("s", "k", "record")
		if err := n.CreateConsumerGroup(ctx, "s", "g", From{Kind: stream.Latest}); err != nil {
			t.Fatal(err)
		}
		group, err := n.ConsumerGroup(ctx, "s", "g")
		if err != nil || len(group.Members) != 0 || len(group.Shards) != 1 {
			t.Fatalf("%+v, %v", group, err)
		}
		starts = append(starts, group.Shards[0].Next)
	}
	if starts[0] < 2 || starts[1] != starts[0] {
		t.Errorf("the group starts at %v", starts)
	}
}
